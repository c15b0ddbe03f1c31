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
