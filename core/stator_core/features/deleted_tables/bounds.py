"""Limits the number of kept tables, since each costs memory even if it is empty.

Their bytes need no limit of their own: `planner.py` purges tables when a disk is short.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from stator_core.model.evidence.purges import PurgeEvidence, over_bound
from stator_core.model.tables.owner import POOL
from stator_core.model.tables.table import Table

TABLES_MAX: Final = 1_000
SETTLE_SECONDS: Final = 10.0  # after a deletion, until replicas have counted its last writes


@dataclass(frozen=True, slots=True, eq=False)
class Kept:
    """A kept table. `size_bytes` is of one copy with its indexes, or None while it is unknown."""

    table: Table
    size_bytes: int | None
    bytes_by_node: Mapping[str, int]

    @property
    def deleted(self) -> float:
        assert self.table.deletion is not None
        return self.table.deletion.time


Purges = dict[Kept, PurgeEvidence]


def oldest_first(kept: Iterable[Kept]) -> list[Kept]:
    return sorted(kept, key=lambda each: (each.deleted, each.table.identifier))


def beyond_limit(kept: Iterable[Kept], now: float) -> Purges:
    """Return the purges that leave `TABLES_MAX` tables, apart from those that are not counted yet.

    Empty tables go first, and then the oldest of the team that keeps most. The pool's own tables
    count as one more team.
    """
    counted = [
        each
        for each in oldest_first(kept)
        if each.size_bytes is not None and each.deleted + SETTLE_SECONDS <= now
    ]
    empty = [each for each in counted if each.size_bytes == 0]
    by_team: defaultdict[str, list[Kept]] = defaultdict(list)
    for each in counted:
        if each.size_bytes:
            by_team[each.table.owner or POOL].append(each)
    purges: Purges = {}
    while queue := empty or max(by_team.values(), key=len, default=[]):
        evidence = over_bound(queue[0].table, len(counted) - len(purges), TABLES_MAX)
        if evidence is None:
            break
        purges[queue.pop(0)] = evidence
    return purges
