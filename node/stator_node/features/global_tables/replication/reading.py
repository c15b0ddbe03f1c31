"""Reads a partition's next batch to replicate: from its feed, or from its items and tombstones.

Both raise StorageFailed, Damaged and ChangeDamaged.
"""

from __future__ import annotations

import heapq
import itertools
from collections.abc import Iterator
from typing import NamedTuple

from stator_core.features.global_tables.batches import WRITES_MAX, Write, write_of
from stator_core.model.formats import change_format, item_format
from stator_core.model.formats.transaction_format import TOMBSTONE, read_tombstone
from stator_node.interfaces import Cursor, ItemStore

BATCH_BYTES = 2 << 20
TAKEN_ENTRIES = 16


class Changes(NamedTuple):
    """The writes that began here, up to the stamp `until`. `oldest` is that of the first."""

    writes: list[Write]
    oldest: int
    until: int
    is_all: bool


def changes_after(store: ItemStore, partition_id: int, after: int) -> Changes:
    writes: list[Write] = []
    last = change_format.change_key(partition_id, after)
    oldest = size = 0
    records = _entries(store.cursor("changes", *change_format.feed_bounds(partition_id, after)))
    for count, (last, value) in enumerate(records, 1):
        if (own := change_format.own_write(last, value)) is not None:
            writes.append(write_of(*own))
            oldest = oldest or change_format.stamp_of(last)
        size += len(value)
        if count == WRITES_MAX or size >= BATCH_BYTES:
            return Changes(writes, oldest, change_format.stamp_of(last), False)
    return Changes(writes, oldest, change_format.stamp_of(last), True)


def held_from(store: ItemStore, start: bytes, end: bytes) -> tuple[list[Write], bytes | None]:
    """The first of all that is under [start, end), and the key to go on from; None at the end."""
    if start >= end:
        return [], None
    items = _entries(store.cursor("items", start, end))
    tombstones = _entries(store.cursor("transactions", TOMBSTONE + start, TOMBSTONE + end))
    both = heapq.merge(
        ((key, False, stored) for key, stored in items),
        ((key[len(TOMBSTONE) :], True, stored) for key, stored in tombstones),
    )
    writes: list[Write] = []
    size = 0
    # A key has both where it was written while the table had no replicas. The item counts.
    for key, found in itertools.groupby(both, lambda each: each[0]):
        if len(writes) == WRITES_MAX or size >= BATCH_BYTES:
            return writes, key
        _, is_gone, stored = next(found)
        if is_gone:
            item, version = b"", read_tombstone(TOMBSTONE + key, stored)
        else:
            item, version = item_format.payload_of(key, stored), item_format.version_of(stored)
        # What its writer saw is not known any more, so it counts as no conflict.
        writes.append(write_of(key, version, item, version))
        size += len(stored)
    return writes, None


def _entries(cursor: Cursor) -> Iterator[tuple[bytes, bytes]]:
    while found := cursor.take(TAKEN_ENTRIES):
        yield from found
