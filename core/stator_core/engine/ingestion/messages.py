"""The requests by which a task has a node stage a table file, version 1.

    head length u32 | head, JSON: version, step, name, and the step's members | content

    step    members and content                      answer
    OPEN                                             {"seal_name"}, or {"waits_for"}: ask again
    RUN     offset; the next bytes of a run
    BUILD   timestamp, checksum, is_at_full_speed,       a `Built`: the file is made of the run
            offers: whether others will fetch it
    FETCH   holder, offered: as in its `Built`       the file is fetched from that node
    CLOSE                                            the others have fetched it
    DROP                                             the file will never be named

BUILD and FETCH also have `seal_name`, and are refused unless the node's files are sealed so. A file
is durable when they are answered. The checksum is xxh3_64 of the whole run. Golden
bytes in tests/core/engine/ingestion/test_messages.py pin the layout:
DO NOT CHANGE IT, make a version 2.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Any, Final, NamedTuple

import orjson

from stator_core.engine.ingestion.tickets import Name

VERSION: Final = 1
_LENGTH_BYTES: Final = 4


class Stage(StrEnum):
    OPEN = "open"
    RUN = "run"
    BUILD = "build"
    FETCH = "fetch"
    CLOSE = "close"
    DROP = "drop"


class Message(NamedTuple):
    step: Stage
    name: Name
    members: dict[str, Any]
    content: bytes


class Built(NamedTuple):
    """A file of so many items, with `size` bytes of JSON. Without items there is no file."""

    items: int
    size: int
    offered: tuple[str, int] | None = None  # as `replicas/file_transport.py` names it


def encode(step: Stage, name: Name, content: bytes = b"", **members: Any) -> bytes:
    head = orjson.dumps({"version": VERSION, "step": step, "name": list(name), **members})
    return b"".join((len(head).to_bytes(_LENGTH_BYTES, "big"), head, content))


def decode(body: bytes) -> Message:
    """Decode a request to stage a file. Raises ValueError."""
    content_at = _LENGTH_BYTES + int.from_bytes(body[:_LENGTH_BYTES], "big")
    try:
        members = orjson.loads(body[_LENGTH_BYTES:content_at])
        if (version := members.pop("version")) != VERSION:
            raise ValueError(f"a request to stage has version {version}, this code reads {VERSION}")
        step, name = Stage(members.pop("step")), Name(*map(int, members.pop("name")))
    except (KeyError, TypeError, AttributeError) as error:
        raise ValueError(f"no request to stage a file: {error!r}") from None
    return Message(step, name, members, body[content_at:])
