"""Keeps what a pod sends and receives for moves, together, to `--move-bytes-per-second`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

SAVED_SECONDS_MAX: Final = 0.5  # What was not used of so much time may be used later.
SCARCE_BYTES_PER_SECOND: Final = 16 << 20


class ByteLimit:
    """Transfers wait in the order in which they ask."""

    def __init__(self, now: Callable[[], float], is_scarce: Callable[[], bool] = bool) -> None:
        """`is_scarce`: whether clients wait for a processor."""
        self.bytes_per_second: int | None = None  # None: no limit but for those clients
        self._now = now
        self._is_scarce = is_scarce
        self._paid_until = float("-inf")

    def gives_way(self) -> bool:
        """Whether transfers are slowed for clients. A limit that somebody has set counts alone."""
        return self.bytes_per_second is None and self._is_scarce()

    def charge(self, size: int) -> float:
        """Count so many bytes. Returns the seconds until they are within the limit."""
        if self.bytes_per_second is not None:
            rate, saved_seconds = self.bytes_per_second, SAVED_SECONDS_MAX
        elif self._is_scarce():
            rate, saved_seconds = SCARCE_BYTES_PER_SECOND, 0.0  # Clients would feel a burst.
        else:
            return 0.0
        now = self._now()
        self._paid_until = max(self._paid_until, now - saved_seconds) + size / rate
        return max(0.0, self._paid_until - now)

    async def take(self, size: int) -> None:
        """Return when so many bytes may pass."""
        if seconds := self.charge(size):
            await asyncio.sleep(seconds)
