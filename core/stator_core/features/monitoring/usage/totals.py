"""Adds up the samples of all processes since this one started, as Prometheus metric families.

CloudWatch's names and dimensions are spelt as Prometheus' exporters of CloudWatch spell them:
ConsumedReadCapacityUnits by TableName is `aws_dynamodb_consumed_read_capacity_units_total` by
`table_name`. Amounts are counters, latencies histograms, and levels gauges that end in `_average`.
"""

from __future__ import annotations

import re
from collections.abc import Container, Iterable, Iterator
from functools import lru_cache
from typing import Final

from stator_core.exposition import Buckets, Family
from stator_core.features.monitoring.usage.by_table import OTHER, ByTable
from stator_core.model.samples import LATENCY_MILLISECONDS, Point, Sample, Series

# A level expires unless it is reported again. Some are reported only every five minutes.
LEVEL_SECONDS: Final = 360.0
_LEVEL = re.compile(
    "Provisioned|OnDemandMax|Account|MaxProvisioned|OnlineIndexPercentage|Pending|Replication"
)
OWN: Final = "Stator"  # This prefix marks the samples that CloudWatch does not have.
_OF_ONE_TABLE: Final = ("TableName", "GlobalSecondaryIndexName", "VectorIndexName", "StreamLabel")

Kept = dict[Series, tuple[float, Point]]  # with the time of the last sample


class Totals:
    """Times are seconds of a clock that never goes back."""

    def __init__(self) -> None:
        # Levels are kept apart, because idle tables report them and would never lose their places.
        self._amounts: ByTable[Kept] = ByTable(dict)
        self._levels: ByTable[Kept] = ByTable(dict)
        self._of_account: Kept = {}

    def take(self, samples: Iterable[Sample], tables: Container[str], now: float) -> None:
        """Add the samples, but for Stator's own and those of tables that are not in `tables`."""
        self._keep(tables)
        for series, point in samples:
            table, is_level = dict(series.dimensions).get("TableName"), _is_level(series.metric)
            if series.metric.startswith(OWN) or (table is not None and table not in tables):
                continue
            of_tables = self._levels if is_level else self._amounts
            kept = self._of_account if table is None else of_tables.of(table, now)
            if kept is of_tables.other:
                if is_level:
                    continue
                series = _without_table(series)
            before = None if is_level else kept.get(series)
            kept[series] = now, before[1].plus(point) if before else point

    def _keep(self, tables: Container[str]) -> None:
        self._amounts.keep(tables)
        self._levels.keep(tables)

    def families(self, tables: Container[str], now: float) -> Iterator[Family]:
        self._keep(tables)
        by_metric: dict[str, list[tuple[Iterable[tuple[str, str]], float | Buckets]]] = {}
        for _, kept in (("", self._of_account), *self._amounts.items(), *self._levels.items()):
            for (metric, dimensions), (told, point) in kept.items():
                value: float | Buckets = point.total
                if _is_level(metric):
                    if now - told > LEVEL_SECONDS or not point.number:
                        continue
                    value = point.total / point.number
                elif point.buckets:
                    value = Buckets(LATENCY_MILLISECONDS, point.buckets, point.total)
                by_metric.setdefault(metric, []).append((dimensions, value))
        for metric, found in sorted(by_metric.items()):
            readings = (({_spelt(name): it for name, it in of}, value) for of, value in found)
            name, said = f"aws_dynamodb_{_spelt(metric)}", f"CloudWatch's {metric}"
            if _is_level(metric):
                yield Family(f"{name}_average", "gauge", said, readings)
            elif isinstance(found[0][1], Buckets):
                yield Family(name, "histogram", f"{said}, in milliseconds", readings)
            else:
                yield Family(f"{name}_total", "counter", said, readings)


def _without_table(series: Series) -> Series:
    """Replace the names of the table, index and stream by OTHER, and keep the dimensions."""
    dimensions = tuple(
        (name, OTHER if name in _OF_ONE_TABLE else each) for name, each in series.dimensions
    )
    return Series(series.metric, dimensions)


@lru_cache(maxsize=256)
def _is_level(metric: str) -> bool:
    return _LEVEL.match(metric) is not None


@lru_cache(maxsize=256)
def _spelt(name: str) -> str:
    return re.sub("(?<=[a-z0-9])(?=[A-Z])", "_", name).lower()
