"""When the archive is written, and so what it costs in requests and bytes: docs/backups/cost.md.

Slices are small, because a restore copies a slice once for each piece of its changes. zstd's levels
above 5 cost about as much in CPU time as they save in the store.

The rule for bases bounds the slowest restore, which `benchmarks/features/slowest_restore.py`
measures. After a single burst of writes, restores stay that slow until the next base.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, NamedTuple

INTERVAL_SECONDS: Final = 2  # between bundles, unless a pool is known to have another
INTERVAL_SECONDS_MAX: Final = 5  # New pools have this one.
COVER_SECONDS: Final = 2.0  # While any table changes, idle partitions are asked this often.
# A restore ends at the oldest cover, so a bundle must replace each within the longest interval.
COVER_WAIT_SECONDS: Final = INTERVAL_SECONDS_MAX - COVER_SECONDS
COMPACTION_SECONDS: Final = 900.0
OBJECT_BYTES: Final = 4 << 20  # of a slice
BUNDLE_BYTES: Final = 16 << 20
SEGMENT_BYTES: Final = 16 << 20
# A partition with more changes in one interval writes a segment each time, and needs no bundle.
PART_BYTES: Final = SEGMENT_BYTES // 3
BASE_WEIGHT_MIN = 64 << 20
# A restore reads a base in the time that it takes for changes of this share of the base's size.
BASE_COST: Final = 0.2
BASE_BYTES_PER_SECOND: Final = 10e6  # assumed for writing a base, which goes slice by slice

DAY_SECONDS: Final = 86_400
REQUESTS_AT_REST: Final = 2_000
PROBES_PER_NODE: Final = 2_880
BUNDLES_OF_ONE_WRITE: Final = 3  # its own, and two for the idle partitions
EARLY_BUNDLE_SECONDS: Final = 2 * COVER_SECONDS  # between bundles that idle partitions need
STEADY_WRITE_UNITS: Final = 2  # a second: a partition with so many is in nearly every bundle
REQUESTS_PER_COMPACTION: Final = 8
# Per day and partition of a table that changes: the hourly removal, a slice and its segment.
UPKEEP_REQUESTS: Final = 50
STORED_PER_BILLED_BYTE: Final = 1.5  # Slices and changes hold items as DynamoDB's JSON.


def days_between_bases(base_bytes: float, daily_bytes: float, window_days: int) -> float:
    """Return the age at which a base is replaced, if its table has `daily_bytes` of changes a day.

    Bases take most of the store, and only make restores faster. So a restore may take twice as long
    as from a recent base: one that lacks a day's changes, but no more than it weighs itself.

    A deleted item stays until the window begins after the next base. That must be within twice the
    window, of which some is left for writing both bases and for the removal.
    """
    writing_days = base_bytes / BASE_BYTES_PER_SECOND / DAY_SECONDS
    for_deletions = max(window_days - max(2 * writing_days + 0.1, 1), 0.9)
    if not daily_bytes:
        return for_deletions
    recent_bytes = min(daily_bytes, max(base_bytes, BASE_WEIGHT_MIN))
    return min((BASE_COST * base_bytes + 2 * recent_bytes) / daily_bytes, for_deletions)


class ArchivedLoad(NamedTuple):
    """A table with point-in-time recovery. `table_bytes` are counted as DynamoDB bills them."""

    partitions: int
    write_units_per_second: float
    change_bytes_per_unit: float = 2 * 1024 * STORED_PER_BILLED_BYTE  # both images
    table_bytes: float = 0
    days: int = 35

    @property
    def daily_bytes(self) -> float:
        return self.write_units_per_second * self.change_bytes_per_unit * DAY_SECONDS

    @property
    def base_days(self) -> float:
        return days_between_bases(self.table_bytes, self.daily_bytes, self.days)


class Kept(NamedTuple):
    """The bytes that the store keeps, before compression. `bases` counts them as DynamoDB bills."""

    bases: float
    changes: float


def kept_bytes(table: ArchivedLoad) -> Kept:
    """Estimate what the store holds on average, once the window is full. Backups come on top."""
    if not table.daily_bytes:
        return Kept(table.table_bytes, 0)
    bases, days = table.days / table.base_days + 1, table.days + table.base_days / 2
    return Kept(bases * table.table_bytes, days * table.daily_bytes)


def requests_per_day(
    tables: Collection[ArchivedLoad], nodes: int, interval_seconds: float = INTERVAL_SECONDS
) -> int:
    """Estimate an upper bound, for writes that are spread evenly over time and partitions.

    The nodes' probes are not among them, because reads have a price of their own.
    """
    rounds, compactions = DAY_SECONDS / interval_seconds, DAY_SECONDS / COMPACTION_SECONDS
    busy = [each for each in tables if each.write_units_per_second]
    all_writes = sum(each.write_units_per_second for each in busy) * DAY_SECONDS
    requests = REQUESTS_AT_REST + min(compactions, all_writes) * REQUESTS_PER_COMPACTION
    bundled_bytes = 0.0  # in one round
    for table in busy:
        part_bytes = table.daily_bytes / rounds / table.partitions
        if part_bytes <= PART_BYTES:
            bundled_bytes += part_bytes * table.partitions
            full_segments = rounds / (SEGMENT_BYTES // part_bytes - 1)
        else:
            full_segments = rounds * (1 + part_bytes // SEGMENT_BYTES)
        requests += table.partitions * (full_segments + UPKEEP_REQUESTS)
        requests += min(table.partitions * compactions, table.write_units_per_second * DAY_SECONDS)
        requests += table.table_bytes * STORED_PER_BILLED_BYTE / OBJECT_BYTES / table.base_days
    if partitions := sum(each.partitions for each in busy):
        leaders = min(nodes, partitions)
        bundles = min(leaders * (1 + bundled_bytes / leaders // BUNDLE_BYTES), partitions)
        bundles += _early_bundles(busy, leaders, interval_seconds)
        requests += min(bundles * rounds, BUNDLES_OF_ONE_WRITE * all_writes)
    return round(requests)


def _early_bundles(busy: list[ArchivedLoad], leaders: int, interval_seconds: float) -> float:
    """Return the bundles that idle partitions add to an interval. Their covers add up to one."""
    of_a_node = max(0, interval_seconds / EARLY_BUNDLE_SECONDS - 1)
    sometimes_idle = sum(
        each.partitions
        for each in busy
        if each.write_units_per_second < STEADY_WRITE_UNITS * each.partitions
    )
    return min(leaders * of_a_node, 1 + sometimes_idle * of_a_node)


def probes_per_day(nodes: int) -> int:
    """Return the reads by which a cluster's nodes test the store. One process makes none."""
    return nodes * PROBES_PER_NODE if nodes > 1 else 0
