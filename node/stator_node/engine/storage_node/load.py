"""What a pod knows of one partition's traffic and size. `partition_load.py` measures it."""

from __future__ import annotations

import itertools
from collections import Counter, deque
from dataclasses import dataclass, field
from typing import Any, Final

from stator_core.capacity import write_units
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.formats.item_format import size_of
from stator_core.model.keys.bounds import Bound, bound_text
from stator_core.model.keys.key_cuts import TrafficCuts
from stator_core.model.keys.key_format import hash_of
from stator_node.engine.tables.range_count import (
    Count,
    CountedRange,
    RangeSize,
    Sample,
    Walk,
    can_samples_follow,
    carried_on,
    halving_hash,
    is_walk_due,
)
from stator_node.engine.tables.recount_budget import RecountBudget
from stator_node.interfaces import Operation

SAMPLES_MAX: Final = 400
LARGE_WRITE_BYTES: Final = 2_048  # as stored. A smaller write counts as one unit, unread.
# Reading an encrypted entry costs up to a tenth of a write. So where estimates suffice, it takes so
# many writes for each entry that a sample reads to bring the next one forward.
WRITES_PER_ENTRY_READ: Final = 4
ESTIMATE_SECONDS: Final = 55.0  # The manual promises figures that are at most a minute old.


