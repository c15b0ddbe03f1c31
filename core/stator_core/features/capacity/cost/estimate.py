"""Estimates a table's monthly bill from its measured load, under each billing mode.

In: a table, its size, the loads of it and of its global indexes, and prices. Out: dollars. It is
the bill of this Region's replica, without the free tier, reserved capacity, streams, and what
`extras.py` adds. AWS: "Amazon DynamoDB pricing".
"""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple

from stator_core.features.capacity.cost.load import HOUR, Load
from stator_core.features.capacity.cost.prices import Prices
from stator_core.model.tables.description import NO_ENTRIES, TableStatistics
from stator_core.model.tables.table import Table

MONTH_HOURS: Final = 730
GB: Final = 2**30
ITEM_OVERHEAD_BYTES: Final = 100  # AWS: Developer Guide, "DynamoDB item sizes and formats"

# Reads and writes, by the name of a global index; None: the table with its local indexes.
Loads = Mapping[str | None, tuple[Load, Load]]


class Estimate(NamedTuple):
    """A table's cost in dollars a month. Each of the four modes includes storage and recovery."""

    storage: float
    recovery: float
    on_demand: float
    as_provisioned: float | None  # None: the table is on demand
    for_peak: float
    auto_scaled: float

    @property
    def provisioned(self) -> float:
        """The provisioned cost to compare with `on_demand`."""
        return self.auto_scaled if self.as_provisioned is None else self.as_provisioned


class _Line(NamedTuple):
    """One direction of a table or index, with the month's price of one unit a second."""

    load: Load
    provisioned: int
    on_demand_price: float
    provisioned_price: float


def estimate(table: Table, size: TableStatistics, loads: Loads, prices: Prices) -> Estimate:
    is_infrequent = table.table_class == "STANDARD_INFREQUENT_ACCESS"
    of = prices.standard_infrequent_access if is_infrequent else prices.standard
    reads = of.million_read_request_units, of.read_capacity_unit_hour
    writes = own_writes = of.million_write_request_units, of.write_capacity_unit_hour
    if table.replication is not None and table.replication.peers:
        # An index is written in its own Region, at the plain price.
        own_writes = (
            of.million_replicated_write_request_units,
            of.replicated_write_capacity_unit_hour,
        )
    lines = []
    for index in (None, *table.global_secondary_indexes):
        read, write = loads[index.name if index else None]
        units = (index or table).throughput
        lines.append(_line(read, units.read_capacity_units, *reads))
        lines.append(_line(write, units.write_capacity_units, *(writes if index else own_writes)))
    storage = stored_bytes(size) / GB * of.storage_gb_month
    local = sum(size.indexes.get(each.name, NO_ENTRIES).size_bytes for each in table.local_indexes)
    recovery = (size.size_bytes + local) / GB * of.recovery_gb_month if table.recovery_days else 0.0

    def holding(units: Callable[[_Line], float]) -> float:
        return storage + recovery + sum(units(each) * each.provisioned_price for each in lines)

    return Estimate(
        storage,
        recovery,
        storage + recovery + sum(each.load.mean * each.on_demand_price for each in lines),
        holding(lambda each: each.provisioned) if table.billing_mode == "PROVISIONED" else None,
        holding(lambda each: max(1, math.ceil(each.load.peak))),
        holding(lambda each: each.load.scaled),
    )


def stored_bytes(size: TableStatistics) -> int:
    """Return the bytes that are billed for a table and all its indexes."""
    entries = size.item_count + sum(each.item_count for each in size.indexes.values())
    content = size.size_bytes + sum(each.size_bytes for each in size.indexes.values())
    return content + entries * ITEM_OVERHEAD_BYTES


def members(
    table: Table, size: TableStatistics, loads: Loads, bill: Estimate, seconds: float
) -> dict[str, Any]:
    """Return a table's entry in StatorEstimateCost's answer. `seconds` is the time measured."""
    names = ("Storage", "Recovery", "OnDemand", "AsProvisioned", "ForPeak", "AutoScaled")
    dollars = {name: round(it, 6) for name, it in zip(names, bill, strict=True) if it is not None}
    units = [
        {
            **({} if index is None else {"IndexName": index}),
            "Read": {"Mean": read.mean, "Peak": read.peak, "AutoScaled": read.scaled},
            "Write": {"Mean": write.mean, "Peak": write.peak, "AutoScaled": write.scaled},
        }
        for index, (read, write) in loads.items()
    ]
    return {
        "TableName": table.name,
        "BillingMode": table.billing_mode,
        "TableClass": table.table_class or "STANDARD",
        "MeasuredSeconds": round(seconds),
        "BilledBytes": stored_bytes(size),
        "UnitsPerSecond": units,
        "DollarsPerMonth": dollars,
    }


def _line(load: Load, provisioned: int, million: float, unit_hour: float) -> _Line:
    return _Line(load, provisioned, million / 1e6 * HOUR * MONTH_HOURS, unit_hour * MONTH_HOURS)
