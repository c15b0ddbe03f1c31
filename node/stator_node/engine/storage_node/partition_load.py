"""Measures each local partition's traffic and size, for the planner.

In: operations as they are executed (`partition_requests.py`) and the stored entries, sampled
often and walked seldom (`range_count.py`). Out: the members of a replica's report. Bounded: a few
hundred sampled hashes for each partition. Invariants: all numbers lag and are estimates; nothing
but placement and descriptions depends on them; the planner's sizes are those of a walk.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
import os
from collections import deque
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from stator_core.engine.partitions.state import PartitionState
from stator_node.engine.replicas.hosted import HostedPartition
from stator_node.engine.tables.range_count import (
    CountedRange,
    RangeSize,
    Sample,
    Walk,
    carried_on,
    is_walk_due,
)
from stator_node.interfaces import Clock, ItemStore, StorageFailed

logger = logging.getLogger(__name__)

WINDOW_SECONDS = 10.0
SAMPLES_MAX = 400
SLICE_ENTRIES = 100  # Requests wait for a slice.
SLICE_REST_SECONDS = 0.002
ROUND_SECONDS = 5.0
SAMPLE_ROUND_SECONDS = 1.0
FIRST_SAMPLES_SECONDS = (0.01, 0.04, 0.15, 0.3, 0.5)  # a pod that starts soon says what it holds
SAMPLE_RESTS = 20  # times as long as a sample took
SAMPLE_REST_SECONDS_MIN = 0.25  # but for the first: many busy partitions cost no more than a few
WALK_RESTS = 2  # times as long as a walk took, before the next one of the partition
FILLING_WALK_RESTS = 100  # the same while a restore or import outdates each walk at once
UNREADABLE_SECONDS = 60.0
FREE_BYTES_UNKNOWN = 1 << 40


@dataclass(slots=True)
class Load:
    """One partition's load."""

    window_start: float = 0.0
    operations: int = 0
    rate: float = 0.0  # operations per second in the last whole window
    hashes: deque[int] = field(default_factory=lambda: deque(maxlen=SAMPLES_MAX))
    size_bytes: int = 0
    byte_median: int | None = None
    figures: RangeSize | None = None  # None: not looked at yet
    local: dict[str, list[int]] = field(default_factory=dict)  # the same of each local index
    counted: CountedRange | None = None  # what sample and walk are of
    sample: Sample | None = None
    sampled: tuple[PartitionState, int] | None = None  # at which index of the log
    walk: Walk | None = None
    walked_index: int = 0
    walk_at: float = 0.0  # not before this, monotonic
    was_being_filled: bool = False  # at the last walk


