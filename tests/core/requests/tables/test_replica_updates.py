"""What an UpdateTable asks of replicas, and which overrides fit a table."""

import pytest

from stator_core.errors import ValidationException
from stator_core.requests.tables.replica_updates import check_overrides, parse_replica_update

ON_DEMAND, PROVISIONED = {"mode:": "PAY_PER_REQUEST"}, {"mode:": "PROVISIONED"}


def test_each_override_is_kept_under_the_name_of_its_setting():
    index = {"IndexName": "far", "ProvisionedThroughputOverride": {"ReadCapacityUnits": 3}}
    east = {
        "RegionName": "east",
        "KMSMasterKeyId": "own",
        "TableClassOverride": "STANDARD",
        "OnDemandThroughputOverride": {"MaxReadRequestUnits": 7},
        "GlobalSecondaryIndexes": [index],
    }

    asked = parse_replica_update({"ReplicaUpdates": [{"Update": east}]})

    assert asked.regions == {
        "east": {"key:": "own", "class:": "STANDARD", "max_read:": 7, "read:far": 3}
    }


@pytest.mark.parametrize(
    "present, overrides, said",
    [
        (PROVISIONED, {"read:far": 1}, "no global secondary index far"),
        (PROVISIONED, {"key:": "own"}, "needs a table with SSEType KMS"),
        (PROVISIONED, {"max_read:": 1}, "MaxReadRequestUnits cannot be specified"),
        (ON_DEMAND, {"write:": 1}, "WriteCapacityUnits cannot be specified"),
        (ON_DEMAND, {"max_read:": 0}, "out of bounds"),
        (PROVISIONED, {"read:": -1}, "out of bounds"),
    ],
)
def test_an_override_that_no_replica_could_apply_is_refused(present, overrides, said):
    with pytest.raises(ValidationException, match=said):
        check_overrides(present, overrides)


def test_minus_one_is_accepted_because_it_removes_a_cap():
    check_overrides(ON_DEMAND, {"max_read:": -1})
