"""Predicts from the gaps between a leader's writes whether another will follow soon.

If so, its append will carry the commit index and stand in for a heartbeat. The group then needs no
commit notice, and does not go quiet between two writes. A wrong guess only delays the notice.
"""

from __future__ import annotations

from typing import Final

from stator_core.raft.settings import Settings
from stator_core.raft.state import LONG_AGO

WEIGHT: Final = 1 / 16  # of the newest gap in the mean, so a group is steady after a dozen writes
# Of a heartbeat interval. With such a mean gap, three writes in four come before the heartbeat.
STEADY_SHARE: Final = 0.75
GAPS_AWAITED: Final = 4  # Among writes at random times, one gap in fifty is longer.


class WriteGaps:
    """The moving average of one group's gaps, in milliseconds."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._written_at = self._diverted_at = LONG_AGO
        self._steady_max = STEADY_SHARE * settings.heartbeat_interval
        self._mean = 2 * self._steady_max

    def note_diverted_read(self, now: int) -> None:
        """Have the next writes announced, because a gateway waits for a follower to catch up.

        Without notices a follower always lacks the last commit, and the gateway's eventual reads
        would stay at the leader (`cluster_client/recent_keys.py`).
        """
        self._diverted_at = now

    def note_write(self, now: int) -> int | None:
        """Return by when the next write is expected, or None if this one must be announced."""
        longest = self._settings.heartbeat_interval
        gap, self._written_at = now - self._written_at, now
        self._mean = min(self._mean + (gap - self._mean) * WEIGHT, 2 * self._steady_max)
        if self._mean > self._steady_max or now < self._diverted_at + longest:
            return None
        patience = self._settings.commit_notice_delay + int(GAPS_AWAITED * self._mean)
        return now + min(patience, longest)
