"""Keeps what a pod sends and receives for moves, together, to `--move-bytes-per-second`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

SAVED_SECONDS_MAX: Final = 0.5  # What was not used of so much time may be used later.


class ByteLimit:
    """Transfers wait in the order in which they ask."""

    def __init__(self, now: Callable[[], float]) -> None:
        self.bytes_per_second: int | None = None  # None: no limit
        self._now = now
        self._paid_until = float("-inf")

    def charge(self, size: int) -> float:
        """Count so many bytes. Returns the seconds until they are within the limit."""
        if self.bytes_per_second is None:
            return 0.0
        now = self._now()
        self._paid_until = max(self._paid_until, now - SAVED_SECONDS_MAX)
        self._paid_until += size / self.bytes_per_second
        return max(0.0, self._paid_until - now)

    async def take(self, size: int) -> None:
        """Return when so many bytes may pass."""
        if seconds := self.charge(size):
            await asyncio.sleep(seconds)
