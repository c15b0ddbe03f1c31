"""UpdateTableReplicaAutoScaling: its members, and what it keeps of a setting."""

import pytest

from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling import replicas
from stator_core.features.capacity.scaling.members import TRACKING
from stator_core.features.capacity.scaling.replica_requests import (
    INDEXES,
    UPDATE,
    WRITES,
    table_name,
    updates,
)
from stator_core.features.capacity.scaling.settings import Setting
from stator_core.features.capacity.scaling.targets import Key, Tracking
from support.capacity.scalable import TABLE
from support.global_tables.agreements import agreement_at
from support.table_bodies import NOW


@pytest.mark.parametrize(
    "update, expected",
    [
        ({"MaximumUnits": 20}, Setting(2, 20, Tracking("mine", 70))),
        (
            {"ScalingPolicyUpdate": {TRACKING: {"TargetValue": 30}}},
            Setting(2, 9, Tracking("mine", 30)),
        ),
        ({"AutoScalingDisabled": False}, Setting(2, 9, Tracking("mine", 70))),
        ({"AutoScalingDisabled": True}, None),
    ],
)
def test_what_is_not_given_stays(update, expected):
    agreement, key = agreement_at("west", TABLE), Key("Music", "", "write")
    replicas.say(agreement, key, "west", Setting(2, 9, Tracking("mine", 70)), NOW)

    assert updates({WRITES: update}, TABLE, agreement, "ann") == {(key, "west"): expected}


@pytest.mark.parametrize(
    "wrong, path",
    [
        ({"ReplicaUpdates": []}, "replicaUpdates"),
        ({"ReplicaUpdates": [{"RegionName": "west"}] * 51}, "replicaUpdates"),
        ({INDEXES: [{"IndexName": "far"}, None]}, "2.member.indexName"),
        ({WRITES: {"MinimumUnits": 0}}, "minimumUnits"),
        ({WRITES: {"ScalingPolicyUpdate": {TRACKING: {}}}}, "targetValue"),
    ],
)
def test_a_wrong_member_is_named(wrong, path):
    with pytest.raises(ValidationException, match=f"^1 validation error.*{path}' failed"):
        table_name({"TableName": "Music"} | wrong, UPDATE)