class PartitionLoads:
    """The load of all partitions of this pod."""

    def __init__(self, store: ItemStore, clock: Clock, folder: Path | None) -> None:
        self._store = store
        self._clock = clock
        self._folder = folder
        self._loads: dict[int, Load] = {}

    def note(self, partition_id: int, place: int) -> None:
        """An operation was executed at this place of the hash space."""
        load = self._loads.get(partition_id)
        if load is None:
            load = self._loads[partition_id] = Load(self._clock.monotonic())
        load.operations += 1
        load.hashes.append(place)

    def sign(self, hosted: HostedPartition) -> tuple[Any, ...]:
        """What is another where the members of a report are: cheap to have."""
        load = self._present(hosted)
        return (
            load.operations,
            load.rate,
            load.size_bytes,
            load.byte_median,
            load.figures,
            load.local,
        )

    def _present(self, hosted: HostedPartition) -> Load:
        """The load of a partition, of a window that is not over."""
        now = self._clock.monotonic()
        load = self._loads.get(hosted.partition_id)
        if load is None:
            load = self._loads[hosted.partition_id] = Load(now)
        passed = now - load.window_start
        if passed >= WINDOW_SECONDS:
            load.rate = load.operations / passed
            load.operations = 0
            load.window_start = now
        return load

    def of(self, hosted: HostedPartition) -> dict[str, Any]:
        """The members of a report."""
        load = self._present(hosted)
        median, share = _median_and_hot_share(load.hashes)
        return {
            "size_bytes": load.size_bytes,
            "item_count": 0 if load.figures is None else load.figures.entries,
            "item_bytes": None if load.figures is None else load.figures.size,
            "local_indexes": load.local,
            "operations_per_second": load.rate,
            "byte_median": None if load.byte_median is None else f"{load.byte_median:017x}",
            "traffic_median": None if median is None else f"{median:017x}",
            "hot_key_share": share,
        }

    def free_bytes(self) -> int:
        """What the disk has left."""
        if self._folder is None:
            return FREE_BYTES_UNKNOWN
        disk = os.statvfs(self._folder)
        return disk.f_bavail * disk.f_frsize

    async def run(self, partitions: dict[int, HostedPartition]) -> None:
        """Measure sizes, forever. A long walk keeps no partition from being sampled."""
        sampling = itertools.chain(FIRST_SAMPLES_SECONDS, itertools.repeat(SAMPLE_ROUND_SECONDS))
        await asyncio.gather(
            self._rounds(partitions, sampling, self._sample_unless_filled),
            self._rounds(partitions, itertools.repeat(ROUND_SECONDS), self._walk),
        )

    async def _rounds(
        self,
        partitions: dict[int, HostedPartition],
        pauses: Iterator[float],
        measure: Callable[[HostedPartition, Load], Awaitable[None]],
    ) -> None:
        for seconds in pauses:
            await asyncio.sleep(seconds)
            for hosted in tuple(partitions.values()):
                try:
                    if hosted.state is not None and not hosted.stopped:
                        await measure(hosted, self._present(hosted))
                except StorageFailed as error:
                    logger.error("partition %d cannot be counted: %s", hosted.partition_id, error)
            for partition_id in self._loads.keys() - partitions.keys():
                del self._loads[partition_id]

    async def _sample_unless_filled(self, hosted: HostedPartition, load: Load) -> None:
        assert hosted.state is not None
        if load.sample is None or not hosted.state.table.is_being_filled:
            await self._sample(hosted, load)

    async def _sample(self, hosted: HostedPartition, load: Load) -> None:
        """Update the estimates, where anything was applied since."""
        state, began = hosted.state, self._clock.monotonic()
        assert state is not None
        if load.sampled == (state, hosted.log.applied):
            return
        is_routine = load.sampled is not None and load.sampled[0].descriptor == state.descriptor
        applied, counted = hosted.log.applied, CountedRange(*state.owned_ranges()[0])
        local = () if state.is_of_index else state.table.local_indexes
        shared = replace(counted, family="indexes", shares=len(local) + 1)
        ranges = counted, *(replace(shared, local=index) for index in local)
        try:
            sample, *others = [await each.sample_in_turns(self._store) for each in ranges]
        finally:
            load.sampled = state, applied  # What cannot be read is tried after the next change.
        if counted != load.counted:  # Split, or merged.
            load.counted, load.walk = counted, None
        load.sample, load.figures = sample, carried_on(load.walk, sample)
        load.local = {
            index.name: list(carried_on(None, its))
            for index, its in zip(local, others, strict=True)
        }
        rest = SAMPLE_RESTS * (self._clock.monotonic() - began)
        await asyncio.sleep(max(rest, SAMPLE_REST_SECONDS_MIN) if is_routine else rest)

    async def _walk(self, hosted: HostedPartition, load: Load) -> None:
        """Walk the items of a partition: their number, their bytes, and the hash in the middle.

        Not where nothing has changed since, and seldom where it takes long.
        """
        await self._sample(hosted, load)
        counted, sample, began = load.counted, load.sample, self._clock.monotonic()
        if counted is None or sample is None:
            return
        assert load.sampled is not None
        # Writes since the sample skew the estimates until the next walk.
        state, applied = load.sampled
        if load.was_being_filled and not state.table.is_being_filled:
            load.walk, load.walk_at, load.figures = None, 0.0, carried_on(None, sample)
        load.was_being_filled = state.table.is_being_filled
        if began < load.walk_at:
            return
        if not is_walk_due(load.walk, sample, applied - load.walked_index, began):
            return
        figures, size = RangeSize(), 0
        marks: list[tuple[int, int]] = []  # (bytes so far, hash)
        load.walk_at = began + UNREADABLE_SECONDS  # Unless it comes to its end.
        for found in counted.slices(self._store, SLICE_ENTRIES):
            figures = figures.plus(counted.figures(found))
            size += sum(len(key) + len(value) for key, value in found)
            marks.append((size, int.from_bytes(found[-1][0][4:12], "big")))
            await asyncio.sleep(SLICE_REST_SECONDS)
        ended = self._clock.monotonic()
        rests = FILLING_WALK_RESTS if load.was_being_filled else WALK_RESTS
        load.walk_at = ended + rests * (ended - began)
        if counted != load.counted:
            return
        load.walk, load.walked_index = Walk(figures, sample.estimate, ended), applied
        load.size_bytes, load.figures = size, carried_on(load.walk, load.sample or sample)
        load.byte_median = next((place for at, place in marks if at * 2 >= size), None)


def _median_and_hot_share(hashes: deque[int]) -> tuple[int | None, float]:
    """The median of sampled hashes, and the share of the most frequent one."""
    if len(hashes) < SAMPLES_MAX // 4:
        return None, 0.0
    ordered = sorted(hashes)
    longest = run = 1
    for before, place in itertools.pairwise(ordered):
        run = run + 1 if place == before else 1
        longest = max(longest, run)
    return ordered[len(ordered) // 2], longest / len(ordered)
