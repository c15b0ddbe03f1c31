"""Tracks when one peer last confirmed a partition's setting of time to live.

The answer to every batch confirms it. A sender that delivers none sends an empty batch, but only
while the sweep has due items. `replicas/time_to_live.py` in the core has the rule.
"""

from __future__ import annotations

import math

from stator_node.features.global_tables.replication.progress import EXPIRY_WAITS
from stator_node.interfaces import Clock

ASK_SECONDS = 1.0
PATIENCE_SECONDS = 5.0


class Confirmation:
    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._version, self._confirmed_at = 0, 0.0
        self._wanted_since = math.inf  # monotonic, like the next
        self._asked_at = -math.inf
        self._obstacle = ""

    def want(self, version: int) -> float:
        """Return when this version was last confirmed, or 0, and have the peer asked again."""
        self._wanted_since = min(self._wanted_since, self._clock.monotonic())
        return self._confirmed_at if version == self._version else 0.0

    def seconds_to_ask(self) -> float:
        if self._wanted_since == math.inf:
            return math.inf
        return max(0.0, self._asked_at + ASK_SECONDS - self._clock.monotonic())

    def note_confirmed(self, version: int, sent_at: float) -> None:
        self._version, self._confirmed_at, self._wanted_since = version, sent_at, math.inf
        self._asked_at, self._obstacle = self._clock.monotonic(), ""

    def note_obstacle(self, obstacle: str) -> None:
        self._asked_at, self._obstacle = self._clock.monotonic(), obstacle.rstrip(".")

    def problem(self) -> str | None:
        is_late = self._clock.monotonic() - self._wanted_since > PATIENCE_SECONDS
        return f"{self._obstacle}. {EXPIRY_WAITS}" if is_late and self._obstacle else None
