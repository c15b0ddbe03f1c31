"""Decides when a slow eventual read also asks a second replica."""

from __future__ import annotations

import asyncio
from typing import Final, Protocol

from stator_node import periodic
from stator_node.interfaces import Clock

HEDGE_SECONDS: Final = 0.05  # how long an eventual read waits before it asks a second replica
HEDGE_LOOK_SECONDS: Final = 0.01
# Each eventual read earns a fraction of a hedge, and only a few can be saved up. When every replica
# is slow, twice the load would not help.
HEDGES_PER_READ: Final = 0.05
HEDGES_SAVED_MAX: Final = 20.0
# A read of a recent write waits longer for the leader, because its hedge may lack that write. Many
# hedges are saved up, so that all such reads can leave a leader that has frozen.
LEADER_HEDGE_SECONDS: Final = 0.25
LEADER_HEDGES_SAVED_MAX: Final = 2_000.0


class SlowRead(Protocol):
    def hedge(self, now: float) -> bool:
        """Ask a second replica. Return whether there was one."""


class Hedges:
    """Sends slow eventual reads to a second replica, within a budget."""

    def __init__(
        self, clock: Clock, loop: asyncio.AbstractEventLoop, seconds: float, saved_max: float
    ) -> None:
        self._seconds = seconds
        self._clock = clock
        self._loop = loop
        self._due: dict[SlowRead, float] = {}  # the oldest first
        self._looking = False
        self._saved = self._saved_max = saved_max

    def watch(self, call: SlowRead, now: float) -> None:
        """Hedge the call when its time is over, unless `forget` comes first."""
        if self._saved < self._saved_max:
            self._saved = min(self._saved_max, self._saved + HEDGES_PER_READ)
        self._due[call] = now + self._seconds
        if not self._looking:
            self._looking = True
            self._loop.call_later(self._seconds, self._look)

    def forget(self, call: SlowRead) -> None:
        self._due.pop(call, None)

    @periodic.timer
    def _look(self) -> None:
        """Hedge the calls that are due. One timer serves all, since few reads wait so long."""
        now = self._clock.monotonic()
        while self._due:
            call, at = next(iter(self._due.items()))
            if at > now:
                self._loop.call_later(max(HEDGE_LOOK_SECONDS, at - now), self._look)
                return
            del self._due[call]
            if self._saved >= 1 and call.hedge(now):
                self._saved -= 1
        self._looking = False
