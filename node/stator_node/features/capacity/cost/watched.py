"""Counts the seconds of each minute in which metrics were taken, as the series `WATCHED`.

A table without traffic has no points, and nor has one that nobody watched. An estimate of cost
tells the two apart by this series, so it is kept from the start, before anyone asks for one.
"""

from __future__ import annotations

from typing import Any, Final

from stator_core.model import samples
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import Clock

WATCHED: Final = samples.series(f"{samples.UNLISTED}MeasuredSeconds")


class WatchedSeconds:
    def __init__(self, catalog: Catalog, clock: Clock) -> None:
        self._catalog, self._clock = catalog, clock
        self._told = clock.monotonic()

    def take(self) -> list[Any]:
        """Return the seconds since the last call, as a sample of `WATCHED` in JSON."""
        before, self._told = self._told, self._clock.monotonic()
        sample = WATCHED, samples.value(self._told - before)
        return [samples.to_json(sample)] if self._catalog.tables else []
