"""Sets requests aside while what they read is loaded. The package's docstring has the promise.

Whoever dispatches a request calls `begin` before its operation, if `is_watching`, and clears
`is_checking` after it. It catches `NotInMemory`, and tries again when `load` is resolved.
The second try is not checked.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator
from typing import Final

from stator_core.exposition import Family, by, one
from stator_node.engine.disk_reads.background import BackgroundReads
from stator_node.engine.disk_reads.loads import Loads
from stator_node.engine.disk_reads.misses import (
    Further,
    Miss,
    Misses,
    NotInMemory,
    PointRead,
    Walk,
    misses_of,
)
from stator_node.engine.disk_reads.reader_threads import THREADS_MAX, ReaderThreads
from stator_node.engine.disk_reads.store_reads import DiskReads
from stator_node.interfaces import ItemStore
from stator_node.pending import Pending, after

LOOK_SECONDS: Final = 0.02
QUIET_REQUESTS_MAX: Final = 8  # between two looks: the loop has time to check so many
COLD_SECONDS: Final = 1.0  # With fewer reads of the device, threads cost more than they save.


class ThreadedReads(DiskReads):
    """The `DiskReads` of a process that holds items on a disk."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        misses: Misses,
        threads: type[ReaderThreads] = ReaderThreads,
    ) -> None:
        self.is_watching, self.is_checking = True, False
        self._loop = loop
        self._misses = misses
        self._loads = Loads(loop, threads, THREADS_MAX)
        self._background = BackgroundReads(loop, misses, threads)
        self._device_was = self._loads.threads.blocks_read()
        self._look_at = self._cold_until = 0.0
        self._checks_all = True
        self._ended_count = 0  # of the threads, at the last look
        self._begun = 0  # requests since the last look

    def serve(self, store: ItemStore) -> None:
        """Have the store's readers ask this object."""
        store.disk_reads = self

    def begin(self) -> None:
        """Check every request while the device is being read, or while requests are few.

        Otherwise check one in LOOK_SECONDS: a thread costs more than a read of the page cache.
        """
        now = self._loop.time()
        if now < self._look_at:
            self._begun += 1
            self.is_checking = self._checks_all
            if self._begun == QUIET_REQUESTS_MAX and not self._checks_all:
                self.is_watching = False
                self._loop.call_at(self._look_at, self._watch_again)
        elif not self._loads.is_closed:
            device = self._loads.threads.blocks_read()
            if self._has_hanging_read(now) or device != self._device_was:
                self._device_was, self._cold_until = device, now + COLD_SECONDS
            self._checks_all = now < self._cold_until or self._begun < QUIET_REQUESTS_MAX
            self._look_at, self._begun = now + LOOK_SECONDS, 0
            self.is_checking = True

    def _watch_again(self) -> None:
        self.is_watching = True

    def begin_background(self) -> None:
        self.is_checking = self._background.is_checking()

    def checks_background(self) -> bool:
        return self._background.is_checking()

    def load_background(
        self, reads: Iterable[PointRead], walks: Iterable[Walk]
    ) -> Pending[None] | None:
        return self._background.loading(reads, walks)

    def need(
        self,
        reads: Iterable[PointRead] = (),
        walks: Iterable[Walk] = (),
        further: Further | None = None,
    ) -> None:
        self.is_checking = False
        if misses := misses_of(self._misses, reads, walks):
            raise NotInMemory(misses, further)
        if further is not None and (misses := self._next_misses(further)):
            raise NotInMemory(misses, further)

    def _next_misses(self, further: Further) -> list[Miss]:
        return next(filter(None, map(self._misses.of_keys, further)), [])

    def load(
        self, missing: NotInMemory, size: int = 0, *, is_background: bool = False
    ) -> Pending[None]:
        loads = self._background.loads if is_background else self._loads
        loaded, further = loads.for_request(missing.misses, size), missing.further
        if further is None:
            return loaded

        def load_further() -> Pending[None] | None:
            misses = self._next_misses(further)
            return after(loads.for_request(misses, size), load_further) if misses else None

        return after(loaded, load_further)

    def families(self) -> Iterator[Family]:
        own, other = self._loads, self._background.loads
        said = "reads that threads have made for requests"
        yield Family("stator_disk_read_seconds", "histogram", said, own.seconds.samples({}))
        said = "requests that wait for a read of the disk"
        yield Family("stator_disk_reads_waiting", "gauge", said, one(own.count + other.count))
        said = "requests that were refused because reads of the disk were too slow or too many"
        refused = {cause: count + other.refused[cause] for cause, count in own.refused.items()}
        yield Family("stator_disk_reads_refused_total", "counter", said, by("cause", refused))

    def close(self) -> None:
        """Stop loading and checking, before the store is closed. Waiters are never resumed."""
        self._look_at = 0.0
        self._loads.close()
        self._background.loads.close()

    def _has_hanging_read(self, now: float) -> bool:
        """Return whether a read seems to hang. While reads end, the CPU may just be busy."""
        loads = self._loads
        ended_before, self._ended_count = self._ended_count, loads.threads.ended_count
        usual = LOOK_SECONDS if ended_before == self._ended_count else COLD_SECONDS
        return bool(loads.overdue) or loads.longest_wait(now) >= usual
