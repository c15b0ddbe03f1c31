"""Tracks which requests and background work wait for which reads of one set of threads.

Invariants: a request waits no longer than WAIT_SECONDS_MAX; a read that hangs holds one thread,
however often it is asked for.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from typing import Final

from stator_core.errors import ServiceUnavailable
from stator_core.exposition import Histogram
from stator_node import machine, periodic
from stator_node.engine.disk_reads.misses import Miss
from stator_node.engine.disk_reads.reader_threads import ReaderThreads
from stator_node.pending import Pending, failed
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

logger = logging.getLogger(__name__)

WAIT_SECONDS_MAX: Final = 3.0  # A gateway has time left to ask again.
TIMER_SECONDS_MIN: Final = 0.02
REQUESTS_MAX: Final = 4_096
REQUEST_BYTES_MAX: Final = 32 * 1024 * 1024
MISSES_MAX: Final = 16_384
WARNING_SECONDS: Final = 60.0
BOUNDS: Final = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.1, 0.5, 3.0]
TOO_SLOW: Final = "The disk has not answered a read in time. Nothing was begun: try again."
TOO_MANY: Final = "Too many requests wait for reads of a disk. Nothing was begun: try again."


class _Waiter:
    __slots__ = ("lacks", "loaded", "since", "size")

    def __init__(self, lacks: int, size: int | None, since: float) -> None:
        self.lacks = lacks  # how many of its misses are not loaded yet
        self.size = size  # a request's bytes; None for background work, which has no bounds
        self.since = since
        self.loaded: Pending[None] = Pending()


class Loads:
    """The loads of one set of threads. Clients' requests and background work have one each."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, threads: type[ReaderThreads], threads_max: int
    ) -> None:
        self.threads = machine.part(threads)(loop, self._loaded, threads_max)
        self.seconds = Histogram(tuple(BOUNDS))
        self.refused = {"too_slow": 0, "too_many": 0}
        self.count = 0  # of the requests that wait
        self.loading: dict[Miss, list[_Waiter]] = {}
        self.overdue: set[Miss] = set()  # A request timed out on these, so others fail at once.
        self.is_closed = False
        self._loop = loop
        self._requests: deque[_Waiter] = deque()  # the oldest first; some have ended
        self._timer: asyncio.TimerHandle | None = None
        self._bytes = 0  # of the requests that wait
        self._warn_at = 0.0

    def for_request(self, misses: list[Miss], size: int = 0) -> Pending[None]:
        """Load one or more misses for a request of `size` bytes. Fails with ServiceUnavailable."""
        if (
            self.count >= REQUESTS_MAX
            or (self._bytes and self._bytes + size > REQUEST_BYTES_MAX)  # One may be larger.
            or len(self.loading) >= MISSES_MAX
        ):
            self.refused["too_many"] += 1
            return failed(ServiceUnavailable(TOO_MANY))
        if self.overdue and not self.overdue.isdisjoint(misses):
            self.refused["too_slow"] += 1
            return failed(ServiceUnavailable(TOO_SLOW))
        request = self._begin(misses, size)
        self._requests.append(request)
        self.count += 1
        self._bytes += size
        if self._timer is None:
            self._timer = self._loop.call_later(WAIT_SECONDS_MAX, self._give_up)
        return request.loaded

    def for_work(self, misses: list[Miss]) -> Pending[None]:
        """Load misses for this process's own work, which has no deadline and never fails."""
        return self._begin(misses, None).loaded

    def longest_wait(self, now: float) -> float:
        """Return for how many seconds the oldest waiting request has waited."""
        return now - self._requests[0].since if self._requests else 0.0

    def close(self) -> None:
        """Stop the threads. Waiters are never resumed."""
        if self._timer is not None:
            self._timer.cancel()
        self.is_closed = True
        self.threads.close()

    def _begin(self, misses: list[Miss], size: int | None) -> _Waiter:
        waiter, loading = _Waiter(len(misses), size, self._loop.time()), self.loading
        for miss in misses:
            if (waiters := loading.get(miss)) is not None:
                waiters.append(waiter)
            else:
                loading[miss] = [waiter]
                self.threads.begin(miss)
        return waiter

    def _loaded(self, miss: Miss, seconds: float) -> None:
        self.seconds.add(seconds)
        if self.overdue:
            self.overdue.discard(miss)
        for waiter in self.loading.pop(miss):
            waiter.lacks -= 1
            if not waiter.lacks and not waiter.loaded.done and not self.is_closed:
                self._end(waiter, None)
        requests = self._requests
        while requests and requests[0].loaded.done:
            requests.popleft()

    @periodic.timer
    def _give_up(self) -> None:
        """Refuse the requests that have waited for too long. Their reads go on."""
        requests, now, count = self._requests, self._loop.time(), 0
        while requests and (requests[0].loaded.done or requests[0].since + WAIT_SECONDS_MAX <= now):
            if not (request := requests.popleft()).loaded.done:
                count += 1
                self._end(request, ServiceUnavailable(TOO_SLOW))
        self._timer = None
        if requests:
            left = max(requests[0].since + WAIT_SECONDS_MAX - now, TIMER_SECONDS_MIN)
            self._timer = self._loop.call_later(left, self._give_up)
        if not count:
            return
        self.refused["too_slow"] += count
        for miss, waiting in self.loading.items():
            if any(each.loaded.done for each in waiting):
                self.overdue.add(miss)
                waiting[:] = [each for each in waiting if not each.loaded.done]
        if self._warn_at <= now:
            self._warn_at = now + WARNING_SECONDS
            logger.warning("the disk has not answered a read for %.0f s", WAIT_SECONDS_MAX)

    def _end(self, waiter: _Waiter, error: ServiceUnavailable | None) -> None:
        if waiter.size is not None:
            self.count -= 1
            self._bytes -= waiter.size
            SLOW_REQUESTS.note_wait("disk_read", self._loop.time() - waiter.since)
        try:
            if error:
                waiter.loaded.fail(error)
            else:
                waiter.loaded.resolve(None)
        except Exception:
            # A mistake of one listener must not leave the others waiting.
            logger.exception("a request or background work could not go on after its read")
