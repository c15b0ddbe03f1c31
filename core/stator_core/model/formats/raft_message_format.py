"""The bytes of a Raft message between two replicas of a partition, version 1.

In: a message of `raft.messages`. Out: bytes for a RAFT frame, and back. Called by
`replicas/replica_host.py`. Golden bytes in tests/core/model/formats/test_raft_message_format.py pin
the layout: pods of two releases speak to each other while a pool rolls. DO NOT CHANGE IT, make a
version 2.

    version u8 | type u8 | sender u32 | receiver u32 | term u64 | fields of the type

Fields are big-endian, in the order of the dataclass; flags are one byte. AppendEntries ends with
its entries (index u64 | term u64 | kind u8 | length u32 | data), InstallSnapshot with its position
as JSON. Bytes that nobody encoded raise MessageGarbled.

A batch, version 1, holds messages of many partitions. Its frame names the partition BATCH, which
no partition can be.

    version u8 | count u32 | count partition ids u64 | count lengths u32 | the messages
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Sequence
from dataclasses import fields
from functools import partial
from operator import attrgetter
from struct import Struct
from typing import Any, Final

import orjson

from stator_core.model.formats.log_format import PARTITION_MAX, snapshot_members, snapshot_of
from stator_core.raft.messages import (
    AppendEntries,
    AppendEntriesResponse,
    Entry,
    EntryKind,
    Heartbeat,
    HeartbeatResponse,
    InstallSnapshot,
    Message,
    Quiesce,
    RequestVote,
    RequestVoteResponse,
    TimeoutNow,
)

VERSION: Final = 1
BATCH: Final = PARTITION_MAX + 1
BATCH_VERSION: Final = 1
_BATCH: Final = ">BI%dQ%dI"
_BATCH_LAYOUTS: Final = [Struct(_BATCH % (count, count)) for count in range(64)]
_BATCH_HEADER: Final = _BATCH_LAYOUTS[0]
_BATCH_HEADER_BYTES: Final[int] = _BATCH_HEADER.size
_BATCH_ROW_BYTES: Final = 12  # a partition id and a length
_HEADER: Final = ">BBIIQ"
_ENTRY: Final = Struct(">QQBI")
_APPEND_ENTRIES: Final = Struct(_HEADER + "QQQQI")
_RESPONSE: Final = Struct(_HEADER + "?QQQQ")  # to AppendEntries
_INSTALL_SNAPSHOT: Final = Struct(_HEADER + "Q")
_FIELDS_OF_FIXED_LENGTH: Final[dict[type, str]] = {
    RequestVote: "QQ??",
    RequestVoteResponse: "??",
    Heartbeat: "QQQ",
    HeartbeatResponse: "QQ",
    TimeoutNow: "",
    Quiesce: "Q",
}
_ENTRY_KINDS: Final = tuple(map(EntryKind, range(len(EntryKind))))  # by their numbers

# DO NOT REORDER: the position of a type is its number on the wire.
_TYPES: Final[tuple[type, ...]] = (
    RequestVote,
    RequestVoteResponse,
    AppendEntries,
    AppendEntriesResponse,
    Heartbeat,
    HeartbeatResponse,
    InstallSnapshot,
    TimeoutNow,
    Quiesce,
)
_NUMBERS: Final = {kind: number for number, kind in enumerate(_TYPES)}

# Every write sends these two types, so they have code of their own.
_APPEND_ENTRIES_NUMBER: Final[int] = _NUMBERS[AppendEntries]
_RESPONSE_NUMBER: Final[int] = _NUMBERS[AppendEntriesResponse]
_APPEND_ENTRIES_BYTES: Final[int] = _APPEND_ENTRIES.size
_ENTRY_BYTES: Final[int] = _ENTRY.size
_pack_append_entries: Final = _APPEND_ENTRIES.pack
_pack_entry: Final = _ENTRY.pack
_pack_response: Final = _RESPONSE.pack
_unpack_append_entries: Final[
    Callable[[bytes], tuple[int, int, int, int, int, int, int, int, int, int]]
] = _APPEND_ENTRIES.unpack_from
_unpack_entry: Final[Callable[[bytes, int], tuple[int, int, int, int]]] = _ENTRY.unpack_from
_unpack_response: Final[
    Callable[[bytes], tuple[int, int, int, int, int, bool, int, int, int, int]]
] = _RESPONSE.unpack


class MessageGarbled(ValueError):
    """The bytes are not a Raft message that this code can read."""


def encode(message: Message) -> bytes:
    """Return the bytes of a message."""
    if type(message) is AppendEntries:
        return _write_append_entries(message)
    if type(message) is AppendEntriesResponse:
        return _write_response(message)
    return _WRITERS[type(message)](message)


def decode(data: bytes) -> Message:
    """Return the message in these bytes. Raises MessageGarbled."""
    try:
        if data[0] != VERSION:
            raise MessageGarbled(f"Raft message version {data[0]}, this code reads {VERSION}")
        number = data[1]
        if number == _APPEND_ENTRIES_NUMBER:
            return _read_append_entries(data)
        if number == _RESPONSE_NUMBER:
            return _read_response(data)
        return _READERS[_TYPES[number]](data)
    except MessageGarbled:
        raise
    except (struct.error, IndexError, ValueError) as error:
        raise MessageGarbled(f"no Raft message: {error}") from None


def is_append_response(data: bytes) -> bool:
    return data[1] == _RESPONSE_NUMBER


def encode_batch(partition_ids: Sequence[int], messages: Sequence[bytes]) -> bytes:
    """Encode a batch of encoded messages, each for the partition at the same position."""
    count = len(messages)
    table = [BATCH_VERSION, count, *partition_ids, *[len(each) for each in messages]]
    return b"".join([_batch_layout(count).pack(*table), *messages])


def decode_batch(data: bytes) -> list[tuple[int, bytes]]:
    """Return the partition ids and encoded messages in a batch. Raises MessageGarbled."""
    if len(data) < _BATCH_HEADER_BYTES:
        raise MessageGarbled(f"no batch of Raft messages: {len(data)} bytes")
    header: tuple[int, int] = _BATCH_HEADER.unpack_from(data)
    version, count = header
    if version != BATCH_VERSION:
        raise MessageGarbled(f"batch version {version}, this code reads {BATCH_VERSION}")
    position = _BATCH_HEADER_BYTES + count * _BATCH_ROW_BYTES
    if position > len(data):
        raise MessageGarbled(f"no batch of {count} Raft messages: {len(data)} bytes")
    table: tuple[int, ...] = _batch_layout(count).unpack_from(data)
    messages = []
    for at in range(2, 2 + count):
        start, position = position, position + table[at + count]
        messages.append((table[at], data[start:position]))
    if position != len(data):
        raise MessageGarbled(f"a batch of {len(data)} bytes, not {position}")
    return messages


def _batch_layout(count: int) -> Struct:
    """Return the layout of all that comes before the messages of a batch."""
    return _BATCH_LAYOUTS[count] if count < len(_BATCH_LAYOUTS) else Struct(_BATCH % (count, count))


def _write_append_entries(message: AppendEntries) -> bytes:
    parts = [
        _pack_append_entries(
            VERSION,
            _APPEND_ENTRIES_NUMBER,
            message.sender,
            message.receiver,
            message.term,
            message.previous_log_index,
            message.previous_log_term,
            message.leader_commit,
            message.send_time,
            len(message.entries),
        )
    ]
    for entry in message.entries:
        parts.append(_pack_entry(entry.index, entry.term, entry.kind, len(entry.data)))
        parts.append(entry.data)
    return b"".join(parts)


def _read_append_entries(data: bytes) -> AppendEntries:
    _, _, sender, receiver, term, previous_index, previous_term, commit, send_time, count = (
        _unpack_append_entries(data)
    )
    position = _APPEND_ENTRIES_BYTES
    entries: list[Entry] = []
    for expected in range(previous_index + 1, previous_index + 1 + count):
        index, entry_term, kind, length = _unpack_entry(data, position)
        start = position + _ENTRY_BYTES
        position = start + length
        if position > len(data):
            raise MessageGarbled("an entry ends beyond its message")
        if index != expected:
            raise MessageGarbled(f"entry {index} stands in the place of {expected}")
        entries.append(Entry(index, entry_term, _ENTRY_KINDS[kind], data[start:position]))
    if position != len(data):
        raise MessageGarbled("bytes follow the last entry")
    return AppendEntries(
        sender, receiver, term, previous_index, previous_term, entries, commit, send_time
    )


def _write_response(message: AppendEntriesResponse) -> bytes:
    return _pack_response(
        VERSION,
        _RESPONSE_NUMBER,
        message.sender,
        message.receiver,
        message.term,
        message.success,
        message.index,
        message.send_time,
        message.hint_index,
        message.hint_term,
    )


def _read_response(data: bytes) -> AppendEntriesResponse:
    _, _, sender, receiver, term, success, index, send_time, hint_index, hint_term = (
        _unpack_response(data)
    )
    return AppendEntriesResponse(
        sender, receiver, term, success, index, send_time, hint_index, hint_term
    )


def _write_install_snapshot(message: InstallSnapshot) -> bytes:
    header = VERSION, _NUMBERS[InstallSnapshot], message.sender, message.receiver, message.term
    position = orjson.dumps(snapshot_members(message.snapshot))
    return _INSTALL_SNAPSHOT.pack(*header, message.send_time) + position


def _read_install_snapshot(data: bytes) -> InstallSnapshot:
    _, _, sender, receiver, term, send_time = _INSTALL_SNAPSHOT.unpack_from(data)
    snapshot = snapshot_of(orjson.loads(data[_INSTALL_SNAPSHOT.size :]))
    return InstallSnapshot(sender, receiver, term, snapshot, send_time)


def _writer(kind: type) -> Callable[[Any], bytes]:
    """Return the encoder of a message type whose fields have a fixed length."""
    pack = partial(Struct(_HEADER + _FIELDS_OF_FIXED_LENGTH[kind]).pack, VERSION, _NUMBERS[kind])
    values = attrgetter(*[field.name for field in fields(kind)])
    return lambda message: pack(*values(message))


def _reader(kind: type) -> Callable[[bytes], Message]:
    """Return the decoder of such a type. It relies on version and type being checked already."""
    layout = Struct(_HEADER.replace("B", "x") + _FIELDS_OF_FIXED_LENGTH[kind])

    def read(data: bytes) -> Message:
        if len(data) != layout.size:
            raise MessageGarbled(f"{len(data)} bytes, not {layout.size}")
        message: Message = kind(*layout.unpack(data))
        return message

    return read


_WRITERS: Final[dict[type, Callable[[Any], bytes]]] = {
    InstallSnapshot: _write_install_snapshot,
    **{kind: _writer(kind) for kind in _FIELDS_OF_FIXED_LENGTH},
}
_READERS: Final[dict[type, Callable[[bytes], Message]]] = {
    InstallSnapshot: _read_install_snapshot,
    **{kind: _reader(kind) for kind in _FIELDS_OF_FIXED_LENGTH},
}
