"""Reads the next run of a copy from a partition's store, in the worker process if there is one.

The worker imports this module, so it imports little.
"""

from __future__ import annotations

import heapq
import itertools
from collections.abc import Iterator
from operator import itemgetter
from typing import Final, NamedTuple

from stator_core.engine.ingestion import copied_items
from stator_core.features.global_tables.copy_messages import Chunk
from stator_core.model.formats import item_format
from stator_core.model.formats.object_format import Entry
from stator_core.model.formats.transaction_format import TOMBSTONE
from stator_node.engine.storage.worker.range_walks import Step, Steps
from stator_node.interfaces import Cursor, ItemStore

STEP_ENTRIES: Final = 32


class Tombstone(NamedTuple):
    item_key: bytes
    stored: bytes


class Sizes(NamedTuple):
    """The sizes at which a chunk and a run end."""

    chunk_bytes: int
    run_bytes: int
    tombstones: int


class CopiedRun(NamedTuple):
    """All that a range had at one moment. There is at least one chunk, which may be empty."""

    chunks: list[Chunk]
    tombstones: list[Tombstone]


def among_tombstones(
    items: Iterator[Entry], store: ItemStore, start: bytes, end: bytes
) -> Iterator[Entry]:
    """Yield the items of the keys [start, end), merged with the `Tombstone`s that are there now."""
    found = _entries_of(store.cursor("transactions", TOMBSTONE + start, TOMBSTONE + end))
    tombstones = (Tombstone(key[len(TOMBSTONE) :], stored) for key, stored in found)
    both = heapq.merge(items, tombstones, key=itemgetter(0))
    # A key may have both: it was written while the table had no replicas, or was copied twice.
    # The item counts.
    return (next(its) for _, its in itertools.groupby(both, itemgetter(0)))


def _entries_of(cursor: Cursor) -> Iterator[Entry]:
    while found := cursor.take(STEP_ENTRIES):
        yield from found


def first_run(start: bytes, end: bytes, sizes: Sizes, store: ItemStore) -> Steps[CopiedRun]:
    """Read the first run of [start, end), as a portion for `Walker.read`. Raises Damaged."""
    yield Step(0, 0, ("items", start, end))
    run, items = CopiedRun([], []), list[Entry]()
    size = chunk_at = step_at = 0  # in bytes of the run
    entries = among_tombstones(_entries_of(store.cursor("items", start, end)), store, start, end)
    for count, entry in enumerate(entries, 1):
        key, stored = entry
        if size >= sizes.run_bytes or len(run.tombstones) >= sizes.tombstones:
            end = key
            break
        if size - chunk_at >= sizes.chunk_bytes:
            run.chunks.append(Chunk(start, key, copied_items.pack(items)))
            start, items, chunk_at = key, [], size
        if type(entry) is Tombstone:
            run.tombstones.append(entry)
        else:
            item_format.payload_of(key, stored)  # Damage is met where it can be repaired.
            items.append(entry)
            size += len(key) + len(stored)
        if not count % STEP_ENTRIES:
            yield Step(STEP_ENTRIES, size - step_at, ("items", key, end))
            step_at = size
    run.chunks.append(Chunk(start, end, copied_items.pack(items)))
    return run
