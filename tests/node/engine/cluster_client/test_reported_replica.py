"""A node's report is parsed into the types of the planner and of a merge."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from stator_core import records
from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions.descriptor import Generation
from stator_core.model.tables import table
from stator_node.engine.cluster_client.node_report import NodeReport
from stator_node.engine.cluster_client.reported_replica import (
    MEMBERS,
    ReportedReplica,
    parse_replica,
)
from support.engine.partition_states import MUSIC
from support.small_cluster import SmallCluster
from support.virtual_hosts import in_virtual_time

REPLICA: dict[str, Any] = {
    "descriptor": partition_descriptor.to_json(MUSIC.descriptor),
    "replica_id": 2,
    "leads": True,
    "term": 4,
    "applied": 90,
    "last": 100,
    "size_bytes": 5_000,
    "operations_per_second": 12.5,
    "hot_key_share": 0.25,
    "byte_median": f"{1 << 63:017x}",
    "traffic_median": None,
    "range_since": 30_000,
    "table": table.to_json(MUSIC.table),
    "frozen_for": None,
    "is_durably_frozen": False,
    "absorbed": [],
}


def of_node(node_id: str, said: dict[str, Any]) -> ReportedReplica:
    return parse_replica(node_id, said, started_at=940.0)


def test_the_planner_reads_numbers_and_hashes() -> None:
    report = of_node("n2", REPLICA).planned_by

    assert (report.node_id, report.replica_id, report.term) == ("n2", 2, 4)
    assert report.descriptor == MUSIC.descriptor
    assert (report.applied_index, report.last_index, report.size_bytes) == (90, 100, 5_000)
    assert (report.byte_median, report.traffic_median) == (1 << 63, None)


def test_a_range_that_has_just_changed_rests_and_one_from_before_a_restart_does_not() -> None:
    assert of_node("n2", REPLICA).planned_by.range_since == 970.0
    assert of_node("n2", REPLICA).planned_by.started_at == 940.0
    assert of_node("n2", {**REPLICA, "range_since": None}).planned_by.range_since == 0.0


@pytest.mark.parametrize("delivered", [True, False])
def test_a_leader_is_ready_when_indexes_have_all_and_a_follower_when_it_is_durable(
    delivered: bool,
) -> None:
    frozen = {**REPLICA, "frozen_for": [6, 3], "is_durably_frozen": True, "absorbed": [9]}
    leader = of_node("n2", {**frozen, "has_delivered": delivered}).merged_by

    assert leader.frozen_for == Generation(6, 3)
    assert leader.is_ready is delivered
    assert leader.absorbed == {9}
    assert of_node("n3", frozen).merged_by.is_ready
    assert not of_node("n3", {**frozen, "is_durably_frozen": False}).merged_by.is_ready
    assert of_node("n3", REPLICA).merged_by.frozen_for is None


def test_a_description_is_compared_to_the_letter() -> None:
    replica = of_node("n2", REPLICA)

    assert replica.has_applied(MUSIC.table)
    assert not replica.has_applied(replace(MUSIC.table, revision=1))


@in_virtual_time
async def test_all_that_nodes_report_has_a_type():
    async with SmallCluster() as cluster:
        await cluster.create_table()
        await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "a"}})
        await cluster.view.poll()

        for node in cluster.view.nodes.values():
            assert node.received.keys() <= records.to_json(NodeReport()).keys()
            assert node.replicas[1].received.keys() <= MEMBERS


def test_members_of_a_later_release_are_ignored() -> None:
    assert of_node("n2", {**REPLICA, "later": 1}) == of_node("n2", REPLICA)
