"""Measures how long a process' syncs take, counting only the time in which it was running.

A process that was starved or stopped finds afterwards that its last sync began long ago, which says
nothing about its disk. So a sync's time is counted in calls of `look`, not read from a clock.
The time in which RocksDB's write slowdown holds a sync back is not the disk's either.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Final

from stator_core.engine.hanging_disk import OVERDUE_SECONDS
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

LOOK_SECONDS: Final = 0.25
REMEMBERED_LOOKS: Final = 20  # five seconds


class SyncTimes:
    """Call `look` every LOOK_SECONDS. A sync that no look has met twice counts as instant."""

    def __init__(self, now: Callable[[], float] = float) -> None:
        """`now` is only for `take_mean_seconds`."""
        self._now = now
        self._began_at = self._sum_seconds = 0.0
        self._ended = self._throttled_before = 0
        self.is_syncing = False
        self.begun = 0  # how many syncs have begun
        self.waited_seconds = 0.0  # for the sync under way, as of the last look
        self.throttled: Callable[[], int] = int  # counts the writes that the slowdown has refused
        self._throttled = 0  # that count at the last look
        self._total_seconds = 0.0  # of the sync under way, including the slowdown
        self._seen = 0  # `begun` at the last look
        self._recent: deque[float] = deque([0.0], REMEMBERED_LOOKS)

    @property
    def slowest_seconds(self) -> float:
        """The longest wait for one sync in the last seconds."""
        return max(self._recent)

    @property
    def is_overdue(self) -> bool:
        """Whether the sync under way takes so long that the disk should get no bulk work."""
        return self._total_seconds >= OVERDUE_SECONDS

    def begin(self) -> None:
        self.is_syncing = True
        self.begun += 1
        self._began_at = self._now()

    def end(self) -> None:
        self.is_syncing = False
        self._ended += 1
        seconds = self._now() - self._began_at
        self._sum_seconds += seconds
        SLOW_REQUESTS.note_wait("sync", seconds)

    def take_mean_seconds(self) -> float | None:
        """Return the mean time, by the clock, of the syncs that have ended since the last call.

        Returns None if there were none, or if the slowdown has held one back.
        """
        if not self._ended:
            return None
        mean, self._sum_seconds, self._ended = self._sum_seconds / self._ended, 0.0, 0
        before, self._throttled_before = self._throttled_before, self.throttled()
        return mean if self._throttled_before == before else None

    def look(self) -> None:
        is_same_sync = self.is_syncing and self.begun == self._seen
        before, self._throttled = self._throttled, self.throttled()
        is_the_disk = is_same_sync and self._throttled == before
        self._total_seconds = self._total_seconds + LOOK_SECONDS if is_same_sync else 0.0
        self.waited_seconds = self.waited_seconds + LOOK_SECONDS if is_the_disk else 0.0
        self._seen = self.begun
        self._recent.append(self.waited_seconds)
