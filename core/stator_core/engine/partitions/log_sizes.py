"""Tracks the size and the age of a log's applied entries, so that compaction need not read them.

Entries from before the replica's start, or before its last snapshot, are not measured. They count
as empty and as already old. So they are deleted with the first measured entry, or by age.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable
from operator import itemgetter
from typing import Final

MARK_BYTES: Final = 64 * 1024  # Sizes are exact to this, and to one batch of applied entries.
AGE_PERIODS: Final = 4


class LogSizes:
    """Marks of (index, `total` at that index). The owner adds each applied entry to `total`."""

    __slots__ = ("_applied_by_period", "_marks", "mark_due_at", "total")

    def __init__(self, applied: int) -> None:
        self.total = 0
        self.mark_due_at = MARK_BYTES
        self._marks = [(applied, 0)]
        self._applied_by_period = [applied] * AGE_PERIODS

    def mark(self, applied: int) -> int:
        """Note that `total` covers the entries up to `applied`. Return the bytes that are new."""
        grown = self.total - self._marks[-1][1]
        self._marks.append((applied, self.total))
        self.mark_due_at = self.total + MARK_BYTES
        return grown

    def bytes_after(self, index: int) -> int:
        """Return the size of the applied entries after `index`, rounded up to a mark."""
        return self.total - self._marks[self._position_of(index)][1]

    def cut_for(self, bytes_max: int) -> int:
        """Return up to which index to delete so that `bytes_max` remain, or 0 if all fit."""
        position = bisect_left(self._marks, self.total - bytes_max, key=itemgetter(1))
        return self._marks[min(position, len(self._marks) - 1)][0] if position else 0

    def compacted(self, to: int) -> None:
        """Note that the entries up to `to` are deleted."""
        del self._marks[: self._position_of(to)]

    def end_period(self, applied: int) -> int:
        """Note that a period has passed. Return the index that was applied AGE_PERIODS ago."""
        self._applied_by_period.append(applied)
        return self._applied_by_period.pop(0)

    def _position_of(self, index: int) -> int:
        return max(bisect_right(self._marks, index, key=itemgetter(0)) - 1, 0)


def fair_share(sizes: Iterable[int], budget: int) -> int:
    """Return the highest limit for each size with which their sum fits into `budget`."""
    ascending, left = sorted(sizes), budget
    for position, size in enumerate(ascending):
        if size > (share := left // (len(ascending) - position)):
            return share
        left -= size
    return budget
