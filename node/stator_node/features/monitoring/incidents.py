"""Counts the seconds in which a node is silent or a part has a problem, as samples of usage.

So the history of minutes keeps them within its bounds, and through a change of supervisor.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

from stator_core.features.monitoring.last_hour import incident_sample
from stator_core.model.samples import Point, Sample, Series
from stator_node import periodic
from stator_node.engine.usage.deltas import ROUND_SECONDS
from stator_node.interfaces import Clock

LOOK_SECONDS: Final = 1.0
KEPT_MAX: Final = 1_000  # while nobody takes the samples


class Incidents:
    """`present` gives the name and the place of all that is wrong now."""

    def __init__(self, present: Callable[[], Iterable[tuple[str, str]]], clock: Clock) -> None:
        self._present = present
        self._clock = clock
        self._looked_at = clock.monotonic()
        self._untold: dict[Series, Point] = {}

    async def run(self) -> None:
        """Look between the rounds too, because a node can restart within one."""
        await periodic.every(LOOK_SECONDS, self.look)

    def look(self) -> None:
        before, self._looked_at = self._looked_at, self._clock.monotonic()
        seconds = min(self._looked_at - before, ROUND_SECONDS)
        for name, where in self._present():
            series, point = incident_sample(name, where, seconds, self._clock.now())
            if series in self._untold:
                self._untold[series] = self._untold[series].plus(point)
            elif len(self._untold) < KEPT_MAX:
                self._untold[series] = point

    def samples(self) -> list[Sample]:
        """Return what is new since the last call."""
        self.look()
        untold, self._untold = self._untold, {}
        return list(untold.items())
