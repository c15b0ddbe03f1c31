"""Decides how much longer a process waits for its peers while the whole cluster is slow.

Fixed timeouts stop a cluster that is starved of CPU time: every answer comes too late, so links are
dropped, leaders step down and requests are repeated, all of which takes more CPU time. So timeouts
are extended by a *grace* that follows the round trips of the links' PINGs.

Invariant: the grace is zero while half of the connected peers answer promptly, so one lost or sick
node is detected as fast as ever. It delays only giving up, and extends no lease for reads.

The grace needs a few round trips to grow, so a sudden stall of all processes still causes
elections.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

PROMPT_SECONDS: Final = 0.1  # A shorter round trip earns no grace.
GRACE_ROUND_TRIPS: Final = 8  # An election or a commit takes several loop iterations on each side.
GRACE_SECONDS_MAX: Final = 10.0
PEAK_KEPT: Final = 0.9  # from one answer to the next


def next_peak(peak: float, round_trip: float) -> float:
    """Return a link's longest recent round trip, after one more.

    A single answer raises it only so far, because this process may have been paused meanwhile.
    """
    return max(peak * PEAK_KEPT, min(round_trip, 2 * (peak + PROMPT_SECONDS)))


def grace_seconds(peaks: Iterable[float]) -> float:
    """Return the time to add to timeouts, from the peaks of the links that are up."""
    ranked = sorted(peaks) or [0.0]
    late = ranked[(len(ranked) - 1) // 2] - PROMPT_SECONDS
    return min(max(0.0, GRACE_ROUND_TRIPS * late), GRACE_SECONDS_MAX)
