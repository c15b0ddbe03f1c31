"""The wire format of messages between the members of a cross-Region log, version 1.

    message 0x81 | head length u16 | head, JSON | notes
    note    type u8 | length u32 | a Raft message, a request or a reply
    request kind u8 | based on u64 | timestamp u64 | origin u8 | life u32 | number u64 | term u64
            | key length u16 | key | item, JSON
    reply   life u32 | number u64 | index u64

Integers are big-endian. The first byte tells a message from a batch, which uses the same call. A
request is also the data of its log entry, so DO NOT CHANGE IT. The head may get members.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable
from enum import IntEnum
from typing import Final, NamedTuple

import orjson

from stator_core.errors import ResourceNotFoundException, ValidationException
from stator_core.model.formats import raft_message_format
from stator_core.model.tables.table import Table
from stator_core.raft.messages import Message

MARK: Final = b"\x81"
_HEAD = struct.Struct(">cH")
_NOTE = struct.Struct(">BI")
_ASK = struct.Struct(">BQQBIQQH")
_REPLY = struct.Struct(">IQQ")


class Kind(IntEnum):
    READ = 0
    WRITE = 1
    SEAL = 2  # nothing is written or read after it


class LogRequest(NamedTuple):
    """A request to the log. A write holds if its item was not written after the index `based_on`.

    `origin`, `life` and `number` name the request. Only the leader of `term` takes it.
    """

    kind: Kind
    based_on: int = 0
    stamp: int = 0
    origin: int = 0
    life: int = 0
    number: int = 0
    term: int = 0
    key: bytes = b""  # without its table's identifier
    item: bytes = b""  # empty for a deletion


class Reply(NamedTuple):
    """The leader's answer to a read or a conflicting write: wait until `needs` is applied.

    The read may then be served. A write that has not been applied by then never will be.
    """

    life: int
    number: int
    needs: int


class Head(NamedTuple):
    """The head of a message.

    The sender has durably applied up to `applied`, and knows that all members have up to `settled`.
    """

    table: str
    group: str
    source_region: str
    applied: int
    settled: int


Note = Message | LogRequest | Reply


def request_bytes(ask: LogRequest) -> bytes:
    return _ASK.pack(*ask[:-2], len(ask.key)) + ask.key + ask.item


def read_request(data: bytes) -> LogRequest:
    kind, *numbers, key_bytes = _ASK.unpack_from(data)
    item_at = _ASK.size + key_bytes
    return LogRequest._make((Kind(kind), *numbers, data[_ASK.size : item_at], data[item_at:]))


def note_bytes(note: Note) -> bytes:
    if isinstance(note, LogRequest):
        number, data = 1, request_bytes(note)
    elif isinstance(note, Reply):
        number, data = 2, _REPLY.pack(*note)
    else:
        number, data = 0, raft_message_format.encode(note)
    return _NOTE.pack(number, len(data)) + data


def encode(head: Head, notes: Iterable[bytes]) -> bytes:
    text = orjson.dumps(head._asdict())
    return b"".join((_HEAD.pack(MARK, len(text)), text, *notes))


def decode(data: bytes) -> tuple[Head, list[Note]]:
    """Decode a message into its head and its notes. Raises ValidationException."""
    try:
        at = _HEAD.size + _HEAD.unpack_from(data)[1]
        members = orjson.loads(data[_HEAD.size : at])
        head = Head._make(members[name] for name in Head._fields)
        if list(map(type, head)) != [str, str, str, int, int]:
            raise ValueError("a member of its head has the wrong type")
        notes: list[Note] = []
        while at < len(data):
            number, size = _NOTE.unpack_from(data, at)
            at += _NOTE.size + size
            if at > len(data):
                raise ValueError("its end is missing")
            notes.append(_READERS[number](data[at - size : at]))
    except (struct.error, ValueError, LookupError, TypeError) as error:
        raise ValidationException(f"This is no letter of a strong table: {error}") from None
    return head, notes


def admitted(table: Table | None, head: Head) -> Table:
    """Return the table if it accepts this sender now, or raise ResourceNotFoundException."""
    if not (table and table.replication and table.strong and table.strong.group == head.group):
        raise ResourceNotFoundException("The replica does not exist in this Region")
    peer = table.replication.peer(head.source_region)
    if peer is None or peer.region not in table.strong.regions:
        raise ResourceNotFoundException("This Region does not know the sender as a replica")
    if peer.is_paused:
        raise ResourceNotFoundException("This Region has paused the link")
    return table


def _read_reply(data: bytes) -> Reply:
    return Reply(*_REPLY.unpack(data))


_READERS: Final = (raft_message_format.decode, read_request, _read_reply)
