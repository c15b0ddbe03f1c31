"""Decides which kept tables are purged before their period ends, and on what evidence.

First go those beyond the limit (`bounds.py`), then those whose room a disk or a replica needs.
Invariant: no table goes for room that the other purges, made or planned, will give anyway.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Final

from stator_core.engine.placement.types import Unplaced
from stator_core.features.deleted_tables.bounds import Kept, Purges, beyond_limit, oldest_first
from stator_core.features.deleted_tables.disks import Disk
from stator_core.model.evidence.purges import PurgeEvidence, disk_short, pool_shrinks

MUCH_SMALLER: Final = 16
NEGLIGIBLE_BYTES: Final = 64 << 10
NEGLIGIBLE_SHARE: Final = 0.01  # of what a disk still takes before it refuses writes


@dataclass(frozen=True, slots=True)
class Observed:
    """What the planner knows of the kept tables and the disks.

    `disks` are those that report now. `coming_bytes` is what earlier purges will free, by node.
    """

    kept: Sequence[Kept]
    now: float
    disks: Sequence[Disk] = ()
    coming_bytes: Mapping[str, int] = field(default_factory=dict)
    unplaced: Sequence[Unplaced] = ()


def early_purges(observed: Observed) -> Purges:
    plan = _Plan(observed)
    for kept, evidence in beyond_limit(observed.kept, observed.now).items():
        plan.purge(kept, evidence)
    for disk in observed.disks:
        if disk.is_nearly_full or not disk.is_draining:  # A drain makes room by itself.
            plan.relieve(disk)
    for replica in observed.unplaced:
        plan.place(replica)
    return plan.purges


class _Plan:
    def __init__(self, observed: Observed) -> None:
        self.purges: Purges = {}
        self._kept = oldest_first(observed.kept)
        self._by_identifier = {
            index.identifier: each for each in self._kept for index in each.table.global_indexes
        }
        self._by_identifier |= {each.table.identifier: each for each in self._kept}
        self._nodes = {each.node for each in observed.disks}
        self._leaving = ", ".join(each.node for each in observed.disks if each.is_draining)
        self._free = Counter({each.node: each.free_bytes for each in observed.disks})
        self._free.update(observed.coming_bytes)

    def purge(self, kept: Kept, evidence: PurgeEvidence | None) -> None:
        if evidence is not None:
            self.purges[kept] = evidence
            self._free.update(kept.bytes_by_node)

    def relieve(self, disk: Disk) -> None:
        """Purge tables until a disk has the room that it wants.

        If all kept tables are not enough, purging them still puts off the refusal of writes.
        """
        chosen = self._enough_for(disk.node, disk.wanted_bytes)
        for each in self._worthwhile(disk) if chosen is None else chosen:
            self.purge(each, disk_short(each.table, disk.node, disk.free_bytes, disk.wanted_bytes))

    def place(self, replica: Unplaced) -> None:
        """Make room on the node that lacks least. Purge nothing if no purge would place it."""
        own = self._by_identifier.get(replica.table_identifier)
        is_drain = replica.purpose == "drain"
        if own in self.purges or not (self._leaving if is_drain else own is None):
            return  # The drain has ended, or only a kept table lacks a copy.
        nodes = [each for each in replica.free_bytes_by_node if each[0] in self._nodes]
        nodes.sort(key=lambda each: each[1] - self._free[each[0]])
        choices = [
            (*each, found) for each in nodes if (found := self._enough_for(*each)) is not None
        ]
        if own is not None and nodes and (not choices or own in choices[0][2]):
            choices = [(*nodes[0], [own])]
        for node, wanted, chosen in choices[:1]:
            free = self._free[node]
            for each in chosen:
                if is_drain:
                    self.purge(each, pool_shrinks(each.table, self._leaving, wanted, free))
                else:
                    self.purge(each, disk_short(each.table, node, free, wanted))

    def _sizes_on(self, node: str) -> dict[Kept, int]:
        staying = (each for each in self._kept if each not in self.purges)
        return {each: size for each in staying if (size := each.bytes_by_node.get(node))}

    def _enough_for(self, node: str, wanted_bytes: int) -> list[Kept] | None:
        """Return the oldest tables that free so much, or None if all together do not.

        A table is passed over if much smaller ones can do it.
        """
        if (lacking := wanted_bytes - self._free[node]) <= 0:
            return []
        sizes = self._sizes_on(node)
        if (largest := _size_reaching(lacking, sizes.values())) is None:
            return None
        chosen = []
        for each, size in sizes.items():
            if lacking > 0 and size < MUCH_SMALLER * largest:
                chosen.append(each)
                lacking -= size
        for each in chosen[::-1]:
            if lacking + sizes[each] <= 0:  # The others are enough without it.
                chosen.remove(each)
                lacking += sizes[each]
        return chosen

    def _worthwhile(self, disk: Disk) -> list[Kept]:
        """Return the disk's tables, but for the smallest, which together make no difference."""
        sizes = self._sizes_on(disk.node)
        share = int(NEGLIGIBLE_SHARE * (disk.free_bytes - disk.reserve_bytes))
        least = _size_reaching(max(NEGLIGIBLE_BYTES, share), sizes.values())
        return [each for each, size in sizes.items() if least is not None and size >= least]


def _size_reaching(total: int, sizes: Iterable[int]) -> int | None:
    """Add the sizes from the smallest up, and return the one with which they reach `total`."""
    rising = sorted(sizes)
    pairs = zip(rising, accumulate(rising), strict=True)
    return next((size for size, reached in pairs if reached >= total), None)
