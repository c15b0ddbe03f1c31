"""The quotas of units, for tables, indexes and the account."""

import pytest

from stator_core.errors import LimitExceededException
from stator_core.features.capacity.strict.quotas import check
from support.table_bodies import active, attributes, create_body, index, provisioned_body, updated


def units(read, write):
    return {"ProvisionedThroughput": {"ReadCapacityUnits": read, "WriteCapacityUnits": write}}


def indexed(**members):
    return {
        "AttributeDefinitions": attributes(pk="S", a="S"),
        "GlobalSecondaryIndexes": [index("by-a", "a", **members)],
    }


@pytest.mark.parametrize(
    "body, words",
    [
        (lambda n: provisioned_body(**units(1, n)), "WriteCapacityUnits, 40001, is above"),
        (
            lambda n: provisioned_body(**indexed(**units(n, 1))),
            "ReadCapacityUnits for index by-a, 40001, is above the per index maximum",
        ),
        (
            lambda n: create_body(OnDemandThroughput={"MaxWriteRequestUnits": n}),
            "OnDemandThroughput for table exceeds TableMaxWriteCapacityUnits",
        ),
        (
            lambda n: create_body(**indexed(WarmThroughput={"ReadUnitsPerSecond": n})),
            "ReadUnitsPerSecond for WarmThroughput for index by-a exceeds",
        ),
    ],
)
def test_a_table_and_an_index_have_forty_thousand(body, words):
    check(None, active(body(40_000)), [])
    with pytest.raises(LimitExceededException, match=words):
        check(None, active(body(40_001)), [])


def test_the_account_counts_indexes_and_a_changed_table_once():
    other = active(provisioned_body(**units(1, 40_000), **indexed(**units(1, 30_000))))
    table = active(provisioned_body(**units(1, 9_000)))

    check(table, updated(table, **units(1, 10_000)), [other, table])
    with pytest.raises(LimitExceededException) as refused:
        check(table, updated(table, **units(1, 10_001)), [other, table])

    assert refused.value.message.startswith(
        "This request would have caused the WriteCapacityUnits limit to be exceeded for the "
        "account in eu-west-2. Current WriteCapacityUnits reserved by the account: 79000. Limit: "
        "80000. Current WriteCapacityUnits provisioned for the table and indexes: 9000. "
        "Requested: 10001. Refer to "
    )


def test_a_table_over_the_quotas_can_be_changed_and_lowered_but_not_raised():
    table = active(provisioned_body(**units(100_000, 1)))

    for members in (units(90_000, 2), {"BillingMode": "PAY_PER_REQUEST"}):
        check(table, updated(table, **members), [table])
    with pytest.raises(LimitExceededException):
        check(table, updated(table, **units(100_001, 1)), [table])
