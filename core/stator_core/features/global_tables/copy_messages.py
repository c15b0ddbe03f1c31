"""The calls by which a source gives a run of its items to a new replica's Region, version 1.

    "copy" | version u8 | head length u16 | head, JSON | content

    step     members and content                 answer
    open     the source's partition_id           {"run": NAME}; null: ask again later
    chunk    run, number, start, end; items      {}
    ingest   run, count of chunks                {"taken": so many chunks}; null: ask again

The head also has `ends`, a `batches.Head`. A chunk has all items of the stored keys [start, end) of
the source, as `ingestion/copied_items.py` packs them, and begins where the one before it ends. What
is `taken` is durable. Golden bytes in tests/core/features/global_tables/test_copy_messages.py pin
the layout: the head may get members, and nothing else may change.
"""

from __future__ import annotations

import struct
from enum import StrEnum
from typing import Final, NamedTuple

import orjson

from stator_core.errors import ValidationException
from stator_core.features.global_tables.batches import Head, head_of

MARK: Final = b"copy"  # No form of a batch begins like this.
VERSION: Final = 1
_HEAD = struct.Struct(">4sBH")


class Step(StrEnum):
    OPEN = "open"
    CHUNK = "chunk"
    INGEST = "ingest"


class Chunk(NamedTuple):
    start: bytes
    end: bytes
    packed: bytes


NO_CHUNK: Final = Chunk(b"", b"", b"")


class Message(NamedTuple):
    """One call of a copy.

    `number` is a partition's id, a chunk's number or the count of chunks, depending on the step.
    """

    step: Step
    ends: Head
    run: str
    number: int
    chunk: Chunk = NO_CHUNK


def encode(message: Message) -> bytes:
    step, ends, run, number, (start, end, packed) = message
    members = {"step": step, "ends": ends._asdict(), "run": run, "number": number}
    text = orjson.dumps(members | {"start": start.hex(), "end": end.hex()})
    return b"".join((_HEAD.pack(MARK, VERSION, len(text)), text, packed))


def decode(body: bytes) -> Message:
    """Decode a call of a copy. Raises ValidationException."""
    try:
        _, version, head_bytes = _HEAD.unpack_from(body)
        if version != VERSION:
            raise ValueError(f"it has version {version}, and this Region reads {VERSION}")
        at = _HEAD.size + head_bytes
        members = orjson.loads(body[_HEAD.size : at])
        chunk = Chunk(bytes.fromhex(members["start"]), bytes.fromhex(members["end"]), body[at:])
        named = Step(members["step"]), head_of(members["ends"]), str(members["run"])
        return Message(*named, int(members["number"]), chunk)
    except (struct.error, ValueError, KeyError, TypeError) as error:
        raise ValidationException(f"This is no step of a copy: {error}") from None
