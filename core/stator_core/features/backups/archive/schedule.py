"""When the archive is written, and so how many requests a day it makes: docs/backups/cost.md."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, NamedTuple

BUNDLE_SECONDS: Final = 2.0
COMPACTION_SECONDS: Final = 900.0
OBJECT_BYTES: Final = 4 << 20
PART_BYTES: Final = 256 << 10  # A partition with more new changes writes a segment instead.

DAY_SECONDS: Final = 86_400
REQUESTS_AT_REST: Final = 2_000
BUNDLES_OF_ONE_WRITE: Final = 3  # its own, and two for the idle partitions
CHANGE_BYTES_PER_UNIT: Final = 2 << 10  # both images
REQUESTS_PER_COMPACTION: Final = 8
# Per day and partition of a table that changes: the hourly removal, a slice and its segment.
UPKEEP_REQUESTS: Final = 50


class ArchivedLoad(NamedTuple):
    """The size and write rate of a table with point-in-time recovery."""

    partitions: int
    write_units_per_second: float


def requests_per_day(tables: Collection[ArchivedLoad], nodes: int) -> int:
    """Estimate an upper bound, for writes that are spread evenly over time and partitions."""
    rounds, compactions = DAY_SECONDS / BUNDLE_SECONDS, DAY_SECONDS / COMPACTION_SECONDS
    busy = [each for each in tables if each.write_units_per_second]
    all_writes = sum(each.write_units_per_second for each in busy) * DAY_SECONDS
    leaders = min(nodes, sum(each.partitions for each in busy))
    requests = REQUESTS_AT_REST + min(leaders * rounds, BUNDLES_OF_ONE_WRITE * all_writes)
    requests += min(compactions, all_writes) * REQUESTS_PER_COMPACTION
    for partitions, units in busy:
        changed = units * DAY_SECONDS * CHANGE_BYTES_PER_UNIT
        is_hot = changed / rounds / partitions > PART_BYTES
        segments = partitions * rounds if is_hot else partitions * compactions
        requests += min(segments, units * DAY_SECONDS) + partitions * UPKEEP_REQUESTS
        requests += 2 * changed / OBJECT_BYTES  # full segments, and as much in bases
    return round(requests)
