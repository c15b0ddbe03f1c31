"""Keeps a process that has just started from reading its data only to count or check it.

Its caches are cold then and its replicas are catching up, so its clients need the disk most. Of the
ranges that were on disk at the start, only small ones are counted in the first minute, up to
`SMALL_BYTES` in all. After that minute, the others' first scans are spaced out by their sizes.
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
        """Return whether a range this large may be counted in the first minute, and charge it."""
        fits = size_bytes <= self.bytes_left
        if fits:
            self.bytes_left -= size_bytes
        return fits

    def has_read(self, size_bytes: int) -> None:
        """Charge the bytes that were read in the first minute to learn a range's size."""
        self.bytes_left = max(0, self.bytes_left - size_bytes)

    def admits_first_walk(self, size_bytes: int) -> bool:
        """Return whether a range's first scan may begin now. If so, the next one waits for it."""
        now = self._clock.monotonic()
        if is_due := now >= self._next_walk_at:
            self._next_walk_at = now + size_bytes / FIRST_WALKS_BYTES_PER_SECOND
        return is_due
