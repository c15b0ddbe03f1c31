"""Remembers ranges of a column family that hold no live key, so that a cursor can seek past them.

A queue is read from its oldest item, behind the tombstones of all that were deleted before it. With
the range up to that item remembered, each tombstone is skipped once instead of at every poll.

Invariant: no remembered range holds a live key. The database therefore calls `note_put` before a
key is written, and holds one lock over both that and a cursor's seek and `extend`.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from typing import Final

RANGES_MAX: Final = 1_024


class EmptyRanges:
    """Sorted ranges [start, end) that do not overlap. A range may have no length."""

    def __init__(self) -> None:
        self.starts: list[bytes] = []
        self._ends: list[bytes] = []
        self._evictions = 0

    def end_from(self, key: bytes) -> bytes | None:
        """Return the end of the range that has the key or ends at it, if there is one."""
        at = bisect_right(self.starts, key) - 1
        return self._ends[at] if at >= 0 and key <= self._ends[at] else None

    def extend(self, start: bytes, end: bytes) -> None:
        """Remember that [start, end) holds no live key."""
        starts, ends = self.starts, self._ends
        first = after = bisect_right(starts, start)
        if first and start <= ends[first - 1]:
            first -= 1
            start = starts[first]
        after = max(after, bisect_left(starts, end))
        starts[first:after], ends[first:after] = [start], [max([end, *ends[first:after]])]
        if len(starts) > RANGES_MAX:
            self._evictions += 1
            del starts[self._evictions % RANGES_MAX], ends[self._evictions % RANGES_MAX]

    def note_put(self, key: bytes) -> None:
        at = bisect_right(self.starts, key) - 1
        if at >= 0 and key < self._ends[at]:
            self._ends[at] = key

    def clear(self) -> None:
        self.starts.clear()
        self._ends.clear()
