"""What each kind of table is given."""

import pytest

from stator_core.engine.throttling.allowance import Limit, allowance, counts_for_account
from support.table_bodies import active, create_body, index, provisioned_body, ranged_body, updated


def test_provisioned_units_can_be_saved_for_five_minutes_and_an_index_has_its_own() -> None:
    units = lambda read, write: {"ReadCapacityUnits": read, "WriteCapacityUnits": write}
    indexes = [
        index(name, name[-1], ProvisionedThroughput=units(3, 4)) for name in ("by-a", "by-b")
    ]
    members = {"BillingMode": "PROVISIONED", "ProvisionedThroughput": units(1, 2)}
    table = active(ranged_body(GlobalSecondaryIndexes=indexes, **members))

    given = [allowance(table, of, w) for of in (None, table.indexes[0]) for w in (False, True)]

    assert given == [(n, 300 * n, Limit.PROVISIONED) for n in (1, 2, 3, 4)]


@pytest.mark.parametrize(
    "members,is_write,units,limit",
    [
        ({}, False, 12_000, Limit.KEY_RANGE),
        ({}, True, 4_000, Limit.KEY_RANGE),
        ({"WarmThroughput": {"WriteUnitsPerSecond": 9_000}}, True, 9_000, Limit.KEY_RANGE),
        ({"WarmThroughput": {"WriteUnitsPerSecond": 90_000}}, True, 90_000, Limit.QUOTA),
        ({"OnDemandThroughput": {"MaxWriteRequestUnits": 7}}, True, 7, Limit.CAP),
        ({"OnDemandThroughput": {"MaxWriteRequestUnits": 7}}, False, 12_000, Limit.KEY_RANGE),
        ({"OnDemandThroughput": {"MaxWriteRequestUnits": 7_000}}, True, 4_000, Limit.KEY_RANGE),
    ],
)
def test_on_demand_the_lower_of_cap_and_warm_throughput_holds(members, is_write, units, limit):
    assert allowance(active(create_body(**members)), None, is_write) == (units, 10 * units, limit)


def test_a_table_that_goes_on_demand_keeps_what_it_could_take() -> None:
    units = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 30_000}
    table = active(provisioned_body(ProvisionedThroughput=units))
    table = updated(table, BillingMode="PAY_PER_REQUEST")

    assert [allowance(table, None, each).units for each in (False, True)] == [12_000, 30_000]


def test_units_that_were_set_above_the_quota_are_not_held_to_the_accounts() -> None:
    units = {"ReadCapacityUnits": 40_000, "WriteCapacityUnits": 100_000}
    table = active(provisioned_body(ProvisionedThroughput=units))

    counts = [counts_for_account(allowance(table, None, each), each) for each in (False, True)]

    assert counts == [True, False]
