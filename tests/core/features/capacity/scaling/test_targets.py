"""Which units a target stands for, and the names that follow from it."""

from dataclasses import replace

import pytest

from stator_core.features.capacity.scaling.targets import Key
from support.capacity.scalable import POLICY, TARGET
from support.table_bodies import UNITS, active, index, ranged_body

FAR = index("far", "b", ProvisionedThroughput={"ReadCapacityUnits": 2, "WriteCapacityUnits": 3})
INDEXED = active(
    ranged_body(
        BillingMode="PROVISIONED",
        ProvisionedThroughput=UNITS,
        GlobalSecondaryIndexes=[FAR],
        LocalSecondaryIndexes=[index("near", "pk", "a")],
    )
)


@pytest.mark.parametrize(
    "name, direction, units",
    [
        ("", "read", 5),
        ("far", "read", 2),
        ("far", "write", 3),
        ("near", "read", None),
        ("gone", "read", None),
    ],
)
def test_only_a_table_and_its_global_indexes_have_units(name, direction, units):
    key = Key("Music", name, direction)
    throughput = key.throughput(INDEXED)

    assert (throughput and key.units(throughput)) == units


def test_the_usual_name_of_a_policy_is_short_enough_to_be_sent_back():
    assert len(Key("t" * 255, "i" * 255, "read").usual_policy_name) == 256


def test_a_new_policy_of_the_same_name_has_other_alarms():
    anew = replace(TARGET, policy=replace(POLICY, identifier="new"))

    assert anew.alarm_name("AlarmLow") != TARGET.alarm_name("AlarmLow")
