"""Measures each local partition's traffic and size, for the planner.

Traffic comes from `partition_requests.py`, as a few hundred sampled hashes for each partition.
Sizes come from frequent *samples* and rare *scans* of the stored entries (`tables/range_count.py`).
A sample that has read all of a small partition counts as its scan, and so does a scrub.
After a start they come from `kept_sizes.py`, or from a very short sample, until
`tables/quiet_start.py` lets the partition be counted.

Invariants: all numbers are lagging estimates, and only placement and descriptions depend on them. A
byte median always comes from a scan, so the planner never splits for an estimated size.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
import math
import shutil
from collections.abc import Awaitable, Callable, Iterable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple

from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.scheduling import WorkClass
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.model.keys.key_cuts import TrafficCuts
from stator_core.model.keys.key_format import hash_of
from stator_node import machine, maintenance, periodic
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.scrub_entries import Recount
from stator_node.engine.storage.worker.range_walks import RangeJob, SideFolds, Walker
from stator_node.engine.storage_node.kept_sizes import KeptSizes, Sizes
from stator_node.engine.storage_node.load import Load
from stator_node.engine.tables.quiet_start import QuietStart
from stator_node.engine.tables.range_count import (
    SAMPLE_ENTRIES,
    SHORT_SAMPLE_ENTRIES,
    Count,
    CountedRange,
    Counting,
    LocalCounting,
    RangeSize,
    Sample,
    Walk,
    can_walk_wait,
    carried_on,
)
from stator_node.interfaces import Clock, Family, StorageDamaged, StorageFailed
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

WINDOW_SECONDS: Final = 10.0
ROUND_SECONDS: Final = 5.0
SAMPLE_ROUND_SECONDS: Final = 1.0
# The first pauses are short, so that a new pod reports soon.
FIRST_SAMPLES_SECONDS: Final[tuple[float, ...]] = 0.01, 0.04, 0.15, 0.3, 0.5
# After a routine sample, so many busy partitions cost no more than a few.
SAMPLE_REST_SECONDS: Final = 0.25
# The more a partition holds, the longer writes need to change its size by a few percent.
RESAMPLE_SECONDS_PER_ENTRY: Final = 0.000_1
RESAMPLE_SECONDS_MIN, RESAMPLE_SECONDS_MAX = 4.0, 60.0
# Among more than MANY_REPLICAS, up to FEW_ENTRIES log entries wait before they cause a sample: at a
# follower, whose figures stand in only for a lost leader's, and where the number of items is level.
MANY_REPLICAS, FEW_ENTRIES = 32, 16
FEW_ENTRIES_SECONDS: Final = 300.0
FOLLOWER_SECONDS: Final = 30.0  # A follower takes a routine sample no more often than this.
ALL_SECONDS: Final = 20.0  # between two looks at one of many replicas that applies nothing
SLIGHT_RATE: Final = 0.5  # Among as many, fewer operations a second cause no report of their own.
WALK_RESTS: Final = 2  # the rest between two scans of a partition, as a multiple of a scan's time
# The same while a restore or a new index outdates each scan at once.
FILLING_WALK_RESTS: Final = 100
# A scan also takes the worker from the making of table files.
FILLING_REST_SECONDS_MIN: Final = 60.0
# Estimates are scaled by the sample before a scan. So a scrub counts only if the changes since that
# sample are at most this share of the entries.
UNSAMPLED_SHARE_MAX: Final = 0.01
KEEP_SECONDS: Final = 10.0  # between two stored records of a partition's estimates
UNREADABLE_SECONDS: Final = 60.0
FREE_BYTES_UNKNOWN: Final = 1 << 40


class _BeforeScrub(NamedTuple):
    """What was known of a partition when its scrub began."""

    state: PartitionState
    applied: int  # the index up to which the samples hold
    walk: Walk
    sample: Sample
    local_samples: dict[str, Sample]
    unwalked_writes: int


class PartitionLoads:
    """The load of all partitions of this pod."""

    def __init__(self, walker: Walker, clock: Clock, folder: Path | None) -> None:
        self._walker = walker
        self._store = walker.store
        self._kept = KeptSizes(walker.store)
        self._has_swept = False  # whether records of partitions that left earlier are removed
        self._quiet = QuietStart(clock)
        self._clock = clock
        self._folder = folder
        self._holds_many, self._round_at = False, 0.0  # as of the last look at all replicas
        self._settled: dict[int, int] = {}  # by partition: an applied index that needs no sample
        self._walked: set[int] = set()  # the partitions that have needed no scan since
        self.measured: set[int] = set()  # the partitions whose figures may be new to the reports
        self._loads: dict[int, Load] = {}
        self.on_damage: Callable[[HostedReplica, StorageDamaged], None] = lambda *_: None

    def note(self, partition_id: int, place: int) -> None:
        """Count an operation on the key with this hash."""
        load = self._loads.get(partition_id)
        if load is None:
            load = self._loads[partition_id] = Load(self._clock.monotonic())
        load.operations += 1
        load.hashes.append(place)

    def note_key(self, partition_id: int, key: bytes) -> None:
        """Count an operation of a global index, whose traffic may be cut among one hash's keys."""
        self.note(partition_id, hash_of(key))
        load = self._loads[partition_id]
        if load.traffic_cuts is None:
            load.traffic_cuts = TrafficCuts()
        load.traffic_cuts.note(key)

    def note_large_read(self, partition_id: int, key: bytes, units: float) -> None:
        """Add the units of a read that `note` has counted as one."""
        if units > 1 and (load := self._loads.get(partition_id)) is not None:
            load.extra_reads += units - 1
            load.extras.append((hash_of(key), units - 1))

    def is_slight(self, hosted: HostedReplica) -> bool:
        """Return whether a replica has too little traffic to cause a report."""
        load = self._present(hosted)
        return self._holds_many and max(load.rate, load.operations / WINDOW_SECONDS) < SLIGHT_RATE

    def sign(self, hosted: HostedReplica) -> tuple[Any, ...]:
        """Return a cheap signature that changes when the partition's reported figures do."""
        is_slight, load = self.is_slight(hosted), self._loads[hosted.partition_id]
        return (
            load.extra_rates,
            None if is_slight else (load.operations, load.rate, load.write_rate),
            load.size_bytes,
            load.byte_median,
            load.byte_cut,
            load.figures,
            load.local,
        )

    def _present(self, hosted: HostedReplica) -> Load:
        """Return a partition's load, and begin a new window if the last is over."""
        now = self._clock.monotonic()
        load = self._loads.get(hosted.partition_id)
        if load is None:
            load = self._loads[hosted.partition_id] = Load(now)
        if now - load.window_start >= WINDOW_SECONDS:
            load.begin_window(now)
        if hosted.raft.leads:
            hosted.on_stored["load"] = load.count_writes
        else:
            hosted.on_stored.pop("load", None)
        return load

    def of(self, hosted: HostedReplica) -> dict[str, Any]:
        """Return the partition's figures for the report."""
        load = self._present(hosted)
        median, share = load.median_and_hot_share()
        return {
            "size_bytes": load.size_bytes,
            "item_count": 0 if load.figures is None else load.figures.entries,
            "item_bytes": None if load.figures is None else load.figures.size,
            "local_indexes": load.local,
            "operations_per_second": load.rate,
            **({"writes_per_second": load.write_rate} if load.write_rate else {}),
            **({"extra_units_per_second": list(load.extra_rates)} if any(load.extra_rates) else {}),
            "byte_median": None if load.byte_median is None else f"{load.byte_median:017x}",
            "traffic_median": None if median is None else f"{median:017x}",
            "hot_key_share": share,
            **load.lopsidedness(),
        }

    def summaries(self, partitions: dict[int, HostedReplica]) -> list[dict[str, Any]]:
        """Return the few figures of each table's replica that the pod's metrics add up."""
        unknown = Load()
        return [
            {
                "leads": hosted.raft.leads,
                "size_bytes": load.size_bytes,
                "item_count": 0 if load.figures is None else load.figures.entries,
                "operations_per_second": load.rate,
            }
            for partition_id, hosted in partitions.items()
            if hosted.state is not None and hosted.state.table.identifier != SYSTEM_IDENTIFIER
            for load in (self._loads.get(partition_id, unknown),)
        ]

    def size_bytes(self, hosted: HostedReplica) -> int:
        """Return the estimated size of a partition's items."""
        return self._present(hosted).size_bytes

    def growth_bytes(self, hosted: HostedReplica) -> int:
        """Return how much `size_bytes` may lack. That of a new leader can be far behind."""
        load = self._present(hosted)
        unwalked = 0 if load.sample is None else load.sample.stored_bytes - load.size_bytes
        return max(unwalked, 0) + max(hosted.applying.sizes.total - load.sampled_log_bytes, 0)

    def item_count(self, hosted: HostedReplica) -> int:
        """Return the estimated number of a partition's items."""
        load = self._loads.get(hosted.partition_id)
        return 0 if load is None or load.figures is None else load.figures.entries

    def is_spared(self, hosted: HostedReplica) -> bool:
        """Return whether a partition's scan must wait, because this pod has just started."""
        if self._quiet.is_over or hosted.range_since is not None:
            return False
        load = self._present(hosted)
        return load.is_spared or load.counted is None

    def recount(self, hosted: HostedReplica, index: int) -> Recount | None:
        """Return how the scrub at this index counts the partition, or None if it should not."""
        load, state = self._present(hosted), hosted.state
        if state is None or state.is_purged or load.was_being_filled or _is_being_filled(hosted):
            return None
        if load.sampled is None or load.is_all_sampled or not load.has_sampled_ranges_of(state):
            return None
        changes = max(index - 1 - load.sampled[1], load.all_writes - load.sampled_writes)
        if load.walk is None or changes > UNSAMPLED_SHARE_MAX * load.walk.found.entries:
            return None
        folds: SideFolds = {"items": partial(Counting, _ranges_of(state)[0])}
        if load.local_samples:
            folds["indexes"] = LocalCounting
        assert load.sample is not None
        applied = load.sampled[1] if changes else index
        before = _BeforeScrub(
            state, applied, load.walk, load.sample, load.local_samples, load.unwalked_writes
        )
        return Recount(folds, partial(self._take_recount, hosted, before))

    def _take_recount(
        self, hosted: HostedReplica, before: _BeforeScrub, found: dict[Family, Any]
    ) -> None:
        """Take a scrub's counts, unless a scan, a split or a merge has come since it began."""
        load = self._present(hosted)
        if load.walk is not before.walk:
            return
        load.take_count(found["items"], before.sample, before.applied, self._clock.monotonic())
        local = _local_walks(before.state, before.local_samples, found.get("indexes", {}))
        load.end_walk(local, before.unwalked_writes)
        self.measured.add(hosted.partition_id)

    def free_bytes(self) -> int:
        """Return what the disk has left."""
        if self._folder is None:
            return FREE_BYTES_UNKNOWN
        return machine.part(shutil.disk_usage)(self._folder).free

    async def run(self, partitions: dict[int, HostedReplica]) -> None:
        """Measure sizes, forever. A long scan keeps no partition from being sampled."""
        sampling = itertools.chain(FIRST_SAMPLES_SECONDS, itertools.repeat(SAMPLE_ROUND_SECONDS))
        largest_first = partial(self._to_walk, partitions)
        await asyncio.gather(
            periodic.restarting(
                self._rounds,
                partitions,
                partial(self._to_sample, partitions),
                sampling,
                self._sample_and_keep,
            ),
            periodic.restarting(
                self._rounds, partitions, largest_first, itertools.repeat(ROUND_SECONDS), self._walk
            ),
        )

    def _to_walk(self, partitions: dict[int, HostedReplica]) -> list[HostedReplica]:
        unknown = [it for key, it in partitions.items() if key not in self._walked]
        due = list(filter(self._may_need_walk, unknown))
        self._walked = partitions.keys() - {each.partition_id for each in due}
        return sorted(due, key=self.size_bytes, reverse=True)  # They may be waiting to be split.

    def _to_sample(self, partitions: dict[int, HostedReplica]) -> list[HostedReplica]:
        """Return the replicas that need a sample. Unchanged ones are examined only at times."""
        self._holds_many, now = len(partitions) > MANY_REPLICAS, maintenance.now(self._clock)
        if not self._holds_many or now - self._round_at > ALL_SECONDS:
            # Time alone brings nothing due for a recent sample that has counted every item.
            since = now - FEW_ENTRIES_SECONDS if self._holds_many else math.inf
            kept = {key for key, load in self._loads.items() if load.is_exact_since(since)}
            self._settled = {key: index for key, index in self._settled.items() if key in kept}
            self._walked, self._round_at = self._walked & kept, now
        settled, due = self._settled, []
        for hosted in [it for key, it in partitions.items() if settled.get(key) != it.log.applied]:
            self._walked.discard(hosted.partition_id)
            if self._is_sampled(hosted):
                settled[hosted.partition_id] = hosted.log.applied
            else:
                due.append(hosted)
        return due

    def _is_sampled(self, hosted: HostedReplica) -> bool:
        """Return whether the last sample is stored, and what was applied since can wait."""
        load = self._loads.get(hosted.partition_id)
        if load is not None and _is_as_stored(hosted, load):
            return True
        if load is None or load.sampled is None or not load.is_kept or hosted.rebuilding:
            return False
        (before, index), state = load.sampled, hosted.state
        if index == hosted.log.applied and before is state:
            return True
        if not self._holds_many or state is None or hosted.log.applied - index > FEW_ENTRIES:
            return False
        is_same = before.descriptor is state.descriptor and before.table is state.table
        is_level = load.is_level and load.all_writes - load.sampled_writes <= FEW_ENTRIES
        seconds = FEW_ENTRIES_SECONDS if is_level or not hosted.raft.leads else -math.inf
        return is_same and self._round_at < load.sampled_at + seconds and not state.is_being_filled

    def _may_need_walk(self, hosted: HostedReplica) -> bool:
        if (known := self._loads.get(hosted.partition_id)) and known.needs_no_walks:
            return False
        if not self._is_sampled(hosted):
            return True
        load, applied = self._loads[hosted.partition_id], hosted.log.applied
        if load.walk is not None and load.sampled is not None and load.sampled[1] != applied:
            return load.was_being_filled  # Otherwise the scan waits for the next sample.
        is_quiet = load.round_index == applied and not (load.is_busy or load.was_being_filled)
        return not is_quiet or self._is_walk_due(load, applied)

    async def _rounds(
        self,
        partitions: dict[int, HostedReplica],
        in_order: Callable[[], Iterable[HostedReplica]],
        pauses: Iterator[float],
        measure: Callable[[HostedReplica, Load], Awaitable[None]],
    ) -> None:
        for seconds in pauses:
            await periodic.tick(seconds)
            for hosted in tuple(in_order()):
                raft = hosted.raft
                try:
                    if hosted.state is not None and not hosted.stopped:
                        await measure(hosted, self._present(hosted))
                        self.measured.add(hosted.partition_id)
                except StorageFailed as error:
                    logger.error("partition %d cannot be counted: %s", hosted.partition_id, error)
                    if isinstance(error, StorageDamaged) and hosted.raft is raft:
                        self._report(hosted, error)
            self._forget_all_but(partitions)

    def _report(self, hosted: HostedReplica, damage: StorageDamaged) -> None:
        """Report damage once until a scan succeeds: a neighbour's block outlasts the rebuild."""
        load = self._present(hosted)
        if not load.has_met_damage and not hosted.has_ended:
            load.has_met_damage = True
            self.on_damage(hosted, damage)

    def _forget_all_but(self, partitions: dict[int, HostedReplica]) -> None:
        gone = self._loads.keys() - partitions.keys()
        self.measured -= gone
        for partition_id in gone:
            del self._loads[partition_id]
        # The first rounds may come before the pod has taken up its replicas.
        if gone or (partitions and not self._has_swept):
            self._has_swept = True
            try:
                self._kept.keep_only(partitions)
            except StorageFailed as error:
                logger.warning("the sizes of partitions that have left stay: %s", error)

    def _take_up(self, hosted: HostedReplica, load: Load) -> None:
        """Learn the size of a partition that was here at the start, with hardly any reading."""
        assert hosted.state is not None
        counted, *local = _ranges_of(hosted.state)
        load.counted = counted
        if (kept := self._kept.of(hosted)) is not None:
            load.walk = Walk(kept.found, kept.estimate, self._clock.monotonic())
            load.walked_index, load.size_bytes = kept.walked_index, kept.size_bytes
            load.byte_median, load.figures, load.local = kept.byte_median, kept.figures, kept.local
            load.local_walks, load.exact_at = dict(kept.local_walks), kept.exact_at
            if counted.may_be_cut_at_keys and kept.may_need_byte_cut:
                load.lacks_byte_cut, load.exact_at = True, None
            load.is_spared = not self._quiet.admits(kept.size_bytes)
            return
        sample = counted.sample(self._store, SHORT_SAMPLE_ENTRIES)
        if not sample.tells_size:  # It begins with large collections.
            affordable = self._quiet.bytes_left * SHORT_SAMPLE_ENTRIES // sample.stored_bytes
            if affordable > SHORT_SAMPLE_ENTRIES:
                sample = counted.sample(self._store, min(affordable, SAMPLE_ENTRIES))
                self._quiet.has_read(sample.stored_bytes)
        others = [each.sample(self._store, SHORT_SAMPLE_ENTRIES) for each in local]
        load.size_bytes, load.figures = sample.stored_bytes, carried_on(None, sample)
        load.local_samples = _by_name(local, others)
        load.update_local()
        if not sample.is_whole:
            load.is_spared = not (sample.tells_size and self._quiet.admits(sample.stored_bytes))

    async def _sample_and_keep(self, hosted: HostedReplica, load: Load) -> None:
        assert hosted.state is not None
        if hosted.rebuilding:  # A scan that is under way may miss items.
            load.was_being_filled, load.sample_at = True, 0.0
        if load.sample is None or not (hosted.state.is_being_filled or hosted.received):
            await self._sample(hosted, load)
        if not load.is_kept and self._clock.monotonic() >= load.keep_at:
            self._keep(hosted, load)

    def _keep(self, hosted: HostedReplica, load: Load) -> None:
        """Store the sizes, unless the partition is still filling or a short sample covers it."""
        walk, figures, sizes = load.walk, load.figures, None
        load.is_kept, load.keep_at = True, self._clock.monotonic() + KEEP_SECONDS
        if hosted.state is None or load.counted != _ranges_of(hosted.state)[0]:
            return  # The next sample is of its new range.
        is_partial = load.was_being_filled or _is_being_filled(hosted)
        if walk and figures and figures.entries > SHORT_SAMPLE_ENTRIES and not is_partial:
            walked = load.walked_index, walk.found, walk.estimate
            sizes = Sizes(
                *walked, load.size_bytes, load.byte_median, figures, load.local, load.local_walks
            )
            sizes = sizes._replace(may_need_byte_cut=load.lacks_byte_cut or bool(load.byte_cut))
            if load.walked_index == hosted.log.applied:
                sizes = sizes._replace(exact_at=hosted.log.newest_timestamp)
        self._kept.keep(hosted, sizes)

    async def _sample(self, hosted: HostedReplica, load: Load) -> None:
        """Update the estimates, if anything was applied since the last sample."""
        if load.counted is None:
            await running_scheduler().give_way(WorkClass.HOUSEKEEPING, SHORT_SAMPLE_ENTRIES)
        if (state := hosted.state) is None:
            return
        if load.counted is None and hosted.range_since is None and not hosted.rebuilding:
            self._take_up(hosted, load)
        is_spared = load.is_spared and self.is_spared(hosted)
        if is_spared or _is_as_stored(hosted, load) or load.sampled == (state, hosted.log.applied):
            return
        if self._can_sample_wait(load) and load.has_sampled_ranges_of(state):
            return
        is_routine = load.sampled is not None and load.sampled[0].descriptor == state.descriptor
        if self._is_over_budget(hosted, load):
            return
        applied, ranges = hosted.log.applied, _ranges_of(state)
        counted, *local = ranges
        try:
            sample, *others = [await each.sample_in_turns(self._store) for each in ranges]
        finally:
            load.sampled = state, applied  # What cannot be read is tried after the next change.
        load.budget.charge([sample, *others])
        if counted != load.counted:  # Split, or merged.
            load.counted, load.walk, load.byte_median, load.is_spared = counted, None, None, False
            load.local_walks, load.byte_cut = {}, None
        if load.walk is None and not _is_being_filled(hosted):
            load.size_bytes = sample.stored_bytes if sample.tells_size else load.size_bytes
        entries = load.figures.entries if load.figures and is_routine else 0
        load.sample, load.figures = sample, carried_on(load.walk, sample)
        load.local_samples, load.is_kept = _by_name(local, others), False
        if load.is_all_sampled and not (load.was_being_filled or _is_being_filled(hosted)):
            count = Count(sample.seen, sample.stored_bytes, sample.byte_median, sample.byte_cut)
            load.take_count(count, sample, applied, self._clock.monotonic())
            load.local_walks, load.unwalked_writes, load.is_spared = {}, 0, False
        load.update_local()
        load.is_level = entries > 0 and entries == load.figures.entries
        load.sampled_at, load.sampled_writes = maintenance.now(self._clock), load.all_writes
        load.sampled_log_bytes = hosted.applying.sizes.total
        if not sample.is_whole and not _is_being_filled(hosted):
            rest = min(load.figures.entries * RESAMPLE_SECONDS_PER_ENTRY, RESAMPLE_SECONDS_MAX)
            load.sample_at = self._clock.monotonic() + max(rest, RESAMPLE_SECONDS_MIN)
        if is_routine:
            await periodic.tick(SAMPLE_REST_SECONDS)

    async def _walk(self, hosted: HostedReplica, load: Load) -> None:
        """Scan a partition's items to find their number, their bytes and their median hash.

        This is skipped if nothing has changed, and done seldom if it takes long.
        """
        load.is_busy = load.round_index not in (None, hosted.log.applied)
        load.round_index = hosted.log.applied
        if hosted.received is not None:  # It would read each file that has just arrived.
            return
        is_resting = load.was_being_filled and self._clock.monotonic() < load.walk_at
        if is_resting and hosted.state is not None and hosted.state.is_being_filled:
            return  # A sample would show little, and be outdated at once.
        if self._is_walk_due(load, hosted.log.applied):
            load.sample_at = 0.0  # Later estimates are scaled by this one, so it must be fresh.
        await self._sample(hosted, load)
        counted, sample, began = load.counted, load.sample, self._clock.monotonic()
        if counted is None or sample is None or hosted.state is None:
            return
        assert load.sampled is not None
        # Writes since the sample skew the estimates until the next scan.
        _, applied = load.sampled
        is_being_filled = load.sampled[0].is_being_filled or hosted.rebuilding
        if load.was_being_filled and not is_being_filled:
            load.walk, load.walk_at, load.figures = None, 0.0, carried_on(None, sample)
        load.was_being_filled = is_being_filled
        if not self._is_walk_due(load, applied):
            return
        size_bytes = max(load.size_bytes, sample.stored_bytes)
        can_wait = load.is_spared and can_walk_wait(load.walk, sample)
        if can_wait and not self._quiet.admits_first_walk(size_bytes):
            return
        load.is_spared = False
        load.walk_at = began + UNREADABLE_SECONDS  # This stays if the scan fails.
        writes, state, local_samples = load.unwalked_writes, load.sampled[0], load.local_samples
        count = await self._walker.recent(counted.job(size_bytes))
        local_walks = await self._walk_local(state, local_samples, size_bytes)
        ended = self._clock.monotonic()
        rests = FILLING_WALK_RESTS if load.was_being_filled else WALK_RESTS
        least = FILLING_REST_SECONDS_MIN if load.was_being_filled else 0.0
        load.walk_at = ended + max(least, rests * (ended - began))
        if counted != load.counted:
            return
        load.take_count(count, sample, applied, ended)
        load.end_walk(local_walks, writes)

    async def _walk_local(
        self, state: PartitionState, samples: dict[str, Sample], size_bytes: int
    ) -> dict[str, Walk]:
        """Count all local indexes in one scan, unless their samples are exact."""
        if all(each.is_whole for each in samples.values()):
            return {}
        shared = _ranges_of(state)[1].key_range
        found = await self._walker.recent(RangeJob(LocalCounting, [shared], size_bytes))
        return _local_walks(state, samples, found)

    def _is_over_budget(self, hosted: HostedReplica, load: Load) -> bool:
        """Return whether a new sample must wait. One after a split or a fill never does."""
        state = hosted.state
        if state is None or load.was_being_filled or not load.has_sampled_ranges_of(state):
            return False
        if (
            not hosted.raft.leads
            and maintenance.now(self._clock) < load.sampled_at + FOLLOWER_SECONDS
        ):
            return True
        return not load.budget.allows(self._clock.monotonic(), load.all_writes)

    def _can_sample_wait(self, load: Load) -> bool:
        if not load.sample_at:
            return False
        is_resting = self._clock.monotonic() < load.sample_at
        return is_resting or load.is_estimate_recent(maintenance.now(self._clock))

    def _is_walk_due(self, load: Load, applied: int) -> bool:
        return load.is_walk_due(applied, self._clock.monotonic())


