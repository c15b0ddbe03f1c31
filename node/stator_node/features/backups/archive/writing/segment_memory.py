"""Bounds the bytes of the segments that a process writes at once: many small, or a few full."""

from __future__ import annotations

import asyncio
import math
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager

SHARE_BYTES = 4 << 20
SHARES = 16


class SegmentMemory:
    def __init__(self) -> None:
        self._shares = asyncio.Semaphore(SHARES)
        self._taking = asyncio.Lock()  # Without it, all could hold some shares and wait for more.

    @asynccontextmanager
    async def reserved(self, size: int) -> AsyncIterator[int]:
        """Wait for room for at least `size` bytes, and yield how many it has."""
        shares = max(1, math.ceil(size / SHARE_BYTES))
        async with AsyncExitStack() as held:
            async with self._taking:
                for _ in range(shares):
                    await held.enter_async_context(self._shares)
            yield shares * SHARE_BYTES
