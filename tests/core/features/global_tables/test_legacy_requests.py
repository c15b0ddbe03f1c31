"""The operations of version 2017.11.29 know only their own tables, and become today's settings."""

import pytest

from stator_core.errors import ValidationException
from stator_core.features.global_tables.legacy_requests import listing, wanted_settings
from stator_core.model.replicas.agreement import State
from support.global_tables.agreements import MUSIC, agreement_at, replica
from support.table_bodies import NOW


def global_table(region, legacy=1):
    agreement = agreement_at("west", **{region: State.ACTIVE})
    agreement.put("legacy", legacy, NOW)
    return replica(agreement)


@pytest.mark.parametrize(
    "body, names, last",
    [
        ({}, "ac", None),
        ({"Limit": 1}, "a", "a"),
        ({"Limit": 1, "ExclusiveStartGlobalTableName": "a"}, "c", None),
        ({"RegionName": "north"}, "c", None),
    ],
)
def test_only_the_tables_of_create_global_table_are_listed(body, names, last):
    tables = {
        "d": MUSIC,
        "c": global_table("north"),
        "b": global_table("east", None),
        "a": global_table("east"),
    }

    page = listing(body, tables)

    assert "".join(each["GlobalTableName"] for each in page["GlobalTables"]) == names
    assert page.get("LastEvaluatedGlobalTableName") == last


def test_write_units_are_shared_and_read_units_are_a_regions_own():
    index = {"IndexName": "i", "ProvisionedReadCapacityUnits": 3}
    east = {"RegionName": "east", "ReplicaGlobalSecondaryIndexSettingsUpdate": [index]}
    body = {"GlobalTableProvisionedWriteCapacityUnits": 7, "ReplicaSettingsUpdate": [east]}

    assert wanted_settings(body) == ({"write:": 7}, {"east": {"read:i": 3}})


def test_auto_scaling_is_refused_rather_than_ignored():
    with pytest.raises(ValidationException, match="not supported"):
        wanted_settings({"GlobalTableProvisionedWriteCapacityAutoScalingSettingsUpdate": {}})
