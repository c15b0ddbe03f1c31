"""What is answered about replicas where there is one Region.

tests/node/features/global_tables/membership has several.
"""

import pytest

from support.blackbox import REGION

FAR, OTHER, OWN = ({"RegionName": name} for name in ("us-fake-1", "us-fake-2", REGION))
NO_TABLE = "Global table with name: 'Music' does not exist."
OLD = "ValidationException", "version 2017.11.29 is not supported"
ABSENT = "GlobalTableNotFoundException", f"Global table not found: {NO_TABLE}"


def test_replica_updates_that_are_refused(connection, create_table):
    table, create = create_table(), [{"Create": FAR}]
    strong, witness = {"MultiRegionConsistency": "STRONG"}, "GlobalTableWitnessUpdates"
    for updates, members, words in (
        ([], {}, "at 'replicaUpdates' failed to satisfy constraint"),
        ([{"Create": {}}], {}, "Value null at 'replicaUpdates.1.member.create.regionName'"),
        ([{}], {}, "There are no actions specified in the Replica Update Action of the request."),
        ([None], {}, "There are no actions specified"),
        ([*create, {"Create": OTHER}], {}, "more than one create or delete replica actions"),
        ([*create, {"Delete": OTHER}], {}, "more than one type of replica actions not allowed."),
        (create, {"TableClass": "STANDARD"}, "Replica modification must be the only operation"),
        ([{"Create": OWN}], {}, "Cannot add or delete the local region through ReplicaUpdates."),
        ([{"Delete": OWN}], {}, "Cannot add or delete the local region through ReplicaUpdates."),
        (create * 2, {}, "Region us-fake-1 is not supported. The latest version of global tables"),
        ([{"Delete": FAR}], {}, "Replica Delete action of the request was not found."),
        ([{"Update": FAR}], {}, "Replica Delete action of the request was not found."),
        ([{"Disassociate": OWN}], {}, "disassociate.disassociationMode"),
        (create, {"GlobalTableWitnessUpdates": create}, "must be set as STRONG when"),
        (None, {"GlobalTableWitnessUpdates": create}, "At least one of ProvisionedThroughput"),
        ([{"Delete": FAR}, {"Delete": OTHER}], {}, "more than one create or delete replica"),
        (create, strong, "Unsupported replica count for global tables"),
        (create * 2, strong, "Cannot target multiple regions with the same action"),
        (create, strong | {witness: create}, "Cannot target multiple regions"),
        (create, strong | {witness: [{"Create": OWN}]}, "Cannot add a witness in the same region"),
        (create, strong | {witness: create * 2}, "length less than or equal to 1"),
        (create, strong | {witness: [{"Create": {}}]}, "Updates.1.member.create.regionName"),
        (create, strong | {witness: [None]}, "There are no actions specified"),
        (create, strong | {"TableClass": "STANDARD"}, "must not also modify other fields"),
        (None, {"DisassociationProtectionEnabled": True}, "for a replica of a global table"),
    ):
        body = {"TableName": table, "ReplicaUpdates": updates, **members}
        answer = connection.call("UpdateTable", body)
        assert answer.error == "ValidationException"
        assert words in answer.message


@pytest.mark.parametrize(
    "operation, members, error, words",
    [
        ("CreateGlobalTable", {"ReplicationGroup": [OWN]}, *OLD),
        ("CreateGlobalTable", {}, OLD[0], "Value null at 'replicationGroup'"),
        ("UpdateGlobalTable", {"ReplicaUpdates": [None, {"Create": FAR}]}, *OLD),
        ("UpdateGlobalTable", {"ReplicaUpdates": [{"Delete": FAR}]}, *ABSENT),
        ("DescribeGlobalTable", {}, *ABSENT),
        ("DescribeGlobalTable", {"GlobalTableName": "a"}, OLD[0], "at 'globalTableName'"),
        ("DescribeGlobalTableSettings", {}, ABSENT[0], NO_TABLE),
        ("UpdateGlobalTableSettings", {}, ABSENT[0], NO_TABLE),
        ("ListGlobalTables", {"Limit": 0}, OLD[0], "at 'limit'"),
        ("StatorDescribeReplication", {}, OLD[0], "needs Regions"),
    ],
)
def test_no_global_table_exists(connection, operation, members, error, words):
    answer = connection.call(operation, {"GlobalTableName": "Music", **members})
    assert answer.error == error
    assert words in answer.message


def test_none_is_listed(connection):
    assert connection.call("ListGlobalTables", {}).body == {"GlobalTables": []}
