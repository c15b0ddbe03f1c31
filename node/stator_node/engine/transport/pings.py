"""Decides at each sweep whether a link sends a PING, and whether its peer counts as lost.

Silence is counted in sweeps and not in seconds, so that a process that was paused blames no peer.
"""

from __future__ import annotations

from typing import Final

from stator_core.engine.starvation import PROMPT_SECONDS

SWEEP_SECONDS: Final = 0.25
# A connection is dropped after this many sweeps without a byte since a PING. A Raft leader that
# hears nobody steps down earlier (after 1.1 s), so it can still send its last messages.
SILENT_SWEEPS_MAX: Final = 5
# More links than this take turns, so that an idle pool's PINGs per process do not grow. But each
# pings often enough that the other side keeps refusing a second process with its id (`server.py`).
PINGS_PER_SWEEP: Final = 25
SWEEPS_PER_PING_MAX: Final = 4
FEW_LINKS = 11  # So many are all watched alike, whether or not anything depends on them.


def sweeps_per_ping(links: int) -> tuple[int, int]:
    """Return the sweeps between two PINGs on each of so many links.

    The second number is a multiple of the first. It holds while no request or Raft group would wait
    for the link's loss to be noticed.
    """
    turns = min(max(1, -(-links // PINGS_PER_SWEEP)), SWEEPS_PER_PING_MAX)
    return turns, turns if links <= FEW_LINKS else turns * (SWEEPS_PER_PING_MAX // turns)


class Pings:
    def __init__(self) -> None:
        self.peak_seconds = 0.0  # the longest recent round trip
        self.unanswered: int | None = None  # sweeps since a PING after which nothing came
        self._was_skipped = False  # That PING was only counted, and not sent.

    def sweep(self, *, is_due: bool, is_silent: bool, may_skip: bool) -> bool:
        """Return whether to send a PING.

        With `may_skip`, a peer that answers promptly is spared it. Its silence counts as if the
        PING had been sent, so a lost peer is detected no later.
        """
        if self.unanswered is not None and is_silent:
            self.unanswered += 1
            return is_due
        self.unanswered = 0 if is_due else None
        self._was_skipped = may_skip and not is_silent and self.peak_seconds < PROMPT_SECONDS
        return is_due and not self._was_skipped

    def is_lost(self, grace_seconds: float, requests: int = 0) -> bool:
        """While `requests` would fail with the link, only the PINGs that were sent count."""
        sweeps = (self.unanswered or 0) - (self._was_skipped and requests > 0)
        return sweeps >= SILENT_SWEEPS_MAX + int(grace_seconds / SWEEP_SECONDS)
