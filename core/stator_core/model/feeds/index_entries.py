"""Builds, encodes and resolves the entries that a table's partition sends to a global index.

In: changes of items (`change_format.py`), or items that were there before the index. Out: entries,
each with the timestamp of its write; and at the partition of the index, what they do to what is
stored there. Called by the feeder (`index_feeder.py`) on one side and by the index partition's
leader on the other.

The newest timestamp wins, and what is not newer does nothing. So entries may come twice, late, from
two senders or during a backfill: an entry's key holds the key of its item, and an item's changes
have growing timestamps. A removed entry leaves a tombstone, in the family `indexes` under its own
key, so that an older entry which comes later finds it. It goes TOMBSTONE_SECONDS after it was
stored; a batch that was on its way for longer than BATCH_SECONDS_MAX is refused, so no tombstone is
missed.

    batch      sent at, milliseconds u64, then for each entry
               timestamp u64 | key length u32 | value length u32 | key | value
               a value length of FFFFFFFF removes the entry
    tombstone  checksum u64 | version u8 | timestamp u64 | stored at, seconds u64
               the checksum is xxh3_64 over key and what follows it

Invariant: what an index holds once everything has arrived follows from the items alone.
"""

from __future__ import annotations

from collections.abc import Sequence
from struct import Struct
from struct import error as StructError  # noqa: N812  # It is an exception.
from typing import Final, NamedTuple

import orjson
from xxhash import xxh3_64_digest

from stator_core.model.feeds.indexes import index_change, possibly_changed
from stator_core.model.formats import item_format
from stator_core.model.formats.change_format import Change
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.formats.item_format import Damaged
from stator_core.model.tables.table import Index, Table
from stator_core.model.values.item import Item

# Writes to a table are throttled while a change waits for its index for longer than this.
LAG_SECONDS_MAX = 10.0
BATCH_SECONDS_MAX: Final = 600
TOMBSTONE_SECONDS: Final = 3_600
VERSION: Final = 1
_SENT_AT = Struct(">Q")
_ENTRY = Struct(">QII")
_TOMBSTONE = Struct(">8sBQQ")
_TOMBSTONE_BODY = Struct(">BQQ")
_REMOVED: Final = 0xFFFFFFFF


class IndexEntry(NamedTuple):
    """A change of one stored key of an index, at a timestamp. A `value` of None removes it."""

    stamp: int
    key: bytes
    value: bytes | None


class Tombstone(NamedTuple):
    """A removed entry: its removal's timestamp, and when that arrived, in seconds since 1970."""

    stamp: int
    stored_at: int


class BatchRefused(ValueError):
    """The bytes are not a batch of entries."""


def entries_of_change(table: Table, index: Index, change: Change) -> list[IndexEntry]:
    """Return what one change of an item does to an index: nothing, or up to two entries.

    A missing image does not mean a missing item. Such a write was evaluated before the table had
    the index, so it is left to the backfill.
    """
    if change.lacks_image:
        return []
    before = orjson.loads(change.before) if change.before else None
    after = orjson.loads(change.after) if change.after else None
    return _entries(table, index, before, after, change.stamp)


def indexes_concerned(table: Table, change: Change) -> set[int]:
    """Return the identifiers of all global indexes for which a change may have entries."""
    before = orjson.loads(change.before) if change.before else None
    after = orjson.loads(change.after) if change.after else None
    return {each.identifier for each in possibly_changed(table, before, after) if each.is_global}


def entries_of_item(
    table: Table, index: Index, key: bytes, stored: bytes, stamp_max: int = 2**64
) -> list[IndexEntry]:
    """Return the entry of an item that is stored under this key. Raises item_format.Damaged.

    `stamp_max` lies below all later changes, which the timestamp of another Region's clock may not.
    """
    found = item_format.read(key, stored)
    return _entries(
        table, index, None, orjson.loads(found.payload), min(found.timestamp, stamp_max)
    )


def _entries(
    table: Table, index: Index, before: Item | None, after: Item | None, stamp: int
) -> list[IndexEntry]:
    change = index_change(table, index, before, after)
    if change is None:
        return []
    entries = []
    if change.removed_key is not None:
        entries.append(IndexEntry(stamp, change.removed_key, None))
    if change.put_key is not None:
        value = item_format.encode(
            change.put_key, orjson.dumps(change.entry), change.entry_size, stamp
        )
        entries.append(IndexEntry(stamp, change.put_key, value))
    return entries


def encode_batch(sent_at: int, entries: Sequence[IndexEntry]) -> bytes:
    """Encode entries for a request. `sent_at` is in milliseconds since 1970."""
    parts = [_SENT_AT.pack(sent_at)]
    for stamp, key, value in entries:
        if value is None:
            parts += (_ENTRY.pack(stamp, len(key), _REMOVED), key)
        else:
            parts += (_ENTRY.pack(stamp, len(key), len(value)), key, value)
    return b"".join(parts)


def decode_batch(data: bytes) -> tuple[int, list[IndexEntry]]:
    """Return when a batch was sent, and its entries. Raises BatchRefused."""
    entries: list[IndexEntry] = []
    try:
        (sent_at,) = _SENT_AT.unpack_from(data)
        position = _SENT_AT.size
        while position < len(data):
            stamp, key_bytes, value_bytes = _ENTRY.unpack_from(data, position)
            key_at = position + _ENTRY.size
            value_at = key_at + key_bytes
            position = value_at if value_bytes == _REMOVED else value_at + value_bytes
            if position > len(data):
                raise BatchRefused("a batch ends within an entry")
            value = None if value_bytes == _REMOVED else data[value_at:position]
            entries.append(IndexEntry(stamp, data[key_at:value_at], value))
    except StructError as error:
        raise BatchRefused(f"no batch of entries: {error}") from None
    return sent_at, entries


def resolve(
    entry: IndexEntry, stored: bytes | None, tombstone: bytes | None, now: float
) -> list[StoredWrite] | None:
    """Return an entry's effect on these stored bytes, or None if the entry is not newer.

    `now` is the time of this partition's leader, in seconds since 1970.
    Raises item_format.Damaged for bytes that were not written there.
    """
    key = entry.key
    newest = -1
    if stored is not None:
        newest = item_format.read(key, stored).timestamp
    if tombstone is not None:
        newest = max(newest, read_tombstone(key, tombstone).stamp)
    if entry.stamp <= newest:
        return None
    if entry.value is None:
        left = encode_tombstone(key, Tombstone(entry.stamp, int(now)))
        return [("items", key, None), ("indexes", key, left)]
    writes: list[StoredWrite] = [("items", key, entry.value)]
    if tombstone is not None:
        writes.append(("indexes", key, None))
    return writes


def encode_tombstone(key: bytes, tombstone: Tombstone) -> bytes:
    """Return what stands for a removed entry."""
    body = _TOMBSTONE_BODY.pack(VERSION, *tombstone)
    return xxh3_64_digest(key + body) + body


def read_tombstone(key: bytes, stored: bytes) -> Tombstone:
    """Decode the tombstone of a removed entry. Raises item_format.Damaged."""
    if len(stored) != _TOMBSTONE.size:
        raise Damaged(key, f"a tombstone of {len(stored)} bytes")
    checksum, version, stamp, stored_at = _TOMBSTONE.unpack(stored)
    if checksum != xxh3_64_digest(key + stored[len(checksum) :]) or version != VERSION:
        raise Damaged(key, "a tombstone whose checksum does not match")
    return Tombstone(stamp, stored_at)
