"""The monthly price of a sized pool, and DynamoDB's for the same load."""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable, Iterable
from typing import NamedTuple

from bill import archive, traffic
from bill.sizing import EXAMPLE, ZONES, Load, Pool, disk_operations, sized
from pages.performance_page import Figures
from stator_core.features.backups.archive.schedule import COMPACTION_SECONDS, INTERVAL_SECONDS_MAX
from stator_core.features.capacity.cost import prices
from stator_core.features.capacity.cost.estimate import MONTH_HOURS
from stator_node.features.capacity.cost.price_file import SHIPPED

MONTH_SECONDS, MONTH_DAYS = MONTH_HOURS * 3_600, MONTH_HOURS / 24
OTHER_PODS = 3  # two supervisors and the operator
UTILIZATION = 0.7  # auto scaling's default target
UNCOMPACTED, VOLUME_FILL = 1.1, 0.75
LOG_GIGABYTES = 0.8  # of a pod: the budgets of Raft's logs and of RocksDB's
FREE_IOPS = 3_000  # of each gp3 volume

# docs/production/small-pool.md. Its memory is no more than comes with its cores.
SMALL_LOAD, SMALL_CORES, SMALL_VOLUME_GIBIBYTES = Load(5, 50, 250), 1.5, 25

# Dollars: AWS's list prices in us-east-1. DynamoDB's are those of `stator cost`.
CORE_HOUR = 0.045  # half of a c7i.large, with 2 GiB
VOLUME_GIGABYTE_MONTH, IOPS_MONTH = 0.08, 0.005  # gp3
BETWEEN_ZONES_GIGABYTE = 0.02  # a cent at each end
OBJECT_GIGABYTE_MONTH = 0.023  # S3 Standard
LISTED = prices.parse(SHIPPED.read_text(encoding="utf-8"))


class Charge(NamedTuple):
    what: str
    amount: float
    unit: str
    price: float  # of one unit

    @property
    def dollars(self) -> int:
        return round(round(self.amount) * self.price)


def total(charges: Iterable[Charge]) -> int:
    return sum(each.dollars for each in charges)


def of_stator(
    measured: Figures, load: Load, interval_seconds: int = INTERVAL_SECONDS_MAX
) -> list[Charge]:
    pool = sized(measured, load)
    pods, archived = pool.storage.pods, archive.of_pool(measured, pool, interval_seconds)
    hours = (pods + pool.gateways.pods + OTHER_PODS) * MONTH_HOURS
    paid_iops = max(0, sum(disk_operations(measured, pool)) - FREE_IOPS)
    crossing = sum(traffic.of_pool(measured["traffic"], pool)) * MONTH_SECONDS / 1e9
    requests = archived.requests_per_day * MONTH_DAYS / 1e6
    return [
        Charge("pods", hours, "core hours", CORE_HOUR),
        Charge("volumes", pods * volume_gigabytes(measured, pool), "GB", VOLUME_GIGABYTE_MONTH),
        Charge("their IOPS beyond 3,000", pods * paid_iops, "IOPS", IOPS_MONTH),
        Charge("traffic between zones", crossing, "GB", BETWEEN_ZONES_GIGABYTE),
        Charge("the archive", archived.gigabytes, "GB", OBJECT_GIGABYTE_MONTH),
        Charge("its requests", requests, "million", LISTED.archive.million_requests),
    ]


def of_small_pool(measured: Figures) -> list[Charge]:
    """Its pods share machines, so they and their volumes are charged for what they request."""
    requested = {"pods": SMALL_CORES * MONTH_HOURS, "volumes": ZONES * SMALL_VOLUME_GIBIBYTES}
    return [
        charge._replace(amount=requested.get(charge.what, charge.amount))
        for charge in of_stator(measured, SMALL_LOAD)
    ]


def volume_gigabytes(measured: Figures, pool: Pool) -> int:
    """Return the size of one pod's volume. Changes wait on it for the archive's compaction."""
    changes = pool.load.writes * COMPACTION_SECONDS * measured["archived change"]["raw"]
    of_zone: float = (pool.load.items * measured["stored item"]["bytes"] + changes) * UNCOMPACTED
    return math.ceil((of_zone / 1e9 * ZONES / pool.storage.pods + LOG_GIGABYTES) / VOLUME_FILL)


def provisioned(load: Load) -> list[Charge]:
    writes, reads = (each / UTILIZATION * MONTH_HOURS for each in (load.writes, load.reads / 2))
    return [
        Charge("writes", writes, "unit hours", LISTED.standard.write_capacity_unit_hour),
        Charge("reads", reads, "unit hours", LISTED.standard.read_capacity_unit_hour),
        _stored(load),
    ]


def on_demand(load: Load) -> list[Charge]:
    writes, reads = (each * MONTH_SECONDS / 1e6 for each in (load.writes, load.reads / 2))
    return [
        Charge("writes", writes, "million units", LISTED.standard.million_write_request_units),
        Charge("reads", reads, "million units", LISTED.standard.million_read_request_units),
        _stored(load),
    ]


def _stored(load: Load) -> Charge:
    price = LISTED.standard.storage_gb_month + LISTED.standard.recovery_gb_month
    return Charge("storage and recovery", load.gigabytes, "GB", price)


def break_even(measured: Figures, of_dynamodb: Callable[[Load], list[Charge]]) -> Load | None:
    """Return the least share of the example from which on Stator stays cheaper, if it ever is."""
    loads = (EXAMPLE.times(percent / 100) for percent in range(100, 0, -1))
    cheaper = itertools.takewhile(
        lambda load: total(of_stator(measured, load)) < total(of_dynamodb(load)), loads
    )
    return min(cheaper, default=None)
