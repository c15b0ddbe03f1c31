"""A Region that a request names must allow it, and any other that it changes must not deny it."""

from dataclasses import replace

import pytest

from stator_core.features.access.authorization.required import ON_ITEMS
from stator_core.model.tables.replication import Peer, Replication, Strong
from support.access.required import ON, TABLE, lookup_of, required
from support.table_bodies import REGION

EAST, WEST = "us-east-1", "us-west-1"
EVENTUAL = Replication(REGION, (Peer(EAST, "", ""), Peer(WEST, "", "")))
STRONG = replace(EVENTUAL, strong=Strong("0" * 16, (REGION, EAST, WEST)))


def needs(operation, body, replication=EVENTUAL):
    return required(
        operation, body, lookup_of(TABLE.changed(replication=replication), has_regions=True)
    )


@pytest.mark.parametrize(
    "members, elsewhere",
    [
        ({"DeletionProtectionEnabled": True}, []),
        ({"TableClass": "STANDARD"}, [f"[UpdateTable {it}:Music]" for it in (EAST, WEST)]),
        (
            {"ReplicaUpdates": [{"Delete": {"RegionName": EAST}}]},
            [f"DeleteTableReplica {EAST}:Music", f"[DeleteTable {EAST}:Music]"],
        ),
    ],
)
def test_an_update_is_evaluated_in_each_region_that_it_changes(members, elsewhere):
    assert needs("UpdateTable", ON | members) == ["UpdateTable Music", *elsewhere]


def test_a_deny_of_the_items_in_any_region_stops_tables_from_being_joined():
    body = {"GlobalTableName": "Music", "ReplicaUpdates": [{"Create": {"RegionName": "sa-east-1"}}]}
    tables = ["Music", *(f"{region}:Music" for region in (EAST, WEST, "sa-east-1"))]

    assert set(needs("UpdateGlobalTable", body)) > {
        f"[{action} {table}]" for action in ON_ITEMS for table in tables
    }


@pytest.mark.parametrize(
    "action, replication, deleted",
    [("PAUSE", STRONG, []), ("GIVE_UP", EVENTUAL, [EAST]), ("GIVE_UP", STRONG, [EAST, WEST])],
)
def test_giving_up_a_region_counts_as_deleting_the_replicas_that_go(action, replication, deleted):
    found = needs("StatorUpdateReplication", {"Action": action, "RegionName": EAST}, replication)

    assert [each for each in found if "Delete" in each] == [
        f"[DeleteTableReplica {region}:Music]" for region in deleted
    ]


def test_a_merge_is_judged_like_joining_and_a_dismissal_on_every_replica():
    action, tables = "StatorUpdateReplication", [f"{it}:Music" for it in (EAST, WEST)]
    on_peers = {f"[{action} {table}]" for table in tables}
    joined = "Music", "sa-east-1:Music", *tables

    assert set(needs(action, ON | {"Action": "DISMISS_LOSS"})) > on_peers
    assert set(needs(action, ON | {"Action": "MERGE", "RegionName": "sa-east-1"})) > {
        f"{action} sa-east-1:Music",
        *on_peers,
        *(f"[{each} {table}]" for each in ON_ITEMS for table in joined),
    }


def test_scaling_a_replica_must_not_be_denied_in_auto_scaling():
    policy = {"TargetTrackingScalingPolicyConfiguration": {"TargetValue": 70}}
    reads = {"ReplicaProvisionedReadCapacityAutoScalingUpdate": {"AutoScalingDisabled": True}}
    body = {
        "TableName": "Music",
        "ProvisionedWriteCapacityAutoScalingUpdate": {"ScalingPolicyUpdate": policy},
        "ReplicaUpdates": [{"RegionName": "far", **reads}],
    }

    needs = required("UpdateTableReplicaAutoScaling", body, lookup_of(has_regions=True))

    assert [(each.split()[0], ":far:" in each) for each in needs if "scalable-target" in each] == [
        ("[application-autoscaling:RegisterScalableTarget", False),
        ("[application-autoscaling:PutScalingPolicy", False),
        ("[application-autoscaling:DeregisterScalableTarget", True),
    ]


@pytest.mark.parametrize("name, is_known", [("far", True), ("newer", False)])
def test_an_index_that_the_replica_here_lacks_has_unknown_keys_in_another_region(name, is_known):
    lookup = lookup_of(TABLE, has_regions=True, is_remote=True)

    assert (lookup.on_table("Query", "Music", index=name).table is not None) is is_known
