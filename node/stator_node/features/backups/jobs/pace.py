"""Paces the tasks of one process, so that its clients wait little for them.

A batch holds the event loop while it is made and stored. So while clients are served, batches are
small and begin at a fixed rate, which all tasks share. Otherwise they are large and do not wait.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

BATCH_ITEMS = 256
BATCH_BYTES = 256 << 10
SERVING_UNITS_MIN = 20  # a second, of all tables
SERVING_DIVISOR = 8  # of a batch
SERVING_PAUSE_SECONDS = 0.004
LOOK_SECONDS = 0.25


class Pace:
    """`consumed` gives the units that clients have consumed in this process so far."""

    def __init__(self, consumed: Callable[[], float] = float) -> None:
        self._consumed = consumed
        self._looked_at = self._units = self._next_at = 0.0
        self._is_serving = True

    def is_full(self, items: int, size: int) -> bool:
        """Whether that is a batch."""
        times = SERVING_DIVISOR if self._is_serving else 1
        return items * times >= BATCH_ITEMS or size * times >= BATCH_BYTES

    async def rest(self) -> None:
        """Between two batches."""
        now = asyncio.get_running_loop().time()
        if (passed := now - self._looked_at) >= LOOK_SECONDS:
            before, self._units, self._looked_at = self._units, self._consumed(), now
            self._is_serving = self._units - before >= SERVING_UNITS_MIN * passed
        begins_at = max(now, self._next_at)
        self._next_at = begins_at + (SERVING_PAUSE_SECONDS if self._is_serving else 0.0)
        await asyncio.sleep(begins_at - now)
