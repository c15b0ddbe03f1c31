"""The bytes of a Raft message between two replicas of a partition, version 1.

In: a message of `raft.messages`. Out: bytes for a RAFT frame, and back. Called by
`replicas/replica_host.py`. Golden bytes in tests/core/model/formats/test_raft_message_format.py pin
the layout: pods of two versions speak to each other during every upgrade. DO NOT CHANGE IT, make a
version 2.

    version u8 | type u8 | sender u32 | receiver u32 | term u64 | fields of the type

Fields are big-endian, in the order of the dataclass; flags are one byte. AppendEntries ends with
its entries (index u64 | term u64 | kind u8 | length u32 | data), InstallSnapshot with its position
as JSON. Bytes that nobody encoded raise MessageGarbled.

A batch, version 1, holds messages of many partitions. Its frame names the partition BATCH, which
no partition can be. A new kind of frame would not pass a release that relays it on a detour.

    version u8 | count u32 | count partition ids u64 | count lengths u32 | the messages
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterable, Sequence
from dataclasses import fields
from functools import partial
from itertools import accumulate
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
_BATCH_HEADER: Final = Struct(">BI")
_HEADER: Final = ">BBIIQ"
_ENTRY: Final = Struct(">QQBI")
_APPEND_ENTRIES: Final = Struct(_HEADER + "QQQQI")
_INSTALL_SNAPSHOT: Final = Struct(_HEADER + "Q")
_FIELDS_OF_FIXED_LENGTH: Final[dict[type, str]] = {
    RequestVote: "QQ??",
    RequestVoteResponse: "??",
    AppendEntriesResponse: "?QQQQ",
    Heartbeat: "QQQ",
    HeartbeatResponse: "QQ",
    TimeoutNow: "",
    Quiesce: "Q",
}
_ENTRY_KINDS: Final = tuple(EntryKind)  # by their numbers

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


class MessageGarbled(ValueError):
    """These bytes are no Raft message that this code can read."""


def encode(message: Message) -> bytes:
    """The bytes of a message."""
    return _WRITERS[type(message)](message)


def decode(data: bytes) -> Message:
    """The message in these bytes. Raises MessageGarbled."""
    try:
        if data[0] != VERSION:
            raise MessageGarbled(f"Raft message version {data[0]}, this code reads {VERSION}")
        return _READERS[data[1]](data)
    except MessageGarbled:
        raise
    except (struct.error, IndexError, ValueError) as error:
        raise MessageGarbled(f"no Raft message: {error}") from None


def encode_batch(partition_ids: Sequence[int], messages: Sequence[bytes]) -> bytes:
    """The bytes of a batch of encoded messages, each for the partition at the same position."""
    count = len(messages)
    table = struct.pack(f">{count}Q{count}I", *partition_ids, *map(len, messages))
    return b"".join((_BATCH_HEADER.pack(BATCH_VERSION, count), table, *messages))


def decode_batch(data: bytes) -> Iterable[tuple[int, bytes]]:
    """The partition ids and encoded messages in a batch. Raises MessageGarbled."""
    try:
        version, count = _BATCH_HEADER.unpack_from(data)
        if version != BATCH_VERSION:
            raise MessageGarbled(f"batch version {version}, this code reads {BATCH_VERSION}")
        layout = f">{count}Q{count}I"
        table = struct.unpack_from(layout, data, _BATCH_HEADER.size)
    except struct.error as error:
        raise MessageGarbled(f"no batch of Raft messages: {error}") from None
    bounds = list(accumulate(table[count:], initial=_BATCH_HEADER.size + struct.calcsize(layout)))
    if bounds[-1] != len(data):
        raise MessageGarbled(f"a batch of {len(data)} bytes, not {bounds[-1]}")
    messages = map(data.__getitem__, map(slice, bounds, bounds[1:]))
    return zip(table[:count], messages, strict=True)


def _write_append_entries(message: AppendEntries) -> bytes:
    parts = [
        _APPEND_ENTRIES.pack(
            VERSION,
            _NUMBERS[AppendEntries],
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
        parts += _ENTRY.pack(entry.index, entry.term, entry.kind, len(entry.data)), entry.data
    return b"".join(parts)


def _read_append_entries(data: bytes) -> AppendEntries:
    _, _, sender, receiver, term, previous_index, previous_term, commit, send_time, count = (
        _APPEND_ENTRIES.unpack_from(data)
    )
    position = _APPEND_ENTRIES.size
    entries: list[Entry] = []
    for expected in range(previous_index + 1, previous_index + 1 + count):
        index, entry_term, kind, length = _ENTRY.unpack_from(data, position)
        start = position + _ENTRY.size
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


def _write_install_snapshot(message: InstallSnapshot) -> bytes:
    header = VERSION, _NUMBERS[InstallSnapshot], message.sender, message.receiver, message.term
    position = orjson.dumps(snapshot_members(message.snapshot))
    return _INSTALL_SNAPSHOT.pack(*header, message.send_time) + position


def _read_install_snapshot(data: bytes) -> InstallSnapshot:
    _, _, sender, receiver, term, send_time = _INSTALL_SNAPSHOT.unpack_from(data)
    snapshot = snapshot_of(orjson.loads(data[_INSTALL_SNAPSHOT.size :]))
    return InstallSnapshot(sender, receiver, term, snapshot, send_time)


def _writer(kind: type) -> Callable[[Any], bytes]:
    """Writes a type whose fields have a fixed length."""
    pack = partial(Struct(_HEADER + _FIELDS_OF_FIXED_LENGTH[kind]).pack, VERSION, _NUMBERS[kind])
    values = attrgetter(*[field.name for field in fields(kind)])
    return lambda message: pack(*values(message))


def _reader(kind: type) -> Callable[[bytes], Message]:
    """Reads one. Version and type are known by then."""
    layout = Struct(_HEADER.replace("B", "x") + _FIELDS_OF_FIXED_LENGTH[kind])

    def read(data: bytes) -> Message:
        if len(data) != layout.size:
            raise MessageGarbled(f"{len(data)} bytes, not {layout.size}")
        message: Message = kind(*layout.unpack(data))
        return message

    return read


_WRITERS: Final[dict[type, Callable[[Any], bytes]]] = {
    AppendEntries: _write_append_entries,
    InstallSnapshot: _write_install_snapshot,
    **{kind: _writer(kind) for kind in _FIELDS_OF_FIXED_LENGTH},
}
_READERS_BY_TYPE: Final[dict[type, Callable[[bytes], Message]]] = {
    AppendEntries: _read_append_entries,
    InstallSnapshot: _read_install_snapshot,
    **{kind: _reader(kind) for kind in _FIELDS_OF_FIXED_LENGTH},
}
_READERS: Final = tuple(_READERS_BY_TYPE[kind] for kind in _TYPES)
