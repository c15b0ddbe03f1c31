"""The bytes of a log entry's data, versions 1 and 2.

In: the writes of a group, or a change of the partition itself. Out: the data of one Raft entry, and
back. Encoded by the leader (`raft_commit.py`), applied by every replica: applying needs no table,
no expression and no clock, so replicas of different versions cannot diverge. Golden bytes in
tests/core/model/formats/test_entry_format.py pin the layout: DO NOT CHANGE IT, make a version 3.

    version u8 | kind u8 | timestamp u64 | body

    WRITES    body: for each write  family u8 | key length u32 | value length u32 | key | value
              a value length of FFFFFFFF deletes the key
    the other kinds   body: JSON, read by `partitions/state.py`

Version 2 is written only for WRITES that repeat an item. A family may then have its highest bit
set. That write's value is a delta (`value_delta.py`) against the last value of the family `items`
before it. So an entry has an item once, not two or three times.

Integers are big-endian. The timestamp is of `clock.py`; it grows with the index. Invariant:
decoding what was encoded gives the same, and bytes that nobody encoded raise EntryRefused.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from enum import IntEnum
from struct import Struct
from typing import Final, Literal

from stator_core.limits import ITEM_SIZE_BYTES_MAX
from stator_core.model.formats import item_format, value_delta

VERSION: Final = 1
DELTAS_VERSION: Final = 2
DELTAS_FROM_BYTES: Final = 512
SEARCHED_FROM_BYTES: Final = 32 * 1024  # Below this, only whole copies of the item are found.
DELTAS_UP_TO_BYTES: Final = 4 * ITEM_SIZE_BYTES_MAX  # two images of text or binary data
_IS_DELTA: Final = 0x80
_HEADER: Final = Struct(">BBQ")
_WRITE: Final = Struct(">BII")
_DELETED: Final = 0xFFFFFFFF
_HEADER_BYTES: Final[int] = _HEADER.size
_WRITE_BYTES: Final[int] = _WRITE.size
_pack_header: Final = _HEADER.pack
_pack_write: Final = _WRITE.pack
_unpack_header: Final[Callable[[bytes], tuple[int, int, int]]] = _HEADER.unpack_from
_unpack_write: Final[Callable[[bytes, int], tuple[int, int, int]]] = _WRITE.unpack_from

StoredFamily = Literal["items", "indexes", "changes", "expiries", "transactions"]
StoredWrite = tuple[StoredFamily, bytes, bytes | None]  # None deletes the key

# DO NOT REORDER: the position of a family is its number on disk and on the wire.
# A replica that does not know a family stops at it, so it cannot lead and overlook a lock.
_FAMILIES: Final[tuple[StoredFamily, ...]] = (
    "items",
    "indexes",
    "changes",
    "expiries",
    "transactions",
)
_FAMILY_NUMBERS: Final[dict[StoredFamily, int]] = {
    family: number for number, family in enumerate(_FAMILIES)
}
_ITEMS_NUMBER: Final[int] = _FAMILY_NUMBERS["items"]


class EntryKind(IntEnum):
    """What an entry does. DO NOT REORDER OR REUSE: the numbers are stored."""

    WRITES = 1
    SPLIT = 2
    MERGE = 3  # the partition takes over its right neighbour, which is frozen for it
    DESCRIBE = 4  # the partition's table has a new description
    CONFIGURE = 5  # the partition's own settings
    SCRUB = 6  # every replica shall take a digest of what it holds at this index
    TRIM = 7  # the feed's records before a timestamp are gone
    ROLL = 8  # the open shard of the table's stream ends here, and another begins
    FOLLOW = 9  # how far a follower of the feed has come
    FREEZE = 10  # the partition serves nobody from here on: it waits to be taken over
    THAW = 11  # it will not be taken over, and serves again
    REFUSE_MERGE = 12  # what was to be taken over for this epoch of the range no longer can be
    INGEST = 13  # every replica takes in a table file that it has staged: `ingestion/tickets.py`


WRITES: Final = EntryKind.WRITES
_WRITES_NUMBER: Final = int(WRITES)


class EntryRefused(ValueError):
    """The bytes are not an entry that this code can read."""


def encode_writes(timestamp: int, writes: Sequence[StoredWrite]) -> bytes:
    """Return the data of an entry of kind WRITES."""
    parts = [_pack_header(VERSION, _WRITES_NUMBER, timestamp)]
    for family, key, value in writes:
        if value is None:
            parts += (_pack_write(_FAMILY_NUMBERS[family], len(key), _DELETED), key)
        else:
            parts += (_pack_write(_FAMILY_NUMBERS[family], len(key), len(value)), key, value)
    return b"".join(parts)


def encode_with_deltas(timestamp: int, writes: Sequence[StoredWrite]) -> bytes | None:
    """Return an entry of version 2, or None if no write repeats an item."""
    deltas: dict[int, bytes] = {}
    item = b""
    for number, (family, _, value) in enumerate(writes):
        if family == "items":
            item = value or b""
        elif value is not None and (delta := _delta(item, value)) is not None:
            deltas[number] = delta
    if not deltas:
        return None
    parts = [_pack_header(DELTAS_VERSION, _WRITES_NUMBER, timestamp)]
    for number, (family, key, value) in enumerate(writes):
        tag = _FAMILY_NUMBERS[family]
        if number in deltas:
            tag, value = tag | _IS_DELTA, deltas[number]
        length = _DELETED if value is None else len(value)
        parts += (_pack_write(tag, len(key), length), key, value or b"")
    return b"".join(parts)


def _delta(item: bytes, value: bytes) -> bytes | None:
    """Return a value as a delta against an item, or None if it must stay whole.

    Values that are large as JSON stay whole, because Raft allows time by an entry's size.
    """
    if len(item) < DELTAS_FROM_BYTES or len(value) > DELTAS_UP_TO_BYTES:
        return None
    if len(item) < SEARCHED_FROM_BYTES or len(value) < SEARCHED_FROM_BYTES:
        return value_delta.encode_copy(item, item_format.HEADER_BYTES, value)
    delta = value_delta.encode(item, value)
    return delta if len(delta) < len(value) else None


def is_of_writes(data: bytes) -> bool:
    """Return whether this is the data of an entry of kind WRITES, in a version that is known."""
    return len(data) > 1 and data[1] == _WRITES_NUMBER and data[0] in (VERSION, DELTAS_VERSION)


def encode_change(kind: EntryKind, timestamp: int, body: bytes) -> bytes:
    """Return the data of an entry that changes the partition itself; `body` is JSON."""
    assert kind is not EntryKind.WRITES
    return _HEADER.pack(VERSION, kind, timestamp) + body


def read_header(data: bytes) -> tuple[EntryKind, int]:
    """Return the kind and the timestamp of an entry. Raises EntryRefused."""
    if len(data) < _HEADER_BYTES:
        raise EntryRefused(f"an entry of {len(data)} bytes has no header")
    version, kind, timestamp = _unpack_header(data)
    if version != VERSION and (version != DELTAS_VERSION or kind != _WRITES_NUMBER):
        raise EntryRefused(f"entry format version {version} of kind {kind} is unknown to this code")
    if kind == _WRITES_NUMBER:
        return WRITES, timestamp
    try:
        return EntryKind(kind), timestamp
    except ValueError:
        raise EntryRefused(f"entry kind {kind} is unknown to this version") from None


def change_body(data: bytes) -> bytes:
    """Return the JSON of an entry that is not of kind WRITES."""
    return data[_HEADER_BYTES:]


def decode_writes(data: bytes) -> list[StoredWrite]:
    """Return the writes of an entry of kind WRITES, in order. Raises EntryRefused."""
    writes: list[StoredWrite] = []
    position, end, item = _HEADER_BYTES, len(data), b""
    while position < end:
        key_start = position + _WRITE_BYTES
        if key_start > end:
            raise EntryRefused("an entry ends within a write")
        family, key_bytes, value_bytes = _unpack_write(data, position)
        value_start = key_start + key_bytes
        position = value_start if value_bytes == _DELETED else value_start + value_bytes
        if position > end:
            raise EntryRefused("an entry ends within a write")
        value = None if value_bytes == _DELETED else data[value_start:position]
        if family >= len(_FAMILIES):
            if data[0] != DELTAS_VERSION or family ^ _IS_DELTA >= len(_FAMILIES) or value is None:
                raise EntryRefused(f"family {family} is unknown to this version")
            family, value = family ^ _IS_DELTA, _from_delta(item, value)
        if family == _ITEMS_NUMBER:
            item = value or b""
        writes.append((_FAMILIES[family], data[key_start:value_start], value))
    return writes


def _from_delta(item: bytes, delta: bytes) -> bytes:
    try:
        return value_delta.decode(item, delta)
    except ValueError as error:
        raise EntryRefused(str(error)) from None
