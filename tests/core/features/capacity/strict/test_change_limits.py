"""How often a table may change, to the second and to the letter."""

import pytest

from stator_core.errors import DynamoDBError, ResourceInUseException
from stator_core.features.capacity.strict.change_limits import noted
from stator_core.model.tables.history import LimitedChange
from stator_core.model.tables.status import table_active, table_deleting
from support.table_bodies import DAY, HOUR, NOW, UNITS, active, provisioned_body, updated

KEY = {"SSESpecification": {"Enabled": True}}
ON_DEMAND = {"BillingMode": "PAY_PER_REQUEST"}


def changed(table, seconds, **members):
    after = noted(table, updated(table, now=NOW + seconds, **members), NOW + seconds)
    return table_active(after)


def refusal(table, seconds, **members):
    with pytest.raises(DynamoDBError) as refused:
        changed(table, seconds, **members)
    return refused.value.message.removeprefix("Subscriber limit exceeded: ")


def test_the_day_of_switches_to_on_demand_slides():
    table = active(provisioned_body())
    for hour in range(4):
        table = changed(table, hour * HOUR, **ON_DEMAND)
        table = changed(table, hour * HOUR, BillingMode="PROVISIONED", ProvisionedThroughput=UNITS)

    assert refusal(table, DAY - 1, **ON_DEMAND) == (
        "Update to PayPerRequest mode are limited to 4 times in 1 day(s). Last update at Wed Nov "
        "15 01:13:20 UTC 2023. Next update can be made at Wed Nov 15 22:13:20 UTC 2023."
    )
    assert len(changed(table, DAY, **ON_DEMAND).limited_changes) == 4


def test_the_day_of_encryption_begins_with_its_first_change_and_ends_as_a_whole():
    table = active(provisioned_body())
    for hour in (0, 1, 2, 20):
        table = changed(table, hour * HOUR, **KEY)

    assert refusal(table, DAY - 1, **KEY) == (
        "Encryption mode changes are limited in the 24h window ending at 2023-11-15T22:13:20.250Z. "
        "After the first 4 change, each subsequent change in the same window can be performed at "
        "most once every 21600 seconds. Number of updates today: 4. Last change at "
        "2023-11-15T18:13:20.250Z. Next changes can be made at 2023-11-15T22:13:20.250Z."
    )
    assert changed(table, DAY, **KEY).limited_changes == (LimitedChange("encryption", NOW + DAY),)


def test_a_change_of_encryption_holds_up_a_deletion_and_the_next_key_only():
    table = updated(active(provisioned_body()), **KEY)

    for after in (table_deleting(table), updated(table, SSESpecification={"Enabled": False})):
        with pytest.raises(ResourceInUseException, match="being updated"):
            noted(table, after, NOW)
    assert changed(table, 0, DeletionProtectionEnabled=True).deletion_protection
