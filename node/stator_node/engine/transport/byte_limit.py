"""Limits the bytes that a pod sends and receives for moves to `--move-bytes-per-second`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

SAVED_SECONDS_MAX: Final = 0.5  # An unused allowance can be saved up for this long.
SCARCE_BYTES_PER_SECOND: Final = 16 << 20


class ByteLimit:
    """Transfers wait in the order in which they ask."""

    def __init__(
        self, now: Callable[[], float], is_scarce: Callable[[], bool] = lambda: False
    ) -> None:
        """`is_scarce` says whether clients are waiting for a CPU."""
        self.bytes_per_second: int | None = None  # None: a limit only while clients wait
        self._now = now
        self._is_scarce = is_scarce
        self._paid_until = float("-inf")

    def gives_way(self) -> bool:
        """Return whether transfers are slowed for clients, which a configured limit turns off."""
        return self.bytes_per_second is None and self._is_scarce()

    def charge(self, size: int) -> float:
        """Count `size` bytes, and return the seconds to wait until they are within the limit."""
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
        """Wait until `size` bytes may pass."""
        if seconds := self.charge(size):
            await asyncio.sleep(seconds)