def _is_as_stored(hosted: HostedReplica, load: Load) -> bool:
    """Return whether the stored sizes are still exact.

    A new leader's empty entry has no timestamp.
    """
    if hosted.range_since is not None or hosted.rebuilding or load.was_being_filled:
        return False
    return load.sample is None and load.exact_at == hosted.log.newest_timestamp


def _is_being_filled(hosted: HostedReplica) -> bool:
    return hosted.rebuilding or (hosted.state is not None and hosted.state.is_being_filled)


def _ranges_of(state: PartitionState) -> list[CountedRange]:
    """Return the range of the partition's items, and then those of its local indexes."""
    counted = CountedRange(*state.owned_ranges()[0], may_be_cut_at_keys=state.may_be_cut_at_keys)
    local = () if state.is_of_index else state.table.local_indexes
    shared = replace(counted, family="indexes", shares=len(local) + 1)
    return [counted, *[replace(shared, local=index) for index in local]]


def _local_walks(
    state: PartitionState, samples: dict[str, Sample], found: dict[int, RangeSize]
) -> dict[str, Walk]:
    return {
        each.name: Walk(found.get(each.identifier, RangeSize()), samples[each.name].estimate, 0)
        for each in state.table.local_indexes
        if each.name in samples
    }


def _by_name(local: list[CountedRange], samples: list[Sample]) -> dict[str, Sample]:
    return {
        each.local.name: sample
        for each, sample in zip(local, samples, strict=True)
        if each.local is not None
    }
