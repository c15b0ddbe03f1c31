"""What the database has noticed since housekeeping last acted. Any thread may add to it.

These are hints of bounded size. One that is lost only delays a flush until the hourly one.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable
from typing import Final

from stator_core.engine.housekeeping import KeyRange
from stator_node.interfaces import Family

SAMPLED_KEYS: Final = 32
RANGES_MAX: Final = 256  # RocksDB flushes a buffer that has so many.
SLOW_RANGES_MAX: Final = 32


class Backlog:
    """Its dictionaries are keyed by column family."""

    def __init__(self) -> None:
        self.written_bytes = 0  # since the process began
        self.deletions = defaultdict[Family, int](int)  # of keys and ranges, since then
        self.keys = defaultdict[Family, deque[bytes]](lambda: deque(maxlen=SAMPLED_KEYS))
        self.ranges = defaultdict[Family, deque[KeyRange]](lambda: deque(maxlen=RANGES_MAX))
        # The seconds that reads have lost to deleted keys, by column and range.
        self.slow: dict[tuple[Family, bytes, bytes], float] = {}
        self.has_dropped = False  # a range of items or of index entries
        # Each is called once and then removed, so a busy database wakes nobody.
        self.on_deletion: Callable[[], object] | None = None
        self.on_slow_read: Callable[[], object] | None = None

    def note_keys(self, column: Family, count: int, sample: bytes) -> None:
        self.keys[column].append(sample)
        self._note_deletions(column, count)

    def note_range(self, column: Family, start: bytes, end: bytes) -> None:
        self.ranges[column].append((start, end))
        self.has_dropped |= column in ("items", "indexes")
        self._note_deletions(column, 1)

    def note_slow_read(self, column: Family, start: bytes, end: bytes, seconds: float) -> None:
        slow = self.slow.copy()
        for other in tuple(slow):
            if other[0] == column and other[1] <= end and start <= other[2]:
                start, end = min(start, other[1]), max(end, other[2])
                seconds += slow.pop(other)
        if len(slow) >= SLOW_RANGES_MAX:
            del slow[min(slow, key=slow.__getitem__)]
        self.slow = slow | {(column, start, end): seconds}
        wake, self.on_slow_read = self.on_slow_read, None
        if wake is not None:
            wake()

    def note_flush(self, column: Family) -> None:
        self.keys[column].clear()
        self.ranges[column].clear()

    def note_compaction(self, column: Family, first: bytes, last: bytes) -> None:
        self.slow = {
            (of, start, end): seconds
            for (of, start, end), seconds in self.slow.items()
            if of != column or end < first or last < start
        }

    def _note_deletions(self, column: Family, count: int) -> None:
        self.deletions[column] += count
        if (wake := self.on_deletion) is not None:
            self.on_deletion = None
            wake()
