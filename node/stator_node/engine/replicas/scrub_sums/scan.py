"""Scans a replica for a digest that is the sum of its entries' hashes.

Invariant: the digest depends only on the plain entries. So the event loop, which decrypts all, and
a worker, which decrypts the buckets that it does not remember, always agree.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any, Protocol, cast

from stator_core.model.formats.item_format import total_stored_bytes
from stator_core.model.keys.key_format import hash_of
from stator_node.engine.replicas.scrub_comparison import Digested
from stator_node.engine.replicas.scrub_sums.buckets import MODULUS, Buckets, has_damage, sum_of
from stator_node.engine.storage.staged_files.staging import SealedItems
from stator_node.engine.storage.worker.overwritten import OldValues, as_it_was
from stator_node.engine.storage.worker.range_walks import (
    Entries,
    FamilyFold,
    RangeJob,
    SideFolds,
    Step,
    Steps,
)
from stator_node.interfaces import Family, ItemStore, KeyRange

Scanned = tuple[Digested, dict[Family, Any]]  # with the results of the side folds


class ItemCounting(Protocol):
    """The side fold of the items, which is `tables.range_count.Counting`."""

    def add_totals(self, hashes: tuple[int, int], count: int, size: int, stored: int) -> None: ...


def summing_job(
    ranges: Sequence[KeyRange], size_bytes: int, sides: SideFolds, memory: bytes
) -> RangeJob[Scanned]:
    """Return the scan of a replica. With an empty `memory` it remembers nothing."""
    on_view = partial(_scan_view, ranges, sides, memory) if memory else None
    return RangeJob(partial(_Summing, sides), ranges, size_bytes, on_view=on_view)


class _Summing(FamilyFold):
    def __init__(self, sides: SideFolds) -> None:
        self._sides = {family: begin() for family, begin in sides.items()}
        self._total, self._is_damaged, self._memory = 0, False, b""

    def add(self, entries: Entries) -> None:
        self._add_to_digest(entries)
        if (side := self._sides.get(self.family)) is not None:
            side.add(entries)

    def _add_to_digest(self, entries: Entries) -> None:
        self._total += sum_of(self.family, entries)
        self._is_damaged |= has_damage(entries)

    def add_sealed(self, sealed: SealedItems, buckets: Buckets) -> Steps[None]:
        counting = cast("ItemCounting | None", self._sides.get("items"))
        for number, (found, are_whole) in enumerate(buckets.slices()):
            if number == 0:
                sealed.opened(found[:1])  # A missing or wrong key must fail every scrub.
            if are_whole:
                size = buckets.add(found)
                if counting is not None:
                    skip = len(sealed.key_prefix)
                    hashes = hash_of(found[0][0][skip:]), hash_of(found[-1][0][skip:])
                    stored = total_stored_bytes(found) - len(found) * sealed.added_bytes
                    counting.add_totals(hashes, len(found), size, stored)
            else:
                self.add(sorted(sealed.opened(found)))
            yield Step(len(found))
        self._total += buckets.total
        self._is_damaged |= buckets.is_damaged
        self._memory = bytes(buckets.memory)

    def put_back(self, key: bytes, old: bytes | None, present: bytes | None) -> None:
        """Undo a later write in the digest. A count may include it, as any count's scan may."""
        if present is not None:
            self._total -= sum_of(self.family, [(key, present)])
        if old is not None:
            self._add_to_digest([(key, old)])

    def result(self) -> Scanned:
        digested = Digested(f"{self._total % MODULUS:016x}", self._is_damaged, self._memory)
        return digested, {family: side.result() for family, side in self._sides.items()}


def _scan_view(
    ranges: Sequence[KeyRange], sides: SideFolds, memory: bytes, old: OldValues, view: ItemStore
) -> Steps[Scanned]:
    fold = _Summing(sides)
    sealed_items = getattr(view, "sealed_items", None)  # Only an encrypted store has it.
    for walked in ranges:
        fold.family, start, end = walked
        if fold.family == "items" and sealed_items and (sealed := sealed_items(start, end)):
            yield from fold.add_sealed(sealed, Buckets(sealed, start, end, memory))
            for key, value in old.get("items", {}).items():
                if start <= key < end:
                    fold.put_back(key, value, view.get(key))
                    yield Step()
        else:
            for entries in as_it_was(view, walked, old):
                fold.add(entries)
                yield Step(len(entries))
    return fold.result()
