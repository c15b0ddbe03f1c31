"""Raises the warm throughput of on-demand tables after a busy minute, and reports allowances.

A sink of samples where the catalog is. What it decides is `stator_core.engine.throttling.peaks`.
"""

from __future__ import annotations

import asyncio
import logging
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Final

from stator_core.engine.throttling.allowance import DIRECTIONS, allowance
from stator_core.engine.throttling.meter import budgets_of
from stator_core.engine.throttling.peaks import warmed
from stator_core.exposition import Family
from stator_core.model.samples import Sample
from stator_core.model.tables.table import Table
from stator_node.interfaces import StorageFailed

logger = logging.getLogger(__name__)

PEAK_SECONDS: Final = 60.0
IS_WRITE: Final = {"ConsumedReadCapacityUnits": False, "ConsumedWriteCapacityUnits": True}


class WarmThroughputRaiser:
    """Raises tables' warm throughput. `save` stores a descriptor, or raises StorageFailed."""

    def __init__(self, tables: Mapping[str, Table], save: Callable[[Table], None]) -> None:
        self._tables = tables
        self._save = save
        self._rates: dict[str, dict[tuple[str | None, bool], float]] = {}

    def take(self, samples: Iterable[Sample]) -> None:
        for (metric, dimensions), point in samples:
            if metric in IS_WRITE:
                of = dict(dimensions)
                rates = self._rates.setdefault(of["TableName"], defaultdict(float))
                index = of.get("GlobalSecondaryIndexName")
                rates[index, IS_WRITE[metric]] += point.total / PEAK_SECONDS

    async def run(self) -> None:
        while True:
            await asyncio.sleep(PEAK_SECONDS)
            minute, self._rates = self._rates, {}
            for name, rates in minute.items():
                table = self._tables.get(name)
                if table and table.is_served and (warm := warmed(table, rates)) is not table:
                    try:
                        self._save(warm)
                    except StorageFailed as error:
                        logger.error("table %s keeps its warm throughput: %s", name, error)

    def families(self) -> Iterator[Family]:
        allowed = (  # Of thousands of tables, only those that are shown are looked at.
            (
                {"table": table.name, "index": name, **_labels(is_write, given.limit)},
                given.units,
            )
            for table in tuple(self._tables.values())
            for (_, name, is_write), index in budgets_of(table)
            for given in (allowance(table, index, is_write),)
        )
        yield Family("stator_table_allowed_units", "gauge", "units a second it is given", allowed)


def _labels(is_write: bool, limit: str) -> dict[str, str]:
    return {"direction": DIRECTIONS[is_write].lower(), "limit": str(limit)}
