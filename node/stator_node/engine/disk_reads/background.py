"""Brings into memory what background work is about to read, in threads of its own.

    await load_range(store, "changes", start, end)
    ...  # Check the lease, the range and the table again: anything may have happened meanwhile.
    found = store.cursor("changes", start, end).take(count)

Nothing is awaited where the bytes are in memory. Unlike a client's request, background work is
never refused: it waits for as long as the disk takes. It needs no bound, since each piece of work
waits for one load at a time. A wait ends the scheduler's slice, so load before asking for one.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final

from stator_node.engine.disk_reads.misses import Miss, Misses, PointRead, Walk
from stator_node.engine.disk_reads.reader_threads import ReaderThreads
from stator_node.interfaces import Family, ItemStore
from stator_node.pending import Pending, wait

logger = logging.getLogger(__name__)

THREADS_MAX: Final = 16
STEP_BYTES: Final = 256 * 1024  # more than a slice of the scheduler reads
AHEAD_BYTES: Final = 768 * 1024  # so that a long walk does not wait before every step
LOOK_SECONDS: Final = 0.02
WARM_CHECKS_MAX: Final = 2  # in LOOK_SECONDS, while no device is read
COLD_SECONDS: Final = 10.0  # A walk that gets little time reads the device seldom.
_ATTRIBUTE: Final = "background_reads"


@dataclass(slots=True)
class _Waiter:
    lacks: int  # how many of its misses are not loaded yet
    loaded: Pending[None] = field(default_factory=Pending)


class BackgroundReads:
    """One for each store that has a disk."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        misses: Misses,
        threads: type[ReaderThreads] = ReaderThreads,
    ) -> None:
        self._loop = loop
        self._misses: Misses | None = misses  # None: closed
        self._threads = threads(loop, self._loaded, THREADS_MAX)
        self._device_was = self._threads.blocks_read()
        self._look_at = self._cold_until = 0.0
        self._checks_left = 0
        self._loading: dict[Miss, list[_Waiter]] = {}

    def serve(self, store: ItemStore) -> None:
        """Have this module's functions find it by the store whose misses it knows."""
        setattr(store, _ATTRIBUTE, self)

    def misses(self, reads: Iterable[PointRead], walks: Iterable[Walk]) -> list[Miss]:
        if self._misses is None or not self._is_checking():
            return []
        misses = self._misses.of_keys(reads)
        for walk in walks:
            misses += self._misses.of_walk(walk)
        return misses

    def load(self, misses: list[Miss]) -> Pending[None]:
        """Resolved when the reads of all of at least one have ended. It never fails."""
        waiter = _Waiter(len(misses))
        for miss in misses:
            if miss in self._loading:
                self._loading[miss].append(waiter)
            else:
                self._loading[miss] = [waiter]
                self._threads.begin(miss)
        return waiter.loaded

    def close(self) -> None:
        """Before the store is closed. Work that waits is not continued."""
        self._misses = None
        self._threads.close()

    def _is_checking(self) -> bool:
        """While the page cache answers everything, most checks are left out, for they take time."""
        now, device = self._loop.time(), self._threads.blocks_read()
        if device != self._device_was:
            self._device_was, self._cold_until = device, now + COLD_SECONDS
        if now >= self._look_at:
            self._look_at, self._checks_left = now + LOOK_SECONDS, WARM_CHECKS_MAX
        self._checks_left -= 1
        # A read that hangs is not counted as one of the device until it ends.
        return self._checks_left >= 0 or now < self._cold_until or bool(self._loading)

    def _loaded(self, miss: Miss, _seconds: float) -> None:
        for waiter in self._loading.pop(miss):
            waiter.lacks -= 1
            if not waiter.lacks and self._misses is not None:
                try:
                    waiter.loaded.resolve(None)
                except Exception:
                    # A mistake of one listener must not leave the others waiting.
                    logger.exception("background work could not go on after its read")


def loading(
    store: ItemStore, reads: Iterable[PointRead] = (), walks: Iterable[Walk] = ()
) -> Pending[None] | None:
    """Begin to load what is not in memory, for work that is no coroutine. None: nothing lacks."""
    background: BackgroundReads | None = getattr(store, _ATTRIBUTE, None)
    if background is None or not (misses := background.misses(reads, walks)):
        return None
    return background.load(misses)


async def load(
    store: ItemStore, reads: Iterable[PointRead] = (), walks: Iterable[Walk] = ()
) -> bool:
    """Have these keys and walks in memory. True: it has waited. It raises nothing."""
    if (loaded := loading(store, reads, walks)) is not None:
        await wait(loaded)
    return loaded is not None


async def load_range(
    store: ItemStore,
    family: Family,
    start: bytes,
    end: bytes,
    size: int = STEP_BYTES,
    *,
    reverse: bool = False,
) -> bool:
    """`load` the first `size` bytes of [start, end), or in reverse the last."""
    return await load(store, (), (next_part(family, start, end, size, reverse=reverse),))


def next_part(
    family: Family, start: bytes, end: bytes, size: int = STEP_BYTES, *, reverse: bool = False
) -> Walk:
    """A step of a walk. One of less than STEP_BYTES is taken for the only one."""
    return Walk(family, start, end, reverse, size, AHEAD_BYTES if size >= STEP_BYTES else 0)
