"""The threads that wait for the disk in place of the event loop.

A volume in a cloud answers many reads at once, each after a millisecond, so there are many threads.
An executor would do the same with two futures and a wake-up of the loop for each read.
Invariant: `loaded` is called by the loop, once for each `begin` whose read has ended.
"""

from __future__ import annotations

import asyncio
import contextlib
import resource
import threading
import time
from collections import deque
from collections.abc import Callable
from queue import SimpleQueue
from typing import Final

from stator_node.engine.disk_reads.misses import Miss

THREADS_MAX: Final = 64
CLOSE_SECONDS: Final = 2.0
OF_THREAD: Final[int] = getattr(resource, "RUSAGE_THREAD", resource.RUSAGE_SELF)

Loaded = Callable[[Miss, float], None]  # is told how many seconds the thread took


class ReaderThreads:
    """A thread is started when all others are busy."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, loaded: Loaded, count_max: int = THREADS_MAX
    ) -> None:
        self._count_max = count_max
        self._loop = loop
        self._loaded = loaded
        self._wanted: SimpleQueue[Miss | None] = SimpleQueue()  # None ends a thread
        self._ended: deque[tuple[Miss, float]] = deque()
        self._is_woken = False  # whether the loop will look at `_ended`
        self._under_way = 0
        self._blocks_read = 0
        self.ended_count = 0  # of reads, also of those that the loop has not been told
        self._threads: list[threading.Thread] = []

    def blocks_read(self) -> int:
        """Grows when the loop or one of these threads reads a device, and not the page cache.

        The process' own count would also grow by compactions, for which no request waits.
        """
        return _own_blocks_read() + self._blocks_read

    def begin(self, miss: Miss) -> None:
        self._under_way += 1
        if len(self._threads) < min(self._under_way, self._count_max):
            # A daemon, so that a read that hangs does not keep the process from ending.
            thread = threading.Thread(target=self._run, name="reader", daemon=True)
            with contextlib.suppress(RuntimeError):  # At a limit of threads, the others do it.
                thread.start()
                self._threads.append(thread)
        self._wanted.put(miss)

    def close(self) -> None:
        """Wait a little for the reads under way: they keep the database open."""
        threads, self._threads = self._threads, []
        for _ in threads:
            self._wanted.put(None)
        deadline = time.monotonic() + CLOSE_SECONDS
        for thread in threads:
            thread.join(max(0.0, deadline - time.monotonic()))

    def _run(self) -> None:
        blocks_before = _own_blocks_read()
        while (miss := self._wanted.get()) is not None:
            began = time.monotonic()
            with contextlib.suppress(Exception):  # The request's own read meets it, and tells.
                miss.load(*miss.arguments)
            blocks = _own_blocks_read()
            self._blocks_read += blocks - blocks_before
            blocks_before = blocks
            self.ended_count += 1
            self._ended.append((miss, time.monotonic() - began))
            if not self._is_woken:
                self._is_woken = True
                with contextlib.suppress(RuntimeError):  # The loop is closed: nobody waits.
                    self._loop.call_soon_threadsafe(self._tell)

    def _tell(self) -> None:
        self._is_woken = False  # First: what ends from here on wakes the loop again.
        for _ in range(len(self._ended)):
            self._under_way -= 1
            self._loaded(*self._ended.popleft())


def _own_blocks_read() -> int:
    return resource.getrusage(OF_THREAD).ru_inblock
