"""Decides where the next sync runs: on the event loop while the disk is quick, else in a thread.

A sync on the loop saves waking a thread, but no read is answered meanwhile: for 0.1 to 0.3 ms on a
good disk, and a second on a bad one. `group_commit.py` times every sync here, wherever it runs.
Pods must not miss heartbeats, so they always use a thread (`replicas/sync_loop.py`).

Invariant: one very slow sync moves the next ones to the thread, until quick ones have offset it.
"""

from __future__ import annotations

from collections.abc import Iterator

from stator_node.interfaces import Clock
from stator_node.pending import doubling_pauses
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

QUICK_SECONDS = 0.002  # on average. Above it, waking the thread (0.1 ms) hardly counts.
WEIGHT = 0.1  # of the newest sync in the average: forty quick ones offset a second
STALL_SECONDS_MIN = 0.001
STALL_SECONDS_MAX = 0.05


def stall_pauses() -> Iterator[float]:
    """Yield the pauses between offers of one batch to a store that stalls."""
    return doubling_pauses(STALL_SECONDS_MIN, STALL_SECONDS_MAX)


class SyncPace:
    """A moving average of how long syncs take."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._began = 0.0
        self._average = 0.0

    @property
    def is_quick(self) -> bool:
        """Whether a sync may hold up the event loop."""
        return self._average <= QUICK_SECONDS

    def begin(self) -> None:
        self._began = self._clock.monotonic()

    def end(self) -> None:
        took = self._clock.monotonic() - self._began
        SLOW_REQUESTS.note_wait("sync", took)
        self._average += (took - self._average) * WEIGHT
