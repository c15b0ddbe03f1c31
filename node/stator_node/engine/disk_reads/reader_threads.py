"""The threads that wait for the disk in place of the event loop.

A volume in a cloud answers many reads at once, each after a millisecond, so there are many threads.
An executor would do the same with two futures and a wake-up of the loop for each read.

Most of a read's cost is that its thread must take the interpreter from the loop, once when it is
woken and once when the read has ended. So while many threads are reading, a new read waits for the
first of them to end, which has the interpreter then anyway. It waits little longer than
QUEUED_SECONDS, for those reads may hang.

The loop and the threads wake each other through pipes, because a write releases the interpreter.
With a queue or `call_soon_threadsafe`, the woken side would find it taken, and sleep a second time.
Invariant: `loaded` is called by the loop, once for each `begin` whose read has ended.

A call reads one key, because one that hangs would hold up the others. Reading ahead without a
thread does not work, because RocksDB cannot say whether the page cache has all that a get needs.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import resource
import sys
import threading
import time
from collections import deque
from collections.abc import Callable
from typing import Final

from stator_node import periodic
from stator_node.engine.disk_reads.misses import Miss

THREADS_MAX: Final = 64
CLOSE_SECONDS: Final = 2.0
EAGER_THREADS: Final = 4  # While no more are reading, a new read gets a thread at once.
QUEUED_FOR_EACH: Final = 2  # For each awake thread beyond those, this many reads may wait.
QUEUED_SECONDS: Final = 0.003
# Each thread that waits for the interpreter wakes once in a switch interval. With a server's short
# one, a backlog of reads would spend more CPU time on that than on reading.
SWITCH_SECONDS: Final = 0.002
OF_THREAD: Final[int] = getattr(resource, "RUSAGE_THREAD", resource.RUSAGE_SELF)
_IGNORING_ERRORS: Final = contextlib.suppress(Exception)

Loaded = Callable[[Miss, float], None]  # gets the seconds that the load took


class _Pipe:
    """Each `wake` ends one `wait`. It closes with its last reference, so never under a thread."""

    reading_end = _writing_end = -1

    def __init__(self) -> None:
        self.reading_end, self._writing_end = os.pipe()

    def wake(self) -> None:
        os.write(self._writing_end, b"!")

    def wait(self) -> None:
        os.read(self.reading_end, 1)

    def __del__(self) -> None:
        if self.reading_end >= 0:
            os.close(self.reading_end)
            os.close(self._writing_end)


class ReaderThreads:
    """A pool that starts a thread only when it needs one and all the others are busy."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, loaded: Loaded, count_max: int = THREADS_MAX
    ) -> None:
        self._count_max = count_max
        self._loop = loop
        self._loaded = loaded
        self._queued: deque[tuple[Miss, float]] = deque()  # with the time of queueing
        self._to_threads, self._to_loop = _Pipe(), _Pipe()
        self._is_closed = False
        # An element for each thread that reads, or was woken to. Unlike `+=`, `pop` is atomic.
        self._awake: list[None] = []
        self._timer: asyncio.TimerHandle | None = None
        self._ended: deque[tuple[Miss, float]] = deque()
        self._is_woken = False  # whether the loop will look at `_ended`
        self._under_way = 0  # reads that were begun, and whose end the loop has not told
        self._usual_switch_seconds = sys.getswitchinterval()
        self._blocks_read = 0
        self.ended_count = 0  # reads that have ended, even if the loop does not know yet
        self._threads: list[threading.Thread] = []
        loop.add_reader(self._to_loop.reading_end, self._tell)

    def blocks_read(self) -> int:
        """Return a count that grows when the loop or these threads read from a device.

        The process's own count would also grow by compactions, for which no request waits.
        """
        return _own_blocks_read() + self._blocks_read

    def begin(self, miss: Miss) -> None:
        self._queued.append((miss, time.monotonic()))
        self._under_way += 1
        if self._under_way > 1:
            sys.setswitchinterval(max(SWITCH_SECONDS, self._usual_switch_seconds))
        awake = len(self._awake)
        may_wait = len(self._queued) <= (awake - EAGER_THREADS) * QUEUED_FOR_EACH
        if may_wait or awake >= self._count_max:
            self._look_later()
        else:
            self._wake_one()

    def close(self) -> None:
        """Wait a little for the reads under way: they keep the database open."""
        if self._timer is not None:
            self._timer.cancel()
        self._queued.clear()
        self._is_closed = True
        self._loop.remove_reader(self._to_loop.reading_end)
        threads, self._threads = self._threads, []
        for _ in threads:
            self._to_threads.wake()
        deadline = time.monotonic() + CLOSE_SECONDS
        for thread in threads:
            thread.join(max(0.0, deadline - time.monotonic()))

    def _wake_one(self) -> None:
        self._awake.append(None)
        if len(self._threads) < len(self._awake):
            # A daemon, so that a read that hangs does not keep the process from ending.
            thread = threading.Thread(target=self._run, name="reader", daemon=True)
            with contextlib.suppress(RuntimeError):  # At a limit of threads, the others do it.
                thread.start()
                self._threads.append(thread)
        self._to_threads.wake()

    def _look_later(self) -> None:
        if self._timer is None and self._queued:
            self._timer = self._loop.call_later(QUEUED_SECONDS, self._wake_for_old_reads)

    @periodic.timer
    def _wake_for_old_reads(self) -> None:
        self._timer, long_ago = None, time.monotonic() - QUEUED_SECONDS
        asleep = self._count_max - len(self._awake)
        old = 0
        with contextlib.suppress(IndexError):  # Threads take reads meanwhile, so do not iterate.
            while old < asleep and self._queued[old][1] <= long_ago:
                old += 1
        for _ in range(old):
            self._wake_one()
        self._look_later()

    def _run(self) -> None:
        blocks_before = _own_blocks_read()
        self._to_threads.wait()
        while not self._is_closed:
            while self._queued and (miss := self._next()) is not None:
                began = time.monotonic()
                with _IGNORING_ERRORS:  # The request's own read will raise them.
                    miss.load(*miss.arguments)
                blocks = _own_blocks_read()
                self._blocks_read += blocks - blocks_before
                blocks_before = blocks
                self._end(miss, time.monotonic() - began)
            self._awake.pop()
            self._to_threads.wait()

    def _next(self) -> Miss | None:
        try:
            return self._queued.popleft()[0]
        except IndexError:
            return None

    def _end(self, miss: Miss, seconds: float) -> None:
        self.ended_count += 1
        self._ended.append((miss, seconds))
        if not self._is_woken:
            self._is_woken = True
            self._to_loop.wake()

    def _tell(self) -> None:
        self._to_loop.wait()
        self._is_woken = False  # Cleared first, so a read that ends now wakes the loop again.
        for _ in range(len(self._ended)):
            self._under_way -= 1
            if self._under_way == 1:
                sys.setswitchinterval(self._usual_switch_seconds)
            self._loaded(*self._ended.popleft())


def _own_blocks_read() -> int:
    return resource.getrusage(OF_THREAD).ru_inblock
