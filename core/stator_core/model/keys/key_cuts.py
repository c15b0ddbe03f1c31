"""Finds where to cut a global index's partition among the keys of one hash.

Storage nodes run this on what they count and sample, and report the cuts to the planner. A cut
between two hashes is better where it is nearly as even, because each Query then stays in one
partition.

Traffic is cut only where that helps. If sort keys only rise, as times do, all new writes go to the
right of any cut, and a split would leave the new half as hot as the whole. So a cut must prove
itself: the median of one window has to divide the traffic of the next window too.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import deque
from collections.abc import Sequence
from typing import Final, NamedTuple

from stator_core.model.keys.bounds import Bound, bound_between, bound_of

SHARE_MIN: Final = 0.25  # A cut is even if its smaller side has this share.
CANDIDATES_MAX: Final = 128
SAMPLES_MIN, SAMPLES_MAX = 20, 400  # of one window
SAMPLE_BYTES_MAX: Final = 4_096  # Keys that differ only after this many bytes count as one.


def is_even(before: float, total: float) -> bool:
    return min(before, total - before) >= SHARE_MIN * total


class _Candidate(NamedTuple):
    """Two neighbouring keys, and the bytes that lie before the second."""

    before: int
    left: bytes
    right: bytes


class ByteCuts:
    """Keeps a bounded, evenly spread choice of the positions at which a count could cut."""

    def __init__(self) -> None:
        self._candidates: list[_Candidate] = []
        self._offered, self._stride = 0, 1

    def offer(self, before: int, left: bytes, right: bytes) -> None:
        """Offer the position between two neighbouring keys. Positions must come in their order."""
        if self._offered % self._stride == 0:
            self._candidates.append(_Candidate(before, left, right))
            if len(self._candidates) > CANDIDATES_MAX:
                self._candidates, self._stride = self._candidates[::2], 2 * self._stride
        self._offered += 1

    def cut(self, total: int, before_hash_cut: float) -> Bound | None:
        """Return the cut that halves `total` bytes, unless the best cut between hashes will do."""
        if not self._candidates or is_even(before_hash_cut, total):
            return None
        best = min(self._candidates, key=lambda each: abs(2 * each.before - total))
        if abs(2 * best.before - total) >= abs(2 * before_hash_cut - total):
            return None
        return _within_hash(best.left, best.right)


class TrafficCuts:
    """Samples the keys of requests. `cut` halves the last window's, if that has proved to last."""

    def __init__(self) -> None:
        self.cut: Bound | None = None
        self._keys: deque[bytes] = deque(maxlen=SAMPLES_MAX)
        self._median: Bound | None = None  # of the last window

    def note(self, key: bytes) -> None:
        self._keys.append(key[:SAMPLE_BYTES_MAX])

    def end_window(self) -> None:
        keys = sorted(self._keys)
        self._keys.clear()
        earlier, self._median = self._median, _median(keys) if len(keys) >= SAMPLES_MIN else None
        has_lasted = earlier is not None and _divides(earlier, keys)
        self.cut = self._median if has_lasted else None


def _median(keys: Sequence[bytes]) -> Bound | None:
    """Return the even cut that is nearest to the middle of sorted keys, if it is within a hash."""
    middle = keys[len(keys) // 2]
    edges = bisect_left(keys, middle), bisect_right(keys, middle)
    at = min(edges, key=lambda each: abs(2 * each - len(keys)))
    return _within_hash(keys[at - 1], keys[at]) if is_even(at, len(keys)) else None


def _divides(cut: Bound, keys: Sequence[bytes]) -> bool:
    return is_even(bisect_left(keys, cut, key=bound_of), len(keys))


def _within_hash(left: bytes, right: bytes) -> Bound | None:
    cut = bound_between(left, right)
    return cut if cut[1] else None
