"""Estimates the entries and bytes of a key range, by rare full scans and samples in between.

Keys lie in the order of their hashes, so the first thousand entries of a range, and the share of
the hashes that they cover, give the size of all of it within some percent. The counts of the last
scan grow and shrink as that estimate does. Writes pay nothing for it. A sample does not see a
large item collection further on, so many writes bring the next scan forward whatever it shows.
Used by `statistics.py` in one process and by `partition_load.py` in a storage pod.

Invariants: a range that fits one sample is exact; so is one that has not changed since its scan;
counts are never below what the sample has seen.

Scans go on where samples have proved right, or a new item collection could pass a quota unseen.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Generator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import NamedTuple

from stator_core.engine.scheduling import WorkClass
from stator_core.model.formats.item_format import size_of, total_size, total_stored_bytes
from stator_core.model.keys import keys
from stator_core.model.keys.bounds import Bound
from stator_core.model.keys.key_cuts import ByteCuts
from stator_core.model.keys.key_format import PREFIX_BYTES, hash_of, local_index_of, prefix_number
from stator_core.model.tables.table import Index
from stator_node.engine.disk_reads import misses
from stator_node.engine.storage.worker.range_walks import Entries, LoadedSlices, RangeJob, slices
from stator_node.interfaces import Family, ItemStore, KeyRange

SAMPLE_ENTRIES = 1_000  # some milliseconds
SHORT_SAMPLE_ENTRIES = 24  # Its estimate is off by about a fifth.
SAMPLE_BYTES = 8 << 20
SAMPLE_SLICE_ENTRIES = 50
SAMPLE_LOAD_BYTES = 128 << 10  # at first; more where the entries are large
USUAL_ENTRY_BYTES = 1_200
SAMPLE_HASHES_MIN = 20  # Fewer partition keys than this give no estimate.
ESTIMATE_MAX = 1 << 53  # so that an estimate fits a JSON number, whatever the hashes
# Scanning an entry takes up to ten microseconds, so scans get at most a hundredth of the time.
REST_SECONDS_PER_ENTRY = 0.001
BUSY_REST_SECONDS_PER_ENTRY = 0.1
REST_SECONDS_MAX = 6 * 3_600.0
DRIFT_MAX = 0.25  # counts that have moved by this share are scanned again
DOUBT_SHARE = 0.05  # Counts that may have moved by this share are scanned after a shorter rest.
DOUBT_REST_SECONDS_PER_ENTRY = 0.000_2
WALK_BYTES_PER_ENTRY = 4_096  # Scanning this many bytes takes about as long as another entry.

Border = tuple[float, int, int]  # the weight before it, and the hashes on its two sides


class RangeSize(NamedTuple):
    """Entries, and their bytes as DynamoDB counts them."""

    entries: int = 0
    size: int = 0

    def plus(self, other: RangeSize) -> RangeSize:
        return RangeSize(self.entries + other.entries, self.size + other.size)


class Sample(NamedTuple):
    """The beginning of a range, and an `estimate` for all of it if it is long and varied."""

    seen: RangeSize
    is_whole: bool
    estimate: RangeSize | None = None
    stored_bytes: int = 0  # of keys and values: estimated if there is an estimate, or else seen
    byte_median: int | None = None  # only of a whole range
    byte_cut: Bound | None = None  # likewise

    @property
    def tells_size(self) -> bool:
        return self.is_whole or self.estimate is not None


class Count(NamedTuple):
    """All of a range: its size, the bytes of its keys and values, and the hash that halves them.

    `byte_cut` halves them among the keys of one hash, if the range allows that and needs it.
    """

    found: RangeSize
    stored_bytes: int
    byte_median: int | None
    byte_cut: Bound | None = None


class Walk(NamedTuple):
    """A full scan's counts, the sample's estimate at that time, and when the scan ended."""

    found: RangeSize
    estimate: RangeSize | None
    ended: float


@dataclass(frozen=True, slots=True)
class CountedRange:
    """The keys [start, end) to count.

    For a `local` index only its own entries count. It `shares` the range with the table's other
    local indexes and the item collections' counters.
    """

    family: Family
    start: bytes
    end: bytes
    local: Index | None = None
    shares: int = 1
    may_be_cut_at_keys: bool = False

    @property
    def key_range(self) -> KeyRange:
        return self.family, self.start, self.end

    def job(self, size_bytes: int) -> RangeJob[Count]:
        """Return the job that scans the whole range, which holds about `size_bytes`."""
        return RangeJob(partial(Counting, self), [self.key_range], size_bytes)

    def figures(self, found: Entries) -> RangeSize:
        """Return the count and size of those entries that belong to this range."""
        if self.local is not None:
            found = [each for each in found if keys.is_entry_of(self.local, each[0])]
        return RangeSize(len(found), total_size(found))

    def sample_walk(self) -> misses.Walk:
        """Return what `sample` is likely to read."""
        return misses.Walk(*self.key_range, False, SAMPLE_ENTRIES * USUAL_ENTRY_BYTES)

    def sample(self, store: ItemStore, entries: int = SAMPLE_ENTRIES) -> Sample:
        """Sample the beginning of the range. Raises StorageFailed."""
        sampling = _Sampling(self, store, entries)
        for more in sampling.slices:
            if sampling.add(more):
                break
        return sampling.result()

    def sample_in_steps(self, store: ItemStore) -> Generator[Entries, None, Sample]:
        """Like `sample`, but it yields each slice that it has read, so the caller may pause."""
        sampling = _Sampling(self, store, SAMPLE_ENTRIES)
        for more in sampling.slices:
            yield more
            if sampling.add(more):
                break
        return sampling.result()

    async def sample_in_turns(self, store: ItemStore) -> Sample:
        """Like `sample`, but in the scheduler's slices, so that requests are served meanwhile."""
        sampling = _Sampling(self, store, SAMPLE_ENTRIES)
        loaded = LoadedSlices(store, self.key_range, sampling.slices, SAMPLE_LOAD_BYTES)
        while more := await loaded.next(WorkClass.HOUSEKEEPING, SAMPLE_SLICE_ENTRIES):
            if sampling.add(more):
                break
        return sampling.result()

    def estimated(self, found: Entries) -> Sample:
        """Extrapolate from the first entries of a range that has more."""
        seen = self.figures(found)
        if len({key[:PREFIX_BYTES] for key, _ in found}) < SAMPLE_HASHES_MIN:
            return Sample(seen, False, None, total_stored_bytes(found))
        last = found[-1][0][:PREFIX_BYTES]  # This hash may have more entries, so leave it out.
        before = [each for each in found if each[0] < last]
        whole, covered = (
            prefix_number(key) - prefix_number(self.start) for key in (self.end, last)
        )
        entries, size, stored_bytes = (
            min(each * whole // covered, ESTIMATE_MAX)
            for each in (*self.figures(before), total_stored_bytes(before))
        )
        return Sample(seen, False, RangeSize(entries, size), stored_bytes)


class _Sampling:
    """Gathers the `slices` of one sample."""

    def __init__(self, counted: CountedRange, store: ItemStore, entries: int) -> None:
        self._counted, self._store, self._entries = counted, store, entries
        self._found: Entries = []
        self._size, self._has_more = 0, False
        self.slices = slices(store, counted.key_range, min(entries, SAMPLE_SLICE_ENTRIES))

    def add(self, more: Entries) -> bool:
        """Add a slice, and return whether the sample is complete. Raises StorageFailed."""
        counted, found = self._counted, self._found
        found += more
        self._size += total_stored_bytes(more)
        if len(found) < self._entries * counted.shares and self._size < SAMPLE_BYTES:
            return False
        rest = self._store.cursor(counted.family, found[-1][0] + b"\0", counted.end)
        self._has_more = bool(rest.take(1))
        return True

    def result(self) -> Sample:
        if self._has_more:
            return self._counted.estimated(self._found)
        counting = Counting(self._counted)
        for at in range(0, len(self._found), SAMPLE_SLICE_ENTRIES):
            counting.add(self._found[at : at + SAMPLE_SLICE_ENTRIES])
        count = counting.result()
        return Sample(
            count.found, True, None, count.stored_bytes, count.byte_median, count.byte_cut
        )


class Counting:
    """The `range_walks.Fold` that counts a range."""

    def __init__(self, counted: CountedRange) -> None:
        self._counted = counted
        self._found = RangeSize()
        self._stored_bytes = 0
        # Some of the positions where the hash changes: the bytes before, and the two hashes.
        self._borders: list[tuple[int, int, int]] = []
        self._last_hash: int | None = None
        self._key_cuts = ByteCuts()
        self._last_key = b""

    def add(self, entries: Entries) -> None:
        if self._counted.may_be_cut_at_keys:
            self._offer_key_cuts(entries)
        self._found = self._found.plus(self._counted.figures(entries))
        before, first, last = self._stored_bytes, hash_of(entries[0][0]), hash_of(entries[-1][0])
        self._stored_bytes += total_stored_bytes(entries)
        if self._last_hash is not None and self._last_hash != first:
            self._borders.append((before, self._last_hash, first))
        self._last_hash = last
        if first != last:
            # A large collection can only end at a slice's first border, or begin at its last.
            at = bisect_right(entries, first, key=_hash_of_entry)
            size = before + total_stored_bytes(entries[:at])
            self._borders.append((size, first, _hash_of_entry(entries[at])))
            at = bisect_left(entries, last, key=_hash_of_entry)
            size = self._stored_bytes - total_stored_bytes(entries[at:])
            self._borders.append((size, _hash_of_entry(entries[at - 1]), last))

    def add_totals(self, hashes: tuple[int, int], count: int, size: int, stored: int) -> None:
        """Count all items from one hash to another without seeing them, and so as one piece."""
        if self._last_hash is not None:
            self._borders.append((self._stored_bytes, self._last_hash, hashes[0]))
        self._found = self._found.plus(RangeSize(count, size))
        self._stored_bytes += stored
        self._last_hash, self._last_key = hashes[1], b""

    def _offer_key_cuts(self, entries: Entries) -> None:
        """Offer the position before a slice, and the one in its middle."""
        # A scrub's slices may be out of order where two partition keys have one hash.
        if self._last_key and self._last_key < entries[0][0]:
            self._key_cuts.offer(self._stored_bytes, self._last_key, entries[0][0])
        if middle := len(entries) // 2:
            before = self._stored_bytes + total_stored_bytes(entries[:middle])
            self._key_cuts.offer(before, entries[middle - 1][0], entries[middle][0])
        self._last_key = entries[-1][0]

    def result(self) -> Count:
        size = self._stored_bytes
        border = _halving_border(self._borders, size)
        key_cut = self._key_cuts.cut(size, border[0] if border else 0)
        return Count(self._found, size, halving_hash(self._borders, size), key_cut)


class LocalCounting:
    """The `range_walks.Fold` that counts all local indexes in a range, by their identifiers."""

    def __init__(self) -> None:
        self._entries, self._sizes = Counter[int](), Counter[int]()

    def add(self, entries: Entries) -> None:
        for key, stored in entries:
            self._entries[index := local_index_of(key)] += 1
            self._sizes[index] += size_of(stored)

    def result(self) -> dict[int, RangeSize]:
        return {each: RangeSize(count, self._sizes[each]) for each, count in self._entries.items()}


def halving_hash(borders: Sequence[Border], total: float) -> int | None:
    """Return the hash at which a split gives the most even halves, or None if there is no border.

    The cut lies right next to the heavier side, so two splits leave a huge item collection alone in
    its partition.
    """
    if (border := _halving_border(borders, total)) is None:
        return None
    before, left, right = border
    return left + 1 if 2 * before > total else right


def _halving_border(borders: Sequence[Border], total: float) -> Border | None:
    middle = bisect_left(borders, total / 2, key=lambda border: border[0])
    nearest = borders[max(middle - 1, 0) : middle + 1]
    return min(nearest, key=lambda border: abs(2 * border[0] - total), default=None)


def carried_on(walk: Walk | None, sample: Sample) -> RangeSize:
    """Return the current size: the last scan's counts, scaled by how the estimate has moved."""
    if sample.is_whole:
        return sample.seen
    best = sample.estimate or sample.seen
    if walk is not None and walk.estimate and sample.estimate:
        each = zip(walk.found, sample.estimate, walk.estimate, strict=True)
        best = RangeSize(*(_moved(*figures) for figures in each))
    elif walk is not None:
        best = max(best, walk.found)
    return max(best, sample.seen)


def _moved(found: int, now: int, then: int) -> int:
    """Move a scan's figure as the estimate has moved since then."""
    if not then or then < (1 - DRIFT_MAX) * found:
        return found + now - then  # The rest is in large collections that no sample sees.
    return found * now // then


def is_walk_due(
    walk: Walk | None,
    sample: Sample,
    changes: int,
    now: float,
    *,
    is_busy: bool = False,
    writes: int = 0,
) -> bool:
    """Return whether to scan a range that has had this many `changes` since its last scan.

    `is_busy` says that writes go on, so an exact count would be outdated at once. `writes` is the
    number of items that the changes are known to have written.
    """
    if walk is None:
        return True
    if changes == 0:
        return False
    if sample.is_whole or (sample.estimate is None and changes >= walk.found.entries):
        return True
    if _has_drifted(walk, sample):
        return True
    each = BUSY_REST_SECONDS_PER_ENTRY if is_busy else REST_SECONDS_PER_ENTRY
    rest = min(walk.found.entries * each, REST_SECONDS_MAX)
    if writes > DOUBT_SHARE * walk.found.entries or (
        writes and _has_drifted(walk, sample, DOUBT_SHARE)
    ):
        can_follow = is_busy and can_samples_follow(walk, sample)
        each = REST_SECONDS_PER_ENTRY if can_follow else DOUBT_REST_SECONDS_PER_ENTRY
        rest = min(rest, (walk.found.entries + walk.found.size / WALK_BYTES_PER_ENTRY) * each)
    return abs(now - walk.ended) >= rest  # The clock may have been set back.


def can_walk_wait(walk: Walk | None, sample: Sample) -> bool:
    """Return whether a scan would be long, and the size is known well enough without it."""
    if walk is None:
        return sample.estimate is not None
    return not sample.is_whole and not _has_drifted(walk, sample)


def can_samples_follow(walk: Walk | None, sample: Sample | None) -> bool:
    """Return whether samples give an estimate, and have foretold what the last scan found."""
    if walk is None or sample is None or sample.estimate is None:
        return False
    pairs = zip(walk.estimate or RangeSize(), walk.found, strict=True)
    return all(abs(estimate - found) <= DRIFT_MAX * found for estimate, found in pairs)


def _has_drifted(walk: Walk, sample: Sample, share: float = DRIFT_MAX) -> bool:
    moved = zip(carried_on(walk, sample), walk.found, strict=True)
    return any(abs(present - found) > share * found for present, found in moved)


def _hash_of_entry(entry: tuple[bytes, bytes]) -> int:
    return hash_of(entry[0])