@dataclass(slots=True)
class Load:
    """One partition's load."""

    window_start: float = 0.0
    operations: int = 0
    rate: float = 0.0  # operations per second in the last whole window
    writes: int = 0  # of items, while this replica leads
    write_rate: float = 0.0  # the part of `rate` that were writes
    hashes: deque[int] = field(default_factory=lambda: deque(maxlen=SAMPLES_MAX))
    # The capacity units of large reads and writes beyond their first, which `operations` counts.
    extra_reads: float = 0.0
    extra_writes: float = 0.0
    extra_rates: tuple[float, float] = (0.0, 0.0)  # the two, per second of the last whole window
    extras: deque[tuple[int, float]] = field(default_factory=lambda: deque(maxlen=SAMPLES_MAX))
    traffic_median: int | None = None  # None until it is computed in this window
    hot_share: float = 0.0
    hot_hash: int = 0  # the hash that has that share
    traffic_cuts: TrafficCuts | None = None  # only of a global index
    unwalked_writes: int = 0  # of items since the last scan began, while this replica led
    size_bytes: int = 0
    byte_median: int | None = None
    byte_cut: Bound | None = None
    lacks_byte_cut: bool = False  # The stored sizes hold no keys, so only a scan finds it again.
    figures: RangeSize | None = None  # None until the first sample
    local: dict[str, list[int]] = field(default_factory=dict)  # the figures of each local index
    local_samples: dict[str, Sample] = field(default_factory=dict)
    local_walks: dict[str, Walk] = field(default_factory=dict)
    counted: CountedRange | None = None  # the range that `sample` and `walk` describe
    sample: Sample | None = None
    sampled: tuple[PartitionState, int] | None = None  # the state and log index at the last sample
    sample_at: float = 0.0  # the earliest next sample (monotonic), unless the ranges change
    budget: RecountBudget = field(default_factory=RecountBudget)
    all_writes: int = 0  # of items, while this replica led
    sampled_at: float = 0.0  # by `maintenance.now`
    sampled_writes: int = 0  # `all_writes` at that time
    sampled_log_bytes: int = 0  # of all entries that were applied by then
    is_level: bool = False  # The last two samples found the same number of items, and not none.
    walk: Walk | None = None
    walked_index: int = 0
    exact_at: int | None = None  # of the sizes that were stored before the start
    walk_at: float = 0.0  # the earliest next scan (monotonic)
    round_index: int | None = None  # the applied index at the last round of scans
    is_busy: bool = False  # entries were applied between the last two rounds
    was_being_filled: bool = False  # by a restore, an import or a snapshot, at the last scan
    is_spared: bool = False  # It is large, and has not been scanned since the pod's start.
    has_met_damage: bool = False
    is_kept: bool = True  # the stored record is up to date
    keep_at: float = 0.0  # the earliest next write of the record (monotonic)

    def count_writes(self, stored: list[Operation]) -> None:
        count = 0
        for family, key, value in stored:
            if family == "items":
                count += 1
                if value is not None and len(value) > LARGE_WRITE_BYTES:
                    extra = write_units(0, size_of(value)) - 1
                    self.extra_writes += extra
                    self.extras.append((hash_of(key), extra))
        self.writes += count
        self.unwalked_writes += count
        self.all_writes += count

    def update_local(self) -> None:
        """Compute the figures of the local indexes from their samples and scans."""
        self.local = {
            name: list(carried_on(self.local_walks.get(name), sample))
            for name, sample in self.local_samples.items()
        }

    @property
    def is_walked(self) -> bool:
        """Whether the last scan has seen all that the last sample has."""
        return self.sampled is not None and self.sampled[1] == self.walked_index

    def is_exact_since(self, moment: float) -> bool:
        """Return whether a sample since then has covered all items, and has had its scan."""
        is_whole = self.sample is not None and self.sample.is_whole
        return self.is_walked and is_whole and self.is_kept and self.sampled_at > moment

    def has_sampled_ranges_of(self, state: PartitionState) -> bool:
        """Return whether the last sample was of this range and table. Cursors move all the time."""
        if self.sampled is None:
            return False
        before = self.sampled[0]
        return (before.descriptor, before.table) == (state.descriptor, state.table)

    @property
    def do_estimates_suffice(self) -> bool:
        """Whether samples have proved right, and an exact count would be outdated at once."""
        if self.was_being_filled or not self.is_busy:
            return False
        return can_samples_follow(self.walk, self.sample)

    def is_estimate_recent(self, now: float) -> bool:
        """Return whether neither time (`maintenance.now`) nor writes call for another sample."""
        if self.sample is None or self.figures is None or not self.do_estimates_suffice:
            return False
        # A partition that may have doubled must not wait, because it may need a split.
        enough = min(WRITES_PER_ENTRY_READ * self.sample.seen.entries, self.figures.entries)
        writes = self.all_writes - self.sampled_writes
        return writes < enough and now < self.sampled_at + ESTIMATE_SECONDS

    def is_walk_due(self, applied: int, now: float) -> bool:
        """Return whether to scan the partition, which has applied this index."""
        walk, writes = self.walk, self.unwalked_writes
        if self.sample is None or now < self.walk_at:
            return False
        if self.lacks_byte_cut or self.lacks_local_walk():
            return True
        changes = applied - self.walked_index
        return is_walk_due(walk, self.sample, changes, now, is_busy=self.is_busy, writes=writes)

    def lacks_local_walk(self) -> bool:
        samples = self.local_samples.items()
        return any(not each.is_whole and name not in self.local_walks for name, each in samples)

    def begin_window(self, now: float) -> None:
        """Turn the counts of the window that ends now into rates."""
        passed = now - self.window_start
        self.rate = self.operations / passed
        # Restores and expiry store items too, and are no operations of clients.
        self.write_rate = min(self.writes, self.operations) / passed
        extra_per_write = self.extra_writes / max(self.writes, 1)
        self.extra_rates = self.extra_reads / passed, extra_per_write * self.write_rate
        self.operations = self.writes = 0
        self.extra_reads = self.extra_writes = 0.0
        self.window_start, self.traffic_median = now, None
        if self.traffic_cuts is not None:
            self.traffic_cuts.end_window()

    def median_and_hot_share(self) -> tuple[int | None, float]:
        """Return the hash that halves the sampled units best, and the busiest hash's share of them.

        They are computed once in a window, as the rates are by which the planner splits.
        """
        if self.traffic_median is None and len(self.hashes) >= SAMPLES_MAX // 4:
            self.traffic_median, self.hot_hash, self.hot_share = _median_and_hottest(self)
        return self.traffic_median, self.hot_share

    def lopsidedness(self) -> dict[str, Any]:
        """Return the members of a report that only a partition with one dominant hash has."""
        members: dict[str, Any] = {}
        if self.byte_cut is not None:
            members["byte_cut"] = bound_text(self.byte_cut)
        if self.walk is not None and self.byte_median is None and self.size_bytes:
            members["has_one_hash"] = True
        if self.hot_share > 0.5 and self.rate:
            members["hot_hash"] = f"{self.hot_hash:017x}"
            if self.traffic_cuts is not None and self.traffic_cuts.cut is not None:
                members["traffic_cut"] = bound_text(self.traffic_cuts.cut)
        return members

    @property
    def is_all_sampled(self) -> bool:
        """Whether the last sample has read every item and every entry of the local indexes."""
        samples = self.sample, *self.local_samples.values()
        return all(each is not None and each.is_whole for each in samples)

    @property
    def needs_no_walks(self) -> bool:
        """Whether the partition is so small that each sample counts as its scan."""
        return self.is_walked and self.is_all_sampled and not self.was_being_filled

    def take_count(self, count: Count, sample: Sample, applied: int, now: float) -> None:
        """Note a count of all items. It began after `sample`, which was taken at `applied`."""
        self.walk, self.walked_index = Walk(count.found, sample.estimate, now), applied
        self.size_bytes, self.byte_median = count.stored_bytes, count.byte_median
        self.byte_cut, self.lacks_byte_cut = count.byte_cut, False
        self.figures = carried_on(self.walk, self.sample or sample)
        self.has_met_damage = self.is_kept = False

    def end_walk(self, local_walks: dict[str, Walk], writes: int) -> None:
        """Note the local indexes' counts of a scan that has seen so many of the unwalked writes."""
        self.local_walks, self.unwalked_writes = local_walks, max(self.unwalked_writes - writes, 0)
        self.update_local()
        self.keep_at = 0.0


def _median_and_hottest(load: Load) -> tuple[int, int, float]:
    weights: dict[int, float] = dict(Counter(load.hashes))
    if load.rate and any(load.extra_rates):
        # The two samples cover different times, so each is scaled to its rate.
        sampled = sum([units for _, units in load.extras]) or 1.0
        of_reads, of_writes = load.extra_rates
        scale = len(load.hashes) * (of_reads + of_writes) / load.rate / sampled
        for place, units in load.extras:
            weights[place] = weights.get(place, 0.0) + units * scale
    places = sorted(weights)
    sums = list(itertools.accumulate(map(weights.__getitem__, places)))
    borders = list(zip(sums, places, places[1:], strict=False))
    hottest = max(weights, key=weights.__getitem__)
    return halving_hash(borders, sums[-1]) or places[0], hottest, weights[hottest] / sums[-1]
