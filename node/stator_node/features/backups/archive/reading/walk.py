"""Finds and reads the segments and bundles that have a timeline's changes between two timestamps.

Compaction writes segments, then the pool's watermark, and then deletes bundles. A walk that still
lacks something reads them in the opposite order, so a compaction beside it cannot hide a change.
Everything raises NotRestorable and StoreFailed.

In a timeline that has ended, a walk that lacks a segment reads all later ones before it fails.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field

from stator_core.bounded_cache import BoundedCache
from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.engine.partitions.archive_coverage import (
    ALL_HASHES,
    Cover,
    Covers,
    Hashes,
    Reach,
    reach,
)
from stator_core.engine.scheduling import WorkClass
from stator_core.features.backups.archive import objects, retention
from stator_core.features.backups.archive.bundles import Part
from stator_core.features.backups.archive.retention import Segment
from stator_core.model.formats import change_format
from stator_core.model.formats.change_format import Change, ChangeDamaged
from stator_core.model.formats.object_format import Entry, NotRestorable
from stator_node.engine.object_store.bucket import (
    KeyMissing,
    NoSuchObject,
    ObjectDamaged,
    ReadableObjects,
)
from stator_node.features.backups.archive.reading.bundle_index import BundleIndex, stored_watermark
from stator_node.features.backups.archive.reading.listing import SegmentsInTime
from stator_node.features.backups.archive.reading.segment_cache import CachedSegments
from stator_node.scheduler import running_scheduler

BATCH_ITEMS = 32  # in a slice of the scheduler
BATCH_BYTES = 1 << 20
GETS_AT_ONCE = 4
LARGE_SEGMENT_BYTES = 8 << 20  # Half as many are read at once, unless they have proved smaller.
SEGMENTS_KNOWN_MAX = 20_000


@dataclass
class Known:
    """What earlier walks have learned about a store, which saves later ones some requests."""

    store: ReadableObjects
    bundles: dict[str, BundleIndex] = field(default_factory=dict)  # by owner
    # By segment: each partition's first.
    hashes: BoundedCache[str, Hashes] = field(
        default_factory=lambda: BoundedCache(SEGMENTS_KNOWN_MAX)
    )


class Walk:
    """Collects a timeline's covers from the timestamp `after` until they reach `goal`.

    `take` gets the changes after `after`: in any order, maybe twice, and also of other hashes.
    `take_key` gets only the keys, of those changes and of some earlier ones.
    """

    def __init__(
        self,
        known: Known,
        timeline: str,
        after: int,
        goal: Reach,
        take: Callable[[list[Change]], None] | None = None,
        hashes: Hashes = ALL_HASHES,
        take_key: Callable[[bytes], None] | None = None,
        cached: CachedSegments | None = None,
    ) -> None:
        self.damage = ""  # the error of a damaged bundle, which may not concern this table
        self._known = known
        self._cached = cached or CachedSegments()
        self._timeline = timeline
        self._owner = timeline.partition("/")[0]
        self._after = after
        self._goal = goal
        self._take = take
        self._take_key = take_key
        self._hashes = hashes
        self._of_segments = Covers()
        self._of_pool: list[Cover] = []
        self._read_to: dict[int, int] = {}  # by partition: the last segment
        self._has_skipped = False
        self._largest_bytes = 0

    @property
    def covers(self) -> list[Cover]:
        return [*self._of_segments.joined, *self._of_pool]

    def reached(self) -> Reach:
        return reach(self.covers, self._after, self._hashes)

    def is_enough(self) -> bool:
        reached = self.reached()
        return reached.until >= self._goal.until and reached.watermark >= self._goal.watermark

    async def run(self, *, by_watermarks: bool) -> None:
        """Read until the goal is reached or the store has no more. `is_enough` tells which."""
        if by_watermarks:
            await self._read_watermark()
        await self._read_segments(skips=True)
        if by_watermarks and not self.is_enough():
            await self._read_bundles()
            if not self.is_enough():
                await self._read_watermark()
                await self._read_segments(skips=True)
        if self._has_skipped and not self.is_enough():  # A merge may have moved the hashes.
            await self._read_segments(skips=False)

    async def _read_watermark(self) -> None:
        with suppress(KeyMissing):  # Earlier times may not need it.
            stored = await stored_watermark(self._known.store, self._owner)
            self._of_pool += stored.get(self._timeline, ())

    async def _read_bundles(self) -> None:
        async def take(name: str, part: Part) -> None:
            await self._hand_over(name, part.records)

        known = self._known
        index = known.bundles.setdefault(self._owner, BundleIndex(known.store, self._owner))
        with _as_not_restorable():
            bundled = await index.read(
                self._timeline,
                (self._take or self._take_key) and take,
                lambda it: self._meets(it.start, it.end),
            )
        self._of_pool += bundled.covers
        self.damage = next(iter(index.damaged), "")

    async def _read_segments(self, *, skips: bool) -> None:
        """Read segments in time order. With `skips`, drop a partition that lacks our hashes."""
        segments = SegmentsInTime(self._known.store, self._timeline)
        await segments.begin(self._after)
        while True:
            are_small = 0 < self._largest_bytes <= LARGE_SEGMENT_BYTES
            count = GETS_AT_ONCE if are_small else GETS_AT_ONCE // 2
            some = await segments.take(count, max(self._goal))
            # Later ones are needed only for locks that were open, or after a merge.
            if not some and (
                self.is_enough() or not (some := await segments.take(1, retention.FOREVER))
            ):
                return
            left = await self._read(some, skips=skips)
            if skips and left:
                self._has_skipped = True
                segments.leave(left)

    async def _read(self, some: list[Segment], *, skips: bool) -> set[int]:
        """Read these segments, and return the partitions that have none of our hashes."""
        known, left, wanted = self._known, set(), {}
        for partition, after in some:
            name = objects.segment_name(self._timeline, partition, after)
            if skips and not self._meets(*known.hashes.entries.get(name, ALL_HASHES)):
                left.add(partition)
            elif partition not in left and after > self._read_to.get(partition, -1):
                wanted[name] = partition, after
        contents = await asyncio.gather(*map(self._get, wanted))
        for (name, (partition, after)), content in zip(wanted.items(), contents, strict=True):
            covers, records = objects.read_segment(name, content)
            self._cached.add(name, content)
            self._largest_bytes = max(self._largest_bytes, len(content))
            hashes = min(each.start for each in covers), max(each.end for each in covers)
            if partition not in self._read_to and self._hashes != ALL_HASHES:
                known.hashes.put(name, hashes)
            self._read_to[partition] = after
            for cover in covers:
                self._of_segments.add(cover)
            if self._meets(*hashes):
                await self._hand_over(name, records)
            else:
                left.add(partition)
        return left

    async def _get(self, name: str) -> bytes:
        return self._cached.contents.get(name) or await get_object(self._known.store, name)

    def _meets(self, start: int, end: int) -> bool:
        return start < self._hashes[1] and self._hashes[0] < end

    async def _hand_over(self, name: str, records: Iterable[Entry]) -> None:
        if not (self._take or self._take_key):
            return
        for batch in in_batches(records, BATCH_ITEMS, BATCH_BYTES):
            if self._take is not None:
                self._take([each for each in _changes(name, batch) if each.stamp > self._after])
            if self._take_key is not None:
                for key, _ in batch:
                    self._take_key(key)
            await running_scheduler().next_slice(WorkClass.JOBS)


async def get_object(store: ReadableObjects, name: str) -> bytes:
    with _as_not_restorable():
        return await store.get(name)


@contextmanager
def _as_not_restorable() -> Iterator[None]:
    try:
        yield
    except (NoSuchObject, ObjectDamaged, KeyMissing) as error:
        raise NotRestorable(str(error)) from error


def _changes(name: str, records: list[Entry]) -> list[Change]:
    try:
        return [change_format.decode(key, value) for key, value in records]
    except ChangeDamaged as error:
        raise NotRestorable(f"{name} is damaged: {error}") from None


def in_batches[E: (Entry, SizedItem)](
    entries: Iterable[E], count_max: int, bytes_max: int
) -> Iterator[list[E]]:
    """Yield lists that end with the entry which reaches either limit. Only values' bytes count."""
    batch: list[E] = []
    size = 0
    for entry in entries:
        batch.append(entry)
        size += len(entry[1])
        if len(batch) == count_max or size >= bytes_max:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch
