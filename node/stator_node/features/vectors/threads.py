"""The threads of a process for searches and merges, and those that build graphs.

None starts before its first work. A thread of merely lower priority still takes a core for
milliseconds at a time, so a graph is built on idle cores alone, unless searches wait for it.
"""

from __future__ import annotations

import asyncio
import importlib
import logging
import os
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Final

from stator_core.errors import ThrottlingException

logger = logging.getLogger(__name__)


SEARCH_THREADS_MAX: Final = 4
SEARCHES_WAITING_MAX: Final = 256
TOO_MANY: Final = "Too many searches are waiting at this node. Try again."


class Threads:
    def __init__(self) -> None:
        count = max(2, min(SEARCH_THREADS_MAX, os.cpu_count() or 1))
        self._quick = ThreadPoolExecutor(count, "vector-search")
        self._slow = ThreadPoolExecutor(1, "vector-graph")
        self._idle = ThreadPoolExecutor(1, "vector-idle", _run_on_idle_cores)
        self._searches = 0
        self._has_libraries = False

    async def import_libraries(self) -> None:
        """Import NumPy and FAISS in a thread.

        Call it before anything of `arrays/` is imported, which would hold the event loop for long.
        """
        if not self._has_libraries:
            await self.run(lambda: importlib.import_module(f"{__package__}.arrays.merging"))
            from stator_node.features.vectors.arrays.graph import HAS_FAISS

            if not HAS_FAISS and not self._has_libraries:
                logger.warning("faiss-cpu is not installed, so a search scores every vector")
            self._has_libraries = True

    async def search[T](self, work: Callable[[], T]) -> T:
        """Run a search in a thread. Raises ThrottlingException if too many wait."""
        if self._searches >= SEARCHES_WAITING_MAX:
            raise ThrottlingException(TOO_MANY)
        self._searches += 1
        try:
            return await self.run(work)
        finally:
            self._searches -= 1

    async def run[T](self, work: Callable[[], T]) -> T:
        return await asyncio.get_running_loop().run_in_executor(self._quick, work)

    async def build[T](self, work: Callable[[], T]) -> T:
        """Run a build in the builds' thread, after those before it."""
        return await asyncio.get_running_loop().run_in_executor(self._slow, work)

    def when_idle(self, work: Callable[[], None]) -> None:
        """Run work on an idle core, and wait until it is done. Call it from a build's thread."""
        self._idle.submit(work).result()

    def later(self, work: Callable[[], None]) -> None:
        """Run work in turn with the builds, without waiting for it."""
        asyncio.get_running_loop().run_in_executor(self._slow, work)

    def close(self) -> None:
        for each in (self._quick, self._slow, self._idle):
            each.shutdown(wait=False, cancel_futures=True)


def _run_on_idle_cores() -> None:
    if sys.platform == "linux":  # Only there does a thread have a policy of its own.
        with suppress(OSError):
            os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
