"""Reads a replica for the archive: checkpoints, portions of a feed, and slices of items."""

from __future__ import annotations

import uuid
from collections.abc import Callable

from stator_core.clock import HybridClock
from stator_core.engine.scheduling import WorkClass
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.objects import Entry, Slice
from stator_core.features.backups.archive.schedule import OBJECT_BYTES
from stator_core.model.formats import item_format
from stator_core.model.formats.transaction_format import LOCK, read_lock
from stator_node.engine.commit.group_commit import Commit
from stator_node.engine.object_store.bucket import Objects
from stator_node.features.backups.archive.partitions import Checkpoint
from stator_node.interfaces import Clock, Cursor
from stator_node.pending import Pending, then
from stator_node.scheduler import running_scheduler

AT_ONCE_BYTES = 256 << 10  # Most portions of a feed are smaller, and never wait for the scheduler.
TAKEN_ENTRIES = 16


def take_checkpoint(
    commit: Commit, stamps: HybridClock, clock: Clock, above: int
) -> Pending[Checkpoint]:
    """Fails as a write does. The barrier also makes the stamp durable, for the next leader."""
    stamps.observe(above)
    stamp = watermark = stamps.next(int(clock.now() * 1000))
    for key in commit.open.locks:
        if (stored := commit.record(LOCK + key)) is not None:
            watermark = min(watermark, read_lock(LOCK + key, stored).prepared_at - 1)
    return then(commit.answer_after(commit.collecting, b""), lambda _: Checkpoint(stamp, watermark))


async def portion(
    cursor: Cursor,
    size_of: Callable[[bytes, bytes], int],
    bytes_max: int = 0,
    work_class: WorkClass = WorkClass.FEEDS,
) -> tuple[list[Entry], int, bool]:
    """Entries for one object, their size, and whether they are the last. `size_of` checks each."""
    entries: list[Entry] = []
    size = held = 0
    while found := cursor.take(TAKEN_ENTRIES):
        for key, value in found:
            if held >= (bytes_max or OBJECT_BYTES):
                return entries, size, False
            size += size_of(key, value)
            held += len(key) + len(value)
            entries.append((key, value))
        if held >= AT_ONCE_BYTES:
            await running_scheduler().give_way(work_class, TAKEN_ENTRIES)
    return entries, size, True


async def write_slice(
    archive: Objects, folder: str, items: Cursor, start: bytes, end: bytes
) -> Slice:
    """Store the first of the items [start, end). Raises StoreFailed, StorageFailed, Damaged.

    No name is used twice, so a try that arrives late replaces nothing.
    """
    entries, size, is_all = await portion(items, _item_size, work_class=WorkClass.JOBS)
    name = folder + uuid.uuid4().hex
    await archive.put(name, objects.encode_slice(name, entries))
    return Slice(name, start, end if is_all else entries[-1][0] + b"\x00", len(entries), size)


def _item_size(key: bytes, stored: bytes) -> int:
    return item_format.payload_and_size(key, stored)[1]
