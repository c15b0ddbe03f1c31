"""The monthly price of the sizing page's example, and DynamoDB's for the same load."""

from __future__ import annotations

from typing import NamedTuple

from pages.performance_page import text_table, whole
from stator_core.features.backups.archive.schedule import ArchivedLoad, requests_per_day
from stator_core.features.capacity.cost import prices
from stator_core.features.capacity.cost.estimate import MONTH_HOURS
from stator_node.features.capacity.cost.price_file import SHIPPED

WRITES, READS, GIGABYTES = 5_000, 20_000, 1_000  # of the example: two rates a second, and its items
MONTH_SECONDS, DAY_SECONDS = MONTH_HOURS * 3_600, 86_400
OTHER_PODS = 3  # two supervisors and the operator
PARTITIONS = 128  # of a terabyte
WINDOW_DAYS, CHANGE_GIGABYTES = 35, 2e-6  # A change has both images.
UTILIZATION = 0.7  # auto scaling's default target

# Dollars: AWS's list prices in us-east-1. DynamoDB's are those of `stator cost`.
CORE_HOUR = 0.045  # half of a c7i.large, with 2 GiB
VOLUME_GIGABYTE_MONTH = 0.08  # gp3
BETWEEN_ZONES_GIGABYTE = 0.02  # a cent at each end
OBJECT_GIGABYTE_MONTH = 0.023  # S3 Standard


class Pool(NamedTuple):
    gateways: int
    storage_pods: int
    volume_gigabytes: int  # of all pods
    between_zones: float  # bytes a second


class Charge(NamedTuple):
    what: str
    amount: float
    unit: str
    price: float  # of one unit

    @property
    def dollars(self) -> int:
        return round(round(self.amount) * self.price)


def text(pool: Pool) -> str:
    listed = prices.parse(SHIPPED.read_text(encoding="utf-8"))
    rows = []
    for name, charges in (
        ("Stator", of_stator(pool, listed.archive)),
        ("DynamoDB, provisioned", provisioned(listed.standard)),
        ("DynamoDB, on demand", on_demand(listed.standard)),
    ):
        rows.append([f"**{name}**", "", "", f"**{whole(sum(it.dollars for it in charges))}**"])
        rows += [
            [it.what, f"{whole(it.amount)} {it.unit}", f"{it.price:g}", whole(it.dollars)]
            for it in charges
        ]
    return text_table(("", "in a month", "$ for each", "$ a month"), rows)


def of_stator(pool: Pool, archive: prices.ArchivePrices) -> list[Charge]:
    pods = pool.gateways + pool.storage_pods + OTHER_PODS
    changes = WRITES * DAY_SECONDS * WINDOW_DAYS * CHANGE_GIGABYTES
    load = ArchivedLoad(PARTITIONS, WRITES)
    requests = requests_per_day([load], pool.storage_pods) * MONTH_SECONDS / DAY_SECONDS
    crossing = pool.between_zones * MONTH_SECONDS / 1e9
    return [
        Charge(f"{pods} pods", pods * MONTH_HOURS, "core hours", CORE_HOUR),
        Charge("volumes", pool.volume_gigabytes, "GB", VOLUME_GIGABYTE_MONTH),
        Charge("traffic between zones", crossing, "GB", BETWEEN_ZONES_GIGABYTE),
        # A new base is taken when the changes since the last outweigh it.
        Charge("the archive", GIGABYTES + 2 * changes, "GB", OBJECT_GIGABYTE_MONTH),
        Charge("its requests", requests / 1e6, "million", archive.million_requests),
    ]


def provisioned(listed: prices.ClassPrices) -> list[Charge]:
    writes, reads = (each / UTILIZATION * MONTH_HOURS for each in (WRITES, READS / 2))
    return [
        Charge("writes", writes, "unit hours", listed.write_capacity_unit_hour),
        Charge("reads", reads, "unit hours", listed.read_capacity_unit_hour),
        _stored(listed),
    ]


def on_demand(listed: prices.ClassPrices) -> list[Charge]:
    writes, reads = (each * MONTH_SECONDS / 1e6 for each in (WRITES, READS / 2))
    return [
        Charge("writes", writes, "million units", listed.million_write_request_units),
        Charge("reads", reads, "million units", listed.million_read_request_units),
        _stored(listed),
    ]


def _stored(listed: prices.ClassPrices) -> Charge:
    price = listed.storage_gb_month + listed.recovery_gb_month
    return Charge("storage and recovery", GIGABYTES, "GB", price)
