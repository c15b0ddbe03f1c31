"""Counts keys in a process that serves items: watches its meters, and produces deltas.

Invariants: a table without insights has no watcher; a round's deltas are bounded, and what does not
fit is first in the next.
"""

from __future__ import annotations

from typing import Any, Final

from stator_core.engine.throttling.meter import Watcher
from stator_core.features.monitoring.insights import key_counter
from stator_core.features.monitoring.insights.key_counter import KeyCounter, subjects_of
from stator_core.model.tables.table import Table
from stator_node.engine.usage.deltas import Sources
from stator_node.engine.usage.meters import Meters

TOPIC: Final = "hot_keys"
DELTA_BYTES_MAX: Final = 1 << 20  # A round ends with the counter whose keys exceed this.


def attach(meters: Meters, sources: Sources) -> None:
    """Have the meters count keys. Call it before the first request."""
    counters = KeyCounters()
    meters.watcher_of = counters.watcher_of
    sources.add(TOPIC, counters.drain)


class KeyCounters:
    def __init__(self) -> None:
        self._unsent: dict[str, KeyCounter] = {}  # by setting, oldest first

    def watcher_of(self, table: Table) -> Watcher | None:
        # The setting is keyed by its text, because a string caches its hash.
        watched = {each.index_name: (repr(each.insight), each) for each in subjects_of(table)}
        untold = self._unsent

        def watch(index: str | None, key: bytes, is_write: bool, units: float, held: bool) -> None:
            if (found := watched.get(index)) is not None:
                setting, subject = found
                counting = untold.get(setting)
                if counting is None:
                    counting = untold[setting] = KeyCounter(subject)
                counting.see(key, is_write, units, held)

        return watch if watched else None

    def drain(self) -> list[Any]:
        deltas, room = [], DELTA_BYTES_MAX
        for setting in list(self._unsent):
            for delta in self._unsent.pop(setting).drain():
                deltas.append(key_counter.to_json(delta))
                room -= sum(map(len, delta.sketch.counts))
            if room <= 0:
                break
        return deltas
