"""Bounds the count and the bytes of kept tables, for each team by itself.

A table gives way only to tables of its team and size class that were created after its deletion.
So small tables never evict a large one, and tables that lived at the same time never evict each
other, since the pool had room for all of them. Two plain limits on the count stand behind that.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from stator_core.model.evidence.purges import PurgeEvidence, over_bound
from stator_core.model.tables.table import Table

LATER_TABLES_MAX: Final = 50
LATER_SHARE_MAX: Final = 0.1  # of the capacity
TEAM_TABLES_MAX: Final = 200
POOL_TABLES_MAX: Final = 1_000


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

    @property
    def size_class(self) -> int:
        """The class of the table's size.

        Class 0 ends at 16 KiB, and each further class at 16 times the one before.
        """
        return (((self.size_bytes or 0) >> 14).bit_length() + 3) // 4


Purges = dict[Kept, PurgeEvidence]


def oldest_first(kept: Iterable[Kept]) -> list[Kept]:
    return sorted(kept, key=lambda each: (each.deleted, each.table.identifier))


def beyond_bounds(kept: Iterable[Kept], prefixes: Sequence[str], capacity_bytes: int) -> Purges:
    """Return the purges that bring the kept tables within their bounds.

    `prefixes` are those of the teams, and all other tables count as one more team. A table of
    unknown size is exempt.
    """
    teams: defaultdict[str, list[Kept]] = defaultdict(list)
    for each in oldest_first(kept):
        if each.size_bytes is not None:
            teams[next(filter(each.table.name.startswith, prefixes), "")].append(each)
    purges: Purges = {}
    for own in teams.values():
        purges.update(_outdated(own, int(LATER_SHARE_MAX * capacity_bytes)))
        own[:] = sorted((it for it in own if it not in purges), key=lambda it: it.size_class)
        purges.update(_take_surplus([own], "tables of its team", TEAM_TABLES_MAX))
    purges.update(_take_surplus(list(teams.values()), "tables", POOL_TABLES_MAX))
    return purges


def _outdated(own: list[Kept], bytes_max: int) -> Iterator[tuple[Kept, PurgeEvidence]]:
    staying: defaultdict[int, list[Kept]] = defaultdict(list)
    for each in reversed(own):
        peers, deleted = staying[each.size_class], each.deleted
        later = [it.size_bytes or 0 for it in peers if it.table.created >= deleted]
        most = max(bytes_max, each.size_bytes or 0)
        if evidence := (
            over_bound(each.table, "tables of its team and size", len(later), LATER_TABLES_MAX)
            or over_bound(each.table, "bytes in tables of its team and size", sum(later), most)
        ):
            yield each, evidence
        else:
            peers.append(each)


def _take_surplus(
    teams: list[list[Kept]], unit: str, bound: int
) -> Iterator[tuple[Kept, PurgeEvidence]]:
    """Take the first table out of the longest list, until all together are within the bound."""
    while (most := max(teams, key=len, default=None)) and (
        evidence := over_bound(most[0].table, unit, sum(map(len, teams)), bound)
    ):
        yield most.pop(0), evidence
