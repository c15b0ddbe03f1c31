"""When a disk is too short for kept tables, and what purged tables will still give back."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from stator_core.engine.full_disk import RESERVE_BYTES_MAX

FREE_SHARE_MIN: Final = 0.2  # Below 15%, the supervisor moves replicas away from a node.
MARGIN_BYTES_MIN: Final = 16 << 20  # above the reserve, which may be set to 0
# Compaction gets this long to free a table's space. With compression, some of it never comes.
FREEING_SECONDS: Final = 60.0
HURRIED_FREEING_SECONDS: Final = 5.0
FREED_BYTES_PER_SECOND: Final = 50 << 20


@dataclass(frozen=True, slots=True)
class Disk:
    """A node's disk. `replica_bytes` is 0 in one process, which moves no replicas."""

    node: str
    free_bytes: int
    reserve_bytes: int
    replica_bytes: int = 0
    is_draining: bool = False

    @property
    def wanted_bytes(self) -> int:
        """How much should be free before any kept table takes room."""
        share = int(FREE_SHARE_MIN * (self.free_bytes + self.replica_bytes))
        return max(self.reserve_bytes + self._margin_bytes, share)

    @property
    def is_nearly_full(self) -> bool:
        return self.free_bytes < self.reserve_bytes + self._margin_bytes // 2

    @property
    def _margin_bytes(self) -> int:
        return min(max(self.reserve_bytes, MARGIN_BYTES_MIN), RESERVE_BYTES_MAX)


class Freeing:
    """The bytes of purged tables that one disk does not show as free yet. Times are monotonic."""

    def __init__(self) -> None:
        self._purged: list[tuple[float, int]] = []  # when compaction could be done; what is left
        self._most_free = 0  # since the last purge, because compactions make the figure swing

    def add(self, size_bytes: int, disk: Disk, now: float) -> None:
        queued = self.coming_bytes(disk, now) + size_bytes
        self._purged.append((now + queued / FREED_BYTES_PER_SECOND, size_bytes))
        self._most_free = disk.free_bytes

    def coming_bytes(self, disk: Disk, now: float) -> int:
        gained = max(0, disk.free_bytes - self._most_free)
        self._most_free += gained
        patience = HURRIED_FREEING_SECONDS if disk.is_nearly_full else FREEING_SECONDS
        earlier, self._purged = self._purged, []
        for done_at, left in earlier:
            if left > gained and now < done_at + patience:
                self._purged.append((done_at, left - gained))
            gained = max(0, gained - left)
        return sum(left for _, left in self._purged)
