"""Paces the tasks that write items: restores, imports and bulk puts.

Most of a batch's cost falls on the disk and on other nodes, which the scheduler of this event loop
does not see. So while clients are served, batches are small, and each is followed by a longer rest
than it took: the busier the process, its peers or its disk, the slower its tasks. The next batch
then begins in a slice of the scheduler. Without clients, batches are large and do not wait.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from stator_core.engine.scheduling import WorkClass
from stator_node.scheduler import running_scheduler

BATCH_ITEMS = 256
BATCH_BYTES = 256 << 10
SERVING_UNITS_MIN = 20  # a second, of all tables
SERVING_DIVISOR = 8  # of a batch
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
        if self._is_serving:
            await running_scheduler().next_slice(WorkClass.JOBS)
        return asyncio.get_running_loop().time()
