"""Keeps a sample of a column family's recently deleted keys.

RocksDB cannot pause while it steps over tombstones, and does not say where it has given up. These
keys divide a long run of tombstones into ranges that each take about a millisecond to search.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right, insort
from collections import deque
from collections.abc import Sequence
from typing import Final

DELETIONS_PER_SAMPLE: Final = 499  # A prime, so that tables which take turns are all sampled.
SAMPLES_BYTES_MAX: Final = 512 * 1024
SAMPLE_BYTES: Final = 64  # Each counts this much more than its key.


class DeletedSamples:
    """They are only hints: a key may have been written again, or its tombstone compacted away."""

    def __init__(self) -> None:
        self._sorted: list[bytes] = []
        self._by_age: deque[bytes] = deque()
        self._size = 0
        self._until_next = DELETIONS_PER_SAMPLE - 1

    def note(self, deleted: Sequence[bytes]) -> None:
        for key in deleted[self._until_next :: DELETIONS_PER_SAMPLE]:
            insort(self._sorted, key)
            self._by_age.append(key)
            self._size += SAMPLE_BYTES + len(key)
            while self._size > SAMPLES_BYTES_MAX:
                oldest = self._sorted.pop(bisect_left(self._sorted, self._by_age.popleft()))
                self._size -= SAMPLE_BYTES + len(oldest)
        self._until_next = (self._until_next - len(deleted)) % DELETIONS_PER_SAMPLE

    def after(self, key: bytes, count: int, end: bytes) -> bytes:
        """Return the sample `count` positions after `key`, or `end` if that comes first."""
        at = bisect_right(self._sorted, key) + count - 1
        return min(self._sorted[at], end) if at < len(self._sorted) else end
