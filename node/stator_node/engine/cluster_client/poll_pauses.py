"""The pauses between a view's polls. One that ends late shows that the process was frozen."""

from __future__ import annotations

import math

from stator_node import periodic
from stator_node.interfaces import Clock

LATE_SECONDS = 1.0  # A poll has as long, so a busy process is believed no less than a slow network.


class PollPauses:
    def __init__(self, clock: Clock, seconds: float) -> None:
        self._clock, self._seconds = clock, seconds
        self._began_at = math.inf  # of the pause that is under way
        self._thawed_at = -math.inf

    async def pause(self) -> None:
        self._began_at = self._clock.monotonic()
        try:
            await periodic.tick(self._seconds)
        finally:
            if self._is_late():
                self._thawed_at = self._clock.monotonic()
            self._began_at = math.inf

    def was_just_frozen(self) -> bool:
        """The first answers after a freeze may be from before it, so this lasts for two polls."""
        return self._is_late() or self._clock.monotonic() < self._thawed_at + 2 * self._seconds

    def _is_late(self) -> bool:
        return self._clock.monotonic() > self._began_at + self._seconds + LATE_SECONDS
