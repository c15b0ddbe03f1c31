"""Brings into memory what background work is about to read, in threads of its own.

    await load_range(store, "changes", start, end)
    ...  # Check the lease, the range and the table again: anything may have happened meanwhile.
    found = store.cursor("changes", start, end).take(count)

Nothing is awaited where the bytes are in memory. Unlike a client's request, background work is
never refused: it waits for as long as the disk takes. It needs no bound, since each piece of work
waits for one load at a time. A wait ends the scheduler's slice, so ask for a new one after it.

Sixteen reads that hang stop all background work, and the catching up of followers.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from typing import Final

from stator_node.engine.disk_reads.loads import Loads
from stator_node.engine.disk_reads.misses import Misses, PointRead, Walk, misses_of
from stator_node.engine.disk_reads.reader_threads import ReaderThreads
from stator_node.engine.disk_reads.store_reads import disk_reads_of
from stator_node.interfaces import Family, ItemStore, KeyRange
from stator_node.pending import Pending

THREADS_MAX: Final = 16
STEP_BYTES: Final = 256 * 1024  # more than a slice of the scheduler reads
STEP_BYTES_MAX: Final = 16 * 1024 * 1024
AHEAD_BYTES: Final = 768 * 1024  # so that a long scan does not wait before every step
LOOK_SECONDS: Final = 0.02
WARM_CHECKS_MAX: Final = 2  # in LOOK_SECONDS, while no device is read
COLD_SECONDS: Final = 10.0  # A scan that gets little time reads the device seldom.


class BackgroundReads:
    """Decides when background work checks for misses, and loads them. One per store on disk."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, misses: Misses, threads: type[ReaderThreads]
    ) -> None:
        self.loads = Loads(loop, threads, THREADS_MAX)
        self._loop = loop
        self._misses = misses
        self._device_was = self.loads.threads.blocks_read()
        self._look_at = self._cold_until = 0.0
        self._checks_left = 0

    def is_checking(self) -> bool:
        """Return whether to check now. Checks take time, so few are made while no disk is read."""
        now, device = self._loop.time(), self.loads.threads.blocks_read()
        if device != self._device_was:
            self._device_was, self._cold_until = device, now + COLD_SECONDS
        if now >= self._look_at:
            self._look_at, self._checks_left = now + LOOK_SECONDS, WARM_CHECKS_MAX
        self._checks_left -= 1
        # A hanging read shows in the device's count only when it ends, so count loads under way.
        is_cold = now < self._cold_until or bool(self.loads.loading)
        return (is_cold or self._checks_left >= 0) and not self.loads.is_closed

    def loading(self, reads: Iterable[PointRead], walks: Iterable[Walk]) -> Pending[None] | None:
        misses = misses_of(self._misses, reads, walks)
        return self.loads.for_work(misses) if misses else None


class ReadAhead:
    """Keeps the next part of one long scan in memory, with a check every few steps."""

    def __init__(self, store: ItemStore, size: int = STEP_BYTES) -> None:
        """`size`: how many bytes a check covers, unless the steps turn out to be larger."""
        self._store = store
        self._size = size
        self._covered = self._step_bytes = 0

    def note(self, size: int) -> None:
        """Note that a step of the scan has read `size` bytes."""
        self._covered -= size
        self._step_bytes = size

    async def load(self, *rest: KeyRange) -> bool:
        """Load ahead in the remaining ranges before a step. Return whether that had to wait."""
        size = min(max(self._size, 4 * self._step_bytes), STEP_BYTES_MAX)
        disk = disk_reads_of(self._store)
        if 2 * self._covered > size or not disk.checks_background():
            return False
        self._covered = size
        return await _waited(disk.load_background((), [next_part(*each, size) for each in rest]))


def loading(
    store: ItemStore, reads: Iterable[PointRead] = (), walks: Iterable[Walk] = ()
) -> Pending[None] | None:
    """Like `load`, for callers that cannot await. Returns None if nothing needs loading."""
    disk = disk_reads_of(store)
    return disk.load_background(reads, walks) if disk.checks_background() else None


async def load(
    store: ItemStore, reads: Iterable[PointRead] = (), walks: Iterable[Walk] = ()
) -> bool:
    """Bring these keys and scans into memory, and return whether that had to wait.

    Without a check, neither iterable is consumed. Raises only what the iterables raise.
    """
    return await _waited(loading(store, reads, walks))


async def load_range(
    store: ItemStore, family: Family, start: bytes, end: bytes, size: int = STEP_BYTES
) -> bool:
    """`load` the first `size` bytes of [start, end)."""
    return await load(store, (), (next_part(family, start, end, size),))


def next_part(family: Family, start: bytes, end: bytes, size: int = STEP_BYTES) -> Walk:
    """Return the scan of one step. It loads ahead unless it is smaller than STEP_BYTES."""
    return Walk(family, start, end, False, size, AHEAD_BYTES if size >= STEP_BYTES else 0)


async def _waited(loaded: Pending[None] | None) -> bool:
    if loaded is not None:
        await loaded
    return loaded is not None
