"""Estimates the entries and bytes of a key range, by rare full walks and samples in between.

Keys lie in the order of their hashes, so the first thousand entries of a range, and the share of
the hashes that they cover, tell the size of all of it within some percent. The counts of the last
walk grow and shrink as that estimate does. Writes pay nothing for it. Used by `statistics.py`
in one process and by `partition_load.py` in a storage pod.

Invariants: a range that fits one sample is exact; so is one that has not changed since its walk;
counts are never below what the sample has seen.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from stator_core.model.formats import item_format
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import PREFIX_BYTES
from stator_core.model.tables.table import Index
from stator_node.interfaces import Family, ItemStore

SAMPLE_ENTRIES = 1_000  # some milliseconds
SAMPLE_BYTES = 8 << 20
SAMPLE_SLICE_ENTRIES = 50
SAMPLE_HASHES_MIN = 20  # fewer partition keys say nothing of the others
ESTIMATE_MAX = 1 << 53  # whatever hashes there are, it fits JSON
# Walking an entry takes about a microsecond, so walks get a thousandth of the time.
REST_SECONDS_PER_ENTRY = 0.001
REST_SECONDS_MAX = 6 * 3_600.0
DRIFT_MAX = 0.25  # counts that have moved by this share are walked anew

Entries = list[tuple[bytes, bytes]]


class RangeSize(NamedTuple):
    """Entries, and their bytes as DynamoDB counts them."""

    entries: int = 0
    size: int = 0

    def plus(self, other: RangeSize) -> RangeSize:
        return RangeSize(self.entries + other.entries, self.size + other.size)


class Sample(NamedTuple):
    """The beginning of a range. `estimate` is of all of it; None: this is all, or cannot tell."""

    seen: RangeSize
    is_whole: bool
    estimate: RangeSize | None = None


class Walk(NamedTuple):
    """What a walk found, the estimate of that time, and when it ended."""

    found: RangeSize
    estimate: RangeSize | None
    ended: float


@dataclass(frozen=True, slots=True)
class CountedRange:
    """Keys [start, end). Of a `local` index: among those of `shares` such indexes and counters."""

    family: Family
    start: bytes
    end: bytes
    local: Index | None = None
    shares: int = 1

    def slices(self, store: ItemStore, entries: int) -> Iterator[Entries]:
        """All entries, so many at a time. Raises StorageFailed.

        Each slice seeks anew behind the last: a walk may take minutes, and a cursor held that long
        would keep old versions of everything, and the database from being closed.
        """
        start = self.start
        while found := store.cursor(self.family, start, self.end).take(entries):
            yield found
            if len(found) < entries:
                return
            start = found[-1][0] + b"\0"

    def figures(self, found: Entries) -> RangeSize:
        """What these entries count for."""
        if self.local is not None:
            found = [each for each in found if keys.is_entry_of(self.local, each[0])]
        return RangeSize(len(found), sum(item_format.size_of(stored) for _, stored in found))

    def sample(self, store: ItemStore) -> Sample:
        """Read the beginning. Raises StorageFailed."""
        return next(each for each in self._sampling(store) if each is not None)

    async def sample_in_turns(self, store: ItemStore) -> Sample:
        """The same, and requests are served between its slices."""
        sampling = self._sampling(store)
        while (sample := next(sampling)) is None:  # noqa: ASYNC110
            await asyncio.sleep(0)
        return sample

    def _sampling(self, store: ItemStore) -> Iterator[Sample | None]:
        """None after each whole slice, and then the sample."""
        found: Entries = []
        size = 0
        for more in self.slices(store, SAMPLE_SLICE_ENTRIES):
            if len(found) >= SAMPLE_ENTRIES * self.shares or size >= SAMPLE_BYTES:
                yield Sample(self.figures(found), False, self._estimate(found))
                return
            found += more
            size += sum(len(stored) for _, stored in more)
            if len(more) == SAMPLE_SLICE_ENTRIES:
                yield None
        yield Sample(self.figures(found), True)

    def _estimate(self, found: Entries) -> RangeSize | None:
        if len({key[:PREFIX_BYTES] for key, _ in found}) < SAMPLE_HASHES_MIN:
            return None
        last = found[-1][0][:PREFIX_BYTES]  # Its entries may go on: they are left out.
        before = self.figures([each for each in found if each[0] < last])
        whole, covered = (_place(key) - _place(self.start) for key in (self.end, last))
        return RangeSize(*(min(each * whole // covered, ESTIMATE_MAX) for each in before))


def carried_on(walk: Walk | None, sample: Sample) -> RangeSize:
    """The current size."""
    if sample.is_whole:
        return sample.seen
    best = sample.estimate or sample.seen
    if walk is not None and walk.estimate and sample.estimate:
        each = zip(walk.found, sample.estimate, walk.estimate, strict=True)
        best = RangeSize(
            *(found * now // then if then else found + now for found, now, then in each)
        )
    elif walk is not None:
        best = max(best, walk.found)
    return max(best, sample.seen)


def is_walk_due(walk: Walk | None, sample: Sample, changes: int, now: float) -> bool:
    """Whether to walk a range that has had so many changes since its last walk."""
    if walk is None:
        return True
    if changes == 0:
        return False
    if sample.is_whole or (sample.estimate is None and changes >= walk.found.entries):
        return True
    moved = zip(carried_on(walk, sample), walk.found, strict=True)
    if any(abs(present - found) > DRIFT_MAX * found for present, found in moved):
        return True
    rest = min(walk.found.entries * REST_SECONDS_PER_ENTRY, REST_SECONDS_MAX)
    return abs(now - walk.ended) >= rest  # The clock may have been set back.


def _place(key: bytes) -> int:
    return int.from_bytes(key[:PREFIX_BYTES].ljust(PREFIX_BYTES, b"\0"), "big")
