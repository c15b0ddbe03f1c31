"""Derives gauges from the catalog: the tables' provisioned units, and the account's quotas.

Each is reported once in five minutes, as CloudWatch has them, and at once when it changes.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import islice
from typing import Final

from stator_core import limits
from stator_core.model.samples import Sample, of_table, series, value
from stator_core.model.tables.table import Index, Table

EVERY_SECONDS: Final = 300
TABLES_AT_ONCE: Final = 500  # Ten thousand tables thus take twenty rounds of five seconds
_QUOTAS: Final = {
    "Read": (limits.ACCOUNT_READ_UNITS_MAX, limits.TABLE_READ_UNITS_MAX),
    "Write": (limits.ACCOUNT_WRITE_UNITS_MAX, limits.TABLE_WRITE_UNITS_MAX),
}


class Levels:
    def __init__(self) -> None:
        self._window = 0
        self._told: dict[str, Table] = {}  # the tables that were reported in this window

    def due(self, tables: Mapping[str, Table], now: float) -> list[Sample]:
        if (window := int(now // EVERY_SECONDS)) != self._window:
            self._window, self._told = window, {}
        told, samples, is_first = self._told, [], not self._told
        untold = (table for name, table in tables.items() if told.get(name) is not table)
        some = list(islice(untold, TABLES_AT_ONCE))
        for table in some:
            before = set(_of_table(told[table.name])) if table.name in told else ()
            samples += [sample for sample in _of_table(table) if sample not in before]
            told[table.name] = table
        if (samples or (some and is_first)) and (is_first or len(some) < TABLES_AT_ONCE):
            samples += _of_account(tables)
        return samples


def _holders(table: Table) -> Iterator[tuple[str | None, Table | Index]]:
    if not table.is_witness:
        yield None, table
        yield from ((index.name, index) for index in table.global_secondary_indexes)


def _provisioned(holder: Table | Index) -> tuple[int, int]:
    return holder.throughput.read_capacity_units, holder.throughput.write_capacity_units


def _of_table(table: Table) -> Iterator[Sample]:
    for index, holder in _holders(table):
        units: tuple[int | None, int | None] = _provisioned(holder)
        metric = "Provisioned{}CapacityUnits"
        if table.billing_mode != "PROVISIONED":
            metric, caps = "OnDemandMax{}RequestUnits", holder.on_demand_throughput
            units = (caps.max_read_request_units, caps.max_write_request_units) if caps else (0, 0)
        for direction, level in zip(_QUOTAS, units, strict=True):
            if level is not None and level > 0:
                yield of_table(metric.format(direction), table.name, index), value(level)


def _of_account(tables: Mapping[str, Table]) -> Iterator[Sample]:
    given = [
        _provisioned(holder)
        for table in tables.values()
        if table.billing_mode == "PROVISIONED"
        for _, holder in _holders(table)
    ]
    for place, (direction, (of_account, of_one)) in enumerate(_QUOTAS.items()):
        units = [each[place] for each in given]
        yield series(f"AccountMax{direction}s"), value(of_account)
        yield series(f"AccountMaxTableLevel{direction}s"), value(of_one)
        used = f"{direction}CapacityUtilization"
        yield series(f"AccountProvisioned{used}"), value(100 * sum(units) / of_account)
        yield series(f"MaxProvisionedTable{used}"), value(100 * max(units, default=0) / of_one)
