"""Bills against sums that are worked out here, line by line."""

from __future__ import annotations

import pytest

from stator_core.features.capacity.cost.estimate import GB, Estimate, estimate
from stator_core.features.capacity.cost.load import Load
from stator_core.features.capacity.cost.prices import ClassPrices, Prices
from stator_core.model.tables.description import IndexStatistics, TableStatistics
from stator_core.model.tables.replication import Peer, Replication
from support.table_bodies import active, index, provisioned_body, ranged_body

STANDARD = ClassPrices(0.125, 0.625, 1.0, 0.00013, 0.00065, 0.001, 0.25, 0.2)
PRICES = Prices("here", STANDARD, ClassPrices(*(2 * each for each in STANDARD)))
IDLE = Load(0, 0, 1)
MILLIONS = 730 * 3_600 / 1e6  # of requests in a month, at one a second
INDEXED = active(
    ranged_body(
        GlobalSecondaryIndexes=[index("far", "a")], LocalSecondaryIndexes=[index("near", "pk", "b")]
    )
)
EMPTY = TableStatistics()


def test_a_provisioned_table_in_all_four_ways():
    units = {"ReadCapacityUnits": 200, "WriteCapacityUnits": 100}
    table = active(provisioned_body(ProvisionedThroughput=units))
    loads = {None: (Load(10, 49.5, 30), Load(2, 0.4, 3))}

    bill = estimate(table, TableStatistics(0, 100 * GB), loads, PRICES)

    assert bill == pytest.approx(
        Estimate(
            storage=25,
            recovery=0,
            on_demand=25 + MILLIONS * (10 * 0.125 + 2 * 0.625),
            as_provisioned=25 + 66.43,
            for_peak=25 + 730 * (50 * 0.00013 + 1 * 0.00065),
            auto_scaled=25 + 730 * (30 * 0.00013 + 3 * 0.00065),
        )
    )
    assert bill.provisioned == bill.as_provisioned


def test_all_indexes_are_stored_and_local_ones_are_recovered():
    indexes = {"far": IndexStatistics(GB // 100, 4 * GB), "near": IndexStatistics(0, 2 * GB)}
    size, loads = (
        TableStatistics(GB // 100, 8 * GB, indexes),
        dict.fromkeys((None, "far"), (IDLE, IDLE)),
    )

    bill = estimate(INDEXED.changed(recovery_days=7), size, loads, PRICES)

    assert bill[:3] == pytest.approx((16 * 0.25, 10 * 0.2, 6))
    assert (bill.as_provisioned, bill.provisioned) == (None, bill.auto_scaled)
    assert bill.for_peak == pytest.approx(6 + 2 * 730 * (0.00013 + 0.00065))


def test_a_replica_pays_replicated_writes_but_not_for_its_index_and_a_class_has_its_prices():
    table = INDEXED.changed(replication=Replication("here", (Peer("there", "h:1", "id"),)))
    loads = {None: (IDLE, Load(1, 1, 1)), "far": (IDLE, Load(2, 2, 2))}

    bill = estimate(table, EMPTY, loads, PRICES)
    seldom = estimate(table.changed(table_class="STANDARD_INFREQUENT_ACCESS"), EMPTY, loads, PRICES)

    assert bill.on_demand == pytest.approx(MILLIONS * (1.0 + 2 * 0.625))
    assert bill.for_peak == pytest.approx(730 * (2 * 0.00013 + 0.001 + 2 * 0.00065))
    assert seldom.on_demand == pytest.approx(2 * bill.on_demand)
