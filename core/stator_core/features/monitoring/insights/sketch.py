"""Finds the heaviest keys of a stream in bounded memory: Misra and Gries' summary, with weights.

When it has too many keys, every count is lowered by the same amount, and keys at zero go. Sketches
are merged by adding them and lowering again (Agarwal and others, "Mergeable Summaries", 2012).

Invariant, after any adding and merging: a key's true weight lies between its count (0 if it has
none) and that plus `error`, and `error` is at most `total / (size + 1)`. That holds because each
lowering takes its amount from more than `size` keys.
"""

from __future__ import annotations

import heapq
from typing import Final

SIZE: Final = 100  # the most contributors that a report may ask for


class Sketch:
    """Holds up to twice `size` keys, so that lowering is rare. `trim` leaves at most `size`."""

    __slots__ = ("_size", "counts", "error", "total")

    def __init__(self, size: int = SIZE) -> None:
        self._size = size
        self.counts: dict[bytes, float] = {}
        self.total = 0.0
        self.error = 0.0

    def add(self, key: bytes, weight: float) -> None:
        counts = self.counts
        counts[key] = counts.get(key, 0.0) + weight
        self.total += weight
        if len(counts) > 2 * self._size:
            self.trim()

    def merge(self, other: Sketch, factor: float = 1.0) -> None:
        """Add all that the other has seen, times `factor`. Only `trim` bounds the keys again."""
        counts = self.counts
        for key, count in other.counts.items():
            counts[key] = counts.get(key, 0.0) + count * factor
        self.total += other.total * factor
        self.error += other.error * factor

    def trim(self) -> None:
        if len(self.counts) > self._size:
            cut = sorted(self.counts.values())[-self._size - 1]
            self.counts = {key: count - cut for key, count in self.counts.items() if count > cut}
            self.error += cut

    def top(self, number: int) -> list[tuple[bytes, float]]:
        """Return the keys with the greatest counts, in falling order."""
        return heapq.nlargest(number, self.counts.items(), key=lambda each: each[1])
