"""Flushes and compacts in a thread, one step at a time. Each function raises StorageFailed.

rocksdict releases the GIL for both, so the event loop goes on serving.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from functools import partial

from stator_node.engine.storage.rocksdb import COLUMNS, RocksItemStore
from stator_node.interfaces import Family


async def flush(database: RocksItemStore, columns: Sequence[Family] = COLUMNS) -> None:
    async with database.pace.step():
        await in_thread(database, partial(database.flush, columns))


async def compact(database: RocksItemStore, column: Family, first: bytes, last: bytes) -> None:
    """Merge a range into the last level, which removes its deleted keys and their tombstones."""

    def work() -> None:
        database.compact(first, last, rewrites_last_level=False, columns=[column])
        # RocksDB moves a file that overlaps no other without reading it, tombstones included.
        for each in database.files_by_column()[column]:
            if each.level and each.deletions and each.first_key <= last and first <= each.last_key:
                within = max(first, each.first_key), min(last, each.last_key)
                database.compact(*within, columns=[column])

    async with database.pace.step():
        await in_thread(database, work)
    database.backlog.note_compaction(column, first, last)


async def rewrite(database: RocksItemStore, first: bytes, last: bytes) -> None:
    """Replace every file that has such keys, in all columns, whether it holds garbage or not."""
    await database.pace.rest()
    async with database.pace.step():
        await in_thread(database, partial(database.compact, first, last))


async def in_thread[T](database: RocksItemStore, work: Callable[[], T]) -> T:
    """Run `work` in a thread. Closing the database waits for it, even if this is cancelled."""

    def guarded() -> T:
        with database.kept_open:
            return work()

    return await asyncio.to_thread(guarded)
