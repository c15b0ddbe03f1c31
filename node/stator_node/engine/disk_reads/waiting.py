"""Sets requests aside while what they read is loaded. The package's docstring has the promise.

Whoever dispatches a request calls `begin` before its operation and clears `is_checking` after it.
It catches `NotInMemory`, and tries again when `load` is resolved.
Invariants: a request waits once, and no longer than WAIT_SECONDS_MAX; a read that hangs holds one
thread, however often it is asked for.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Final

from stator_core.errors import ServiceUnavailable
from stator_core.exposition import Family, Histogram, by, one
from stator_node.engine.disk_reads.background import BackgroundReads
from stator_node.engine.disk_reads.misses import Miss, Misses, NotInMemory, PointRead, Walk
from stator_node.engine.disk_reads.reader_threads import ReaderThreads
from stator_node.interfaces import ItemStore
from stator_node.pending import Pending, failed

logger = logging.getLogger(__name__)

LOOK_SECONDS: Final = 0.02
QUIET_REQUESTS_MAX: Final = 8  # between two looks: the loop has time to check so many
COLD_SECONDS: Final = 1.0  # With fewer reads of the device, threads cost more than they save.
WAIT_SECONDS_MAX: Final = 3.0  # A gateway has time left to ask again.
REQUESTS_MAX: Final = 4_096
REQUEST_BYTES_MAX: Final = 32 * 1024 * 1024
MISSES_MAX: Final = 16_384
WARNING_SECONDS: Final = 60.0
BOUNDS: Final = (0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.1, 0.5, 3.0)
TOO_SLOW: Final = "The disk has not answered a read in time. Nothing was begun: try again."
TOO_MANY: Final = "Too many requests wait for reads of a disk. Nothing was begun: try again."


@dataclass(slots=True)
class _Request:
    lacks: int  # how many of its misses are not loaded yet
    size: int
    since: float
    loaded: Pending[None] = field(default_factory=Pending)


class DiskReads:
    """One for each process that holds items."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        misses: Misses | None = None,
        threads: type[ReaderThreads] = ReaderThreads,
    ) -> None:
        """Without `misses` the store is all in memory."""
        self.is_checking = False  # whether the present operation should call `need`
        self._loop = loop
        self._misses = misses
        self._threads = threads(loop, self._loaded)
        self._background = None if misses is None else BackgroundReads(loop, misses, threads)
        self._device_was = self._threads.blocks_read()
        self._look_at = self._cold_until = self._warn_at = 0.0
        self._checks_all = True
        self._ended_count = 0  # of the threads, at the last look
        self._begun = 0  # requests since the last look
        self._loading: dict[Miss, list[_Request]] = {}
        self._overdue: set[Miss] = set()  # A request was given up for them: no other waits.
        self._requests: deque[_Request] = deque()  # the oldest first; some have ended
        self._timer: asyncio.TimerHandle | None = None
        self._count = self._bytes = 0  # of the requests that wait
        self._seconds = Histogram(BOUNDS)
        self._refused = {"too_slow": 0, "too_many": 0}

    def serve(self, store: ItemStore) -> None:
        """Load for the background work on the store too, with threads of its own."""
        assert self._background is not None
        self._background.serve(store)

    def begin(self) -> None:
        """A request is tried for the first time: decide whether its reads are checked.

        Where the page cache answers everything, a thread costs more than the read. So all requests
        are checked only while some reach the disk, or while they are few. Otherwise one in
        LOOK_SECONDS is.
        """
        if self._misses is None:
            return
        now = self._loop.time()
        if now < self._look_at:
            self._begun += 1
            self.is_checking = self._checks_all
        else:
            device = self._threads.blocks_read()
            if self._has_hanging_read(now) or device != self._device_was:
                self._device_was, self._cold_until = device, now + COLD_SECONDS
            self._checks_all = now < self._cold_until or self._begun < QUIET_REQUESTS_MAX
            self._look_at, self._begun = now + LOOK_SECONDS, 0
            self.is_checking = True

    def need(self, reads: Iterable[PointRead] = (), walks: Iterable[Walk] = ()) -> None:
        """Raises NotInMemory. An operation calls it once, if `is_checking`, before any effect."""
        assert self._misses is not None
        self.is_checking = False
        misses = self._misses.of_keys(reads)
        for walk in walks:
            misses += self._misses.of_walk(walk)
        if misses:
            raise NotInMemory(misses)

    def load(self, misses: list[Miss], size: int = 0) -> Pending[None]:
        """Resolved when all are in memory. Fails with ServiceUnavailable.

        `size`: the bytes of the request that waits.
        """
        loading = self._loading
        if (
            self._count >= REQUESTS_MAX
            or self._bytes + size > REQUEST_BYTES_MAX
            or len(loading) >= MISSES_MAX
        ):
            self._refused["too_many"] += 1
            return failed(ServiceUnavailable(TOO_MANY))
        if self._overdue and not self._overdue.isdisjoint(misses):
            self._refused["too_slow"] += 1
            return failed(ServiceUnavailable(TOO_SLOW))
        request = _Request(len(misses), size, self._loop.time())
        self._requests.append(request)
        self._count += 1
        self._bytes += size
        for miss in misses:
            if miss in loading:
                loading[miss].append(request)
            else:
                loading[miss] = [request]
                self._threads.begin(miss)
        if self._timer is None:
            self._timer = self._loop.call_later(WAIT_SECONDS_MAX, self._give_up)
        return request.loaded

    def families(self) -> Iterator[Family]:
        said = "reads that threads have made for requests"
        yield Family("stator_disk_read_seconds", "histogram", said, self._seconds.samples({}))
        said = "requests that wait for a read of the disk"
        yield Family("stator_disk_reads_waiting", "gauge", said, one(self._count))
        said = "requests that were refused because reads of the disk were too slow or too many"
        yield Family("stator_disk_reads_refused_total", "counter", said, by("cause", self._refused))

    def close(self) -> None:
        """Before the store is closed."""
        if self._timer is not None:
            self._timer.cancel()
        self._misses = None
        self._threads.close()
        if self._background is not None:
            self._background.close()

    def _has_hanging_read(self, now: float) -> bool:
        """A request waits long also where the processor is busy, but then reads go on ending."""
        ended_before, self._ended_count = self._ended_count, self._threads.ended_count
        waited = now - self._requests[0].since if self._requests else 0.0
        return waited >= (LOOK_SECONDS if ended_before == self._ended_count else COLD_SECONDS)

    def _loaded(self, miss: Miss, seconds: float) -> None:
        self._seconds.add(seconds)
        self._overdue.discard(miss)
        for request in self._loading.pop(miss):
            request.lacks -= 1
            if not request.lacks and not request.loaded.done and self._misses is not None:
                self._end(request, None)
        requests = self._requests
        while requests and requests[0].loaded.done:
            requests.popleft()

    def _give_up(self) -> None:
        """Refuse the requests that have waited for too long. Their reads go on."""
        requests, now, count = self._requests, self._loop.time(), 0
        while requests and (requests[0].loaded.done or requests[0].since + WAIT_SECONDS_MAX <= now):
            if not (request := requests.popleft()).loaded.done:
                count += 1
                self._end(request, ServiceUnavailable(TOO_SLOW))
        self._timer = None
        if requests:
            left = max(requests[0].since + WAIT_SECONDS_MAX - now, LOOK_SECONDS)
            self._timer = self._loop.call_later(left, self._give_up)
        if not count:
            return
        self._refused["too_slow"] += count
        self._checks_all, self._cold_until = True, now + WAIT_SECONDS_MAX
        for miss, waiting in self._loading.items():
            if any(each.loaded.done for each in waiting):
                self._overdue.add(miss)
                waiting[:] = [each for each in waiting if not each.loaded.done]
        if self._warn_at <= now:
            self._warn_at = now + WARNING_SECONDS
            logger.warning("the disk has not answered a read for %.0f s", WAIT_SECONDS_MAX)

    def _end(self, request: _Request, error: ServiceUnavailable | None) -> None:
        self._count -= 1
        self._bytes -= request.size
        try:
            request.loaded.fail(error) if error else request.loaded.resolve(None)
        except Exception:
            # A mistake of one listener must not leave the other requests waiting.
            logger.exception("a request could not go on after its read")
