"""Paces a process's tasks and its filling of vector indexes, so that clients wait little.

A batch holds the event loop while it is made and stored. So while clients are served, batches are
small, and each is followed by a longer rest than it took: the busier the process, its peers or its
disk, the slower its tasks. Otherwise batches are large and do not wait.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

BATCH_ITEMS = 256
BATCH_BYTES = 256 << 10
SERVING_UNITS_MIN = 20  # a second, of all tables
SERVING_DIVISOR = 8  # of a batch
VECTOR_COST = 4
RESTED_TIMES = 4  # as long as a batch took
REST_SECONDS_MAX = 0.2
LOOK_SECONDS = 0.25


class Pace:
    """`consumed` gives the units that clients have consumed in this process; else none."""

    def __init__(self, consumed: Callable[[], float] = float) -> None:
        self._consumed = consumed
        self._looked_at = self._units = self._next_at = 0.0
        self._is_serving = True

    def is_full(self, items: int, size: int) -> bool:
        """Whether that is a batch."""
        times = SERVING_DIVISOR if self._is_serving else 1
        return items * times >= BATCH_ITEMS or size * times >= BATCH_BYTES

    def is_full_of_vectors(self, size: int) -> bool:
        """Likewise. Their bytes take several times as long as those of other items."""
        return self.is_full(0, VECTOR_COST * size)

    async def rest_after_turn(self, began_at: float | None) -> float:
        """`rest`, for a batch that has awaited nothing: the loop's time stands within a turn."""
        await asyncio.sleep(0)
        return await self.rest(began_at)

    async def rest(self, began_at: float | None) -> float:
        """After a batch. Returns when the next begins. The rests of several tasks add up."""
        now = asyncio.get_running_loop().time()
        if (passed := now - self._looked_at) >= LOOK_SECONDS:
            before, self._units, self._looked_at = self._units, self._consumed(), now
            self._is_serving = self._units - before >= SERVING_UNITS_MIN * passed
        if self._is_serving and began_at is not None:
            seconds = min(REST_SECONDS_MAX, RESTED_TIMES * (now - began_at))
            self._next_at = max(now, self._next_at) + seconds
        await asyncio.sleep(self._next_at - now)
        return asyncio.get_running_loop().time()
