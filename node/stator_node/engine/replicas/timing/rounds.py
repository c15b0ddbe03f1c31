"""Decides whether a log write waits for its pod's next round, to share that round's sync.

At a few hundred writes a second nearly each would get a sync of its own, which costs more CPU time
than the write. Rounds end at multiples of `round_interval` in the agreed time. So all pods sync at
the same moments, and a write waits once, however many replicas it has.

Each second is planned from the one before. Nothing waits in these cases:

- The writes that this pod leads do not overlap, as those of one client never do.
- There are too few writes to share a round, or so many that they share their syncs anyway.
- Fewer writes arrive than before. That is how clients show that wait for each answer, and whose
  throughput rounds would lower. Rounds then pause for some seconds.

No safety rests on this module, because to Raft a round is only a slower disk.
"""

from __future__ import annotations

from typing import Final

from stator_core.raft.raft import Raft
from stator_core.raft.settings import Settings

WRITES_PER_OVERLAP: Final = 20  # of `round_rate_min`
RATE_MAX: Final = 1_500
RATE_KEPT_MIN: Final = 0.85
WRITES_MISSING_BY_CHANCE: Final = 15
RETRY_SECONDS: Final = 10  # A pause ends at a multiple of this, and so on all pods together.


class Rounds:
    """One for each pod. Times are milliseconds of the agreed time."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._second = 0
        self._writes = self._overlaps = 0  # in that second
        self._has_rounds = False
        self._writes_expected = 0.0  # at least, in a second with rounds
        self._paused_in = -1  # the number of a period of RETRY_SECONDS
        self._proposer: Raft | None = None  # of this pod's latest proposal
        self._proposed_index = 0

    def note_proposal(self, raft: Raft) -> None:
        """Count a leader's new entry as overlapping if the pod's previous one is not applied."""
        if self._proposer is not None and self._proposer.applied_index < self._proposed_index:
            self._overlaps += 1
        self._proposer, self._proposed_index = raft, raft.last_index

    def note_write(self, now: int) -> int:
        """Count a write to a log, and return for how many milliseconds it may wait."""
        if now // 1000 != self._second:
            self._plan(now // 1000)
        self._writes += 1
        if not self._has_rounds:
            return 0
        if self._writes + WRITES_MISSING_BY_CHANCE < self._writes_expected * (now % 1000) / 1000:
            return 0
        interval = self._settings.round_interval
        return interval - now % interval

    def _plan(self, second: int) -> None:
        if self._has_rounds and self._writes < self._writes_expected:
            self._paused_in = self._second // RETRY_SECONDS
        rate_min = self._settings.round_rate_min
        self._has_rounds = (
            second == self._second + 1
            and second // RETRY_SECONDS != self._paused_in
            and rate_min <= self._writes <= RATE_MAX
            and self._overlaps >= rate_min // WRITES_PER_OVERLAP
        )
        self._writes_expected = RATE_KEPT_MIN * self._writes
        self._second, self._writes, self._overlaps = second, 0, 0
