"""Keeps a process that has just started from reading its data only to count or check it.

Its caches are cold then, and its replicas catch up, so its clients need the disk most. This
concerns the ranges that were on its disk at the start. In the first minute only small ones are
counted, `SMALL_BYTES` of them in all. After it, their first walks follow each other with pauses.
Used by `statistics.py` in one process and by `partition_load.py` in a storage pod.
"""

from __future__ import annotations

from stator_node.interfaces import Clock

QUIET_SECONDS = 60.0
SMALL_BYTES = 1 << 20
FIRST_WALKS_BYTES_PER_SECOND = 4 << 20  # on average


class QuietStart:
    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._ends_at = self._next_walk_at = clock.monotonic() + QUIET_SECONDS
        self.bytes_left = SMALL_BYTES

    @property
    def is_over(self) -> bool:
        return self._clock.monotonic() >= self._ends_at

    def admits(self, size_bytes: int) -> bool:
        """Whether a range of this size may be counted in the first minute. If so, it is charged."""
        fits = size_bytes <= self.bytes_left
        if fits:
            self.bytes_left -= size_bytes
        return fits

    def has_read(self, size_bytes: int) -> None:
        """So much was read in the first minute to learn a range's size."""
        self.bytes_left = max(0, self.bytes_left - size_bytes)

    @property
    def allows_first_walk(self) -> bool:
        return self._clock.monotonic() >= self._next_walk_at

    def begins_first_walk(self, size_bytes: int) -> None:
        self._next_walk_at = self._clock.monotonic() + size_bytes / FIRST_WALKS_BYTES_PER_SECOND
