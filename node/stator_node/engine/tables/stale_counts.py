"""Delays ItemCount and sizes as DynamoDB does, for `--strict`.

A table shows zeros in the first period of its life. In each later one it shows what was counted at
the period's first request. The counts are kept in memory, so a restart brings them up to date.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from stator_core.model.tables.description import NOTHING_COUNTED, TableStatistics
from stator_core.model.tables.table import Table
from stator_node.interfaces import Clock


class StaleCounts:
    def __init__(
        self,
        tables: Mapping[str, Table],
        statistics: Callable[[Table], TableStatistics],
        clock: Clock,
        period_seconds: float,
    ) -> None:
        self._tables = tables
        self._statistics = statistics
        self._clock = clock
        self._period_seconds = period_seconds
        self._shown: dict[int, tuple[float, TableStatistics]] = {}  # by identifier, and since when

    def of(self, table: Table) -> TableStatistics:
        period = (self._clock.now() - table.created) // self._period_seconds
        if period < 1:
            return NOTHING_COUNTED
        shown = self._shown.get(table.identifier)
        began = table.created + period * self._period_seconds
        if shown is None or shown[0] != began:
            living = {each.identifier for each in self._tables.values()}
            self._shown = {key: each for key, each in self._shown.items() if key in living}
            shown = self._shown[table.identifier] = began, self._statistics(table)
        return shown[1]
