"""Reads a range of a partition's feed from a store, and defines READ_CHANGES and its answer.

Any replica may answer. What it has applied is a prefix of the log, and timestamps grow with the
log, so a replica that is behind returns fewer records but never skips one. The entry that closes a
shard follows all of the shard's records, so a replica that knows a shard's end also has them all.
"""

from __future__ import annotations

from collections.abc import Iterator
from struct import Struct
from typing import NamedTuple

import orjson

from stator_core.engine.partitions.state import PartitionState
from stator_core.limits import GET_RECORDS_BYTES_MAX
from stator_core.model.feeds.stream_shards import Shard
from stator_core.model.formats.change_format import (
    Change,
    change_key,
    decode,
    feed_bounds,
    stamp_of,
)
from stator_node.engine.commit.sliced_walk import one_by_one
from stator_node.engine.disk_reads.misses import Walk
from stator_node.engine.disk_reads.store_reads import ALL_IN_MEMORY, DiskReads
from stator_node.engine.operations.streams import records_walk
from stator_node.interfaces import Cursor, ItemStore, StorageLocked

TAKEN_ENTRIES = 16
FeedEntry = tuple[bytes, bytes]  # key and value


def entries_of(cursor: Cursor) -> Iterator[FeedEntry]:
    """Iterate over a feed, reading only a few ahead: a record may hold two large items."""
    return one_by_one(cursor, TAKEN_ENTRIES, TAKEN_ENTRIES)


def first_stamp(store: ItemStore, partition_id: int, after: int, until: int = 2**64) -> int | None:
    """Return the first timestamp with after < timestamp < until, if any. Raises StorageFailed."""
    return _stamp(store, *feed_bounds(partition_id, after, until), reverse=False)


def last_stamp(store: ItemStore, partition_id: int, after: int, until: int = 2**64) -> int | None:
    """Return the last timestamp with after < timestamp < until, if any. Raises StorageFailed."""
    return _stamp(store, *feed_bounds(partition_id, after, until), reverse=True)


def _stamp(store: ItemStore, start: bytes, end: bytes, *, reverse: bool) -> int | None:
    try:
        found = store.cursor("changes", start, end, reverse=reverse).take(1) if start < end else ()
    except StorageLocked as locked:  # Timestamps are not encrypted, so a trim needs no key.
        return stamp_of(locked.key)
    return stamp_of(found[0][0]) if found else None


def read_feed(
    store: ItemStore, partition_id: int, start: int, end: int, limit: int, bytes_max: int
) -> tuple[list[FeedEntry], bool]:
    """Return the records with start <= timestamp < end, and whether more follow.

    Stops at `limit` or `bytes_max`, but not before the first record. Raises StorageFailed.
    """
    entries: list[FeedEntry] = []
    if start >= end:
        return entries, False
    cursor = store.cursor("changes", *feed_bounds(partition_id, start - 1, end))
    size = 0
    for entry in entries_of(cursor):
        size += len(entry[1])
        if entries and (len(entries) == limit or size > bytes_max):
            return entries, True
        entries.append(entry)
    return entries, False


# The body of READ_CHANGES, and its answer.


class ChangesPage(NamedTuple):
    """`end` is the shard's end, if the replica knows one.

    `last` is set only for a limit of 0: the shard's records so far have no timestamp above it.
    """

    changes: list[Change]
    more: bool
    end: int | None
    last: int


class ReadPosition(NamedTuple):
    """Records of the stream `label` with timestamps below `until` have been read.

    Positions compare as tuples, because a label is the time at which its stream was enabled.
    """

    label: str
    until: int


class ChangesRead(NamedTuple):
    """An answer to READ_CHANGES, and the reader's new position if it asked for records."""

    answer: bytes
    position: ReadPosition | None


_HEADER = Struct(">BQQI")
_ENTRY = Struct(">QI")
_MORE, _CLOSED = 1, 2


def read_changes_body(shard_id: str, position: int, limit: int) -> bytes:
    """Encode a request for up to `limit` records of a shard, from the timestamp `position` on."""
    return orjson.dumps({"shard_id": shard_id, "position": position, "limit": limit})


def read_changes(
    store: ItemStore, state: PartitionState, body: bytes, disk: DiskReads = ALL_IN_MEMORY
) -> ChangesRead:
    """Answer a READ_CHANGES. Raises StorageFailed, ChangeDamaged, NotInMemory.

    A shard that this replica does not know yet is answered as open and empty.
    """
    asked = orjson.loads(body)
    shard = next((each for each in state.shards if each.shard_id == asked["shard_id"]), None)
    partition_id = state.descriptor.partition_id
    entries: list[FeedEntry] = []
    more, end, last = False, None if shard is None else shard.end, 0
    position: ReadPosition | None = None
    if shard is not None and not asked["limit"]:
        last = _last_of(store, partition_id, shard, disk)
    elif shard is not None:
        start = max(asked["position"], shard.start)
        if disk.is_checking:
            disk.need(walks=[records_walk(shard, start, asked["limit"])])
        entries, more = read_feed(
            store, partition_id, start, shard.until, asked["limit"], GET_RECORDS_BYTES_MAX
        )
        position = ReadPosition(shard.label, stamp_of(entries[-1][0]) + 1 if entries else start)
    flags = more * _MORE | (end is not None) * _CLOSED
    parts = [_HEADER.pack(flags, end or 0, last, len(entries))]
    for key, value in entries:
        decode(key, value)  # Detect damage here, so that another replica is asked.
        parts += (_ENTRY.pack(stamp_of(key), len(value)), value)
    return ChangesRead(b"".join(parts), position)


def _last_of(store: ItemStore, partition_id: int, shard: Shard, disk: DiskReads) -> int:
    """Return the timestamp of the shard's last record, or the one before its start if it has none.

    The node's newest timestamp would not do. It may be in no entry of this partition's log, so a
    successor with a slower clock could timestamp writes below it, and LATEST would skip them.
    """
    after, until = shard.start - 1, shard.until
    if disk.is_checking:
        disk.need(walks=[Walk("changes", *feed_bounds(partition_id, after, until), True, 1)])
    # The first shard of a table that was created with a stream starts at 0.
    return last_stamp(store, partition_id, after, until) or max(after, 0)


def read_answer(partition_id: int, answer: bytes) -> ChangesPage:
    """Decode the answer to a READ_CHANGES. Raises change_format.ChangeDamaged."""
    flags, end, last, count = _HEADER.unpack_from(answer)
    position = _HEADER.size
    changes: list[Change] = []
    for _ in range(count):
        stamp, size = _ENTRY.unpack_from(answer, position)
        position += _ENTRY.size
        changes.append(decode(change_key(partition_id, stamp), answer[position : position + size]))
        position += size
    return ChangesPage(changes, bool(flags & _MORE), end if flags & _CLOSED else None, last)
