"""What readers ask of a store's disk. `waiting.py` answers for a store that has one."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from stator_node.engine.disk_reads.misses import Further, NotInMemory, PointRead, Walk
from stator_node.interfaces import ItemStore
from stator_node.pending import Pending, as_pending


class DiskReads:
    """A store's disk, as requests see it. This base class is for a store without one."""

    is_watching = False  # While False, a busy process skips `begin`, which would check nothing.
    is_checking = False  # whether the present operation should call `need`

    def begin(self) -> None:
        """Decide whether to check the reads of a client's request, at its first try."""

    def begin_background(self) -> None:
        """Like `begin`, for a request that some process's background work has sent."""

    def need(
        self,
        reads: Iterable[PointRead] = (),
        walks: Iterable[Walk] = (),
        further: Further | None = None,
    ) -> None:
        """Raise NotInMemory on a miss. Call it once, if `is_checking`, before any effect."""

    def load(
        self, missing: NotInMemory, size: int = 0, *, is_background: bool = False
    ) -> Pending[None]:
        """Load what a request of `size` bytes is missing. Fails with ServiceUnavailable."""
        return as_pending(None)

    def checks_background(self) -> bool:
        """Return whether background work should call `load_background` before this step."""
        return False

    def load_background(
        self, reads: Iterable[PointRead], walks: Iterable[Walk]
    ) -> Pending[None] | None:
        """Begin to load what is not in memory. Returns None if all is."""
        return None


ALL_IN_MEMORY: Final = DiskReads()


def disk_reads_of(store: ItemStore) -> DiskReads:
    return store.disk_reads if isinstance(store.disk_reads, DiskReads) else ALL_IN_MEMORY
