"""Bounds the memory that the batches of all feed consumers of a process take together.

Each batch has a limit of its own, but a pod has a consumer for each partition and each index,
Region or group of a trigger. While a target is unavailable, all of its consumers hold full batches.
Once the budget is used up, further batches end early. No consumer waits for memory, because a
target that never answers would then stop all others.
"""

from __future__ import annotations

import asyncio
from typing import Final
from weakref import WeakKeyDictionary

PROCESS_BYTES_MAX: Final = 64 << 20
BATCH_BYTES_MIN: Final = 128 << 10  # So much is always allowed, and at least one record.

_totals: WeakKeyDictionary[asyncio.AbstractEventLoop, int] = WeakKeyDictionary()


class BatchMemory:
    """One consumer's part of the budget. It must `hold` 0 when its batch is gone."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self.size = 0

    def hold(self, size: int) -> bool:
        """Note that the consumer's batch has `size` bytes. Return whether it may still grow."""
        if size != self.size:
            _totals[self._loop] = _totals.get(self._loop, 0) + size - self.size
            self.size = size
        return size < BATCH_BYTES_MIN or _totals[self._loop] < PROCESS_BYTES_MAX
