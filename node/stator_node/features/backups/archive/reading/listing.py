"""Searches the millions of object names of a long timeline, in a store that lists only forward.

Everything raises StoreFailed. Invariant: no more than a page is held for each partition.
"""

from __future__ import annotations

import heapq
from bisect import bisect_left, bisect_right
from collections import deque
from collections.abc import Collection

from stator_core.clock import stamp_at
from stator_core.engine.scheduling import WorkClass
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.retention import LAST_STAMP, Segment
from stator_node.engine.object_store.bucket import Page, ReadableObjects
from stator_node.scheduler import running_scheduler

NAMES_AT_ONCE = 1000  # then the event loop serves others
FIRST_STEP_BACK = stamp_at(60_000)
STEP_GROWTH = 8


async def numbers_under(store: ReadableObjects, prefix: str) -> list[tuple[int, int]]:
    """Return the two numbers in each name under a prefix that has few objects, sorted."""
    return objects.numbers_in(each.name for each in await store.listed(prefix))


class Names:
    """Lists one directory for one piece of work, and answers from the last page while it can."""

    def __init__(self, store: ReadableObjects, folder: str) -> None:
        self._store = store
        self._folder = folder
        self._after, self._page = "", Page([], False)

    async def after(self, name: str) -> Page:
        names, is_last = self._page
        at = bisect_right(names, name)
        if name < self._after or (at == len(names) and not is_last):
            names, is_last = self._page = await self._store.page(self._folder, name)
            self._after, at = name, 0
        await running_scheduler().next_slice(WorkClass.JOBS)
        return Page(names[at : at + NAMES_AT_ONCE], is_last and at + NAMES_AT_ONCE >= len(names))


class Segments:
    """Lists one timeline's segments, by partition and then by time."""

    def __init__(self, store: ReadableObjects, timeline: str) -> None:
        self._timeline = timeline
        self._names = Names(store, objects.segments_of(timeline))
        self._length = len(objects.segment_name(timeline, 0, 0))

    async def after(self, place: Segment | None) -> tuple[list[Segment], bool]:
        """Return the next segments, none only at the end, and whether they are surely the last."""
        name = "" if place is None else objects.segment_name(self._timeline, *place)
        while True:
            names, is_last = await self._names.after(name)
            found = objects.numbers_in(each for each in names if len(each) == self._length)
            if found or is_last:
                return found, is_last
            name = names[-1]

    async def last_before(self, stamp: int, first: Segment) -> Segment:
        """Return the last segment of `first`'s partition that begins before `stamp`, or `first`.

        The search goes back from the timestamp in growing steps, and then bisects.
        """
        partition, low = first
        high, step, tried = stamp - 1, FIRST_STEP_BACK, low
        while low < high:
            found, is_last = await self.after((partition, tried))
            if earlier := bisect_left(found, (partition, stamp)):
                low = found[earlier - 1][1]
                if earlier < len(found) or is_last:
                    break
            else:
                high = tried
            tried, step = max(high - step, (low + high) // 2), step * STEP_GROWTH
        return partition, low


class SegmentsInTime:
    """Lists all partitions' segments that may cover a timestamp or later ones, earliest first."""

    def __init__(self, store: ReadableObjects, timeline: str) -> None:
        self._segments = Segments(store, timeline)
        # Of each partition: its next timestamp, its id, the timestamps after it, and whether those
        # are all.
        self._heap: list[tuple[int, int, deque[int], bool]] = []

    async def begin(self, stamp: int) -> None:
        place = None
        while found := (await self._segments.after(place))[0]:
            partition, begins = await self._segments.last_before(stamp, found[0])
            heapq.heappush(self._heap, (begins, partition, *await self._later(partition, begins)))
            place = partition, LAST_STAMP

    async def take(self, count: int, before: int) -> list[Segment]:
        taken: list[Segment] = []
        while self._heap and len(taken) < count and self._heap[0][0] < before:
            begins, partition, later, is_all = heapq.heappop(self._heap)
            taken.append((partition, begins))
            if not later and not is_all:
                later, is_all = await self._later(partition, begins)
            if later:
                heapq.heappush(self._heap, (later.popleft(), partition, later, is_all))
        return taken

    def leave(self, partitions: Collection[int]) -> None:
        """Skip the remaining segments of these partitions."""
        self._heap = [each for each in self._heap if each[1] not in partitions]
        heapq.heapify(self._heap)

    async def _later(self, partition: int, stamp: int) -> tuple[deque[int], bool]:
        found, is_last = await self._segments.after((partition, stamp))
        own = deque(begins for of, begins in found if of == partition)
        return own, is_last or len(own) < len(found)
