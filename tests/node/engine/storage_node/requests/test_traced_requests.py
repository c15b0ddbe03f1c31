"""What a storage pod shows of its work for a traced request, in a small cluster."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import (
    ConditionalCheckFailedException,
    DynamoDBError,
    InternalServerError,
)
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.traced_call import ANNOUNCEMENT
from stator_node.engine.transport.frame_format import Status
from stator_node.telemetry.log_lines import WithTraceIds
from support.engine.two_tables import AWAY, BOTH, HOME, at, on_two_tables, put
from support.monitoring.traced_cluster import Traced, written
from support.traces import CLIENT_SPAN

PUT = put(HOME, "secret", value={"S": "secret"})["Put"]


@on_two_tables
async def test_a_write_is_followed_to_the_disk_and_no_key_or_value_with_it(cluster):
    traced = Traced(cluster)
    await traced.call("PutItem", **PUT)
    await traced.call("PutItem", None, **PUT)
    assert traced.paths() == [written("PutItem Home", "PutItem")]
    assert len(traced.seen) == 5 and "secret" not in repr(traced.seen)
    (leader,) = traced.named("leader PutItem")
    assert (leader.attributes["db.collection.name"], leader.attributes["stator.partition.id"]) == (
        HOME,
        1,
    )


@on_two_tables
async def test_a_refusal_is_named_on_both_sides(cluster):
    traced = Traced(cluster)
    with pytest.raises(ConditionalCheckFailedException):
        await traced.call("PutItem", **PUT, ConditionExpression="attribute_exists(pk)")
    named = {each.name: (each.attributes.get("error.type"), each.is_error) for each in traced.seen}
    refused = "ConditionalCheckFailedException", False
    assert named == dict.fromkeys(("PutItem Home", "try PutItem", "leader PutItem"), refused)


@on_two_tables
async def test_a_strong_read_without_a_lease_shows_its_wait_for_the_quorum(cluster):
    traced = Traced(cluster)
    cluster.leader().partitions[1]._has_lease = lambda _: False
    await traced.call("GetItem", **at(HOME), ConsistentRead=True)
    assert traced.paths() == ["GetItem Home > try GetItem > leader GetItem > quorum"]


@on_two_tables
async def test_without_a_quorum_that_span_fails_and_the_disks_does_not(cluster):
    traced, leader = Traced(cluster), cluster.leader()
    for pod in cluster.pods:
        if pod is not leader:
            await pod.kill()
    with pytest.raises(InternalServerError):
        await traced.call("PutItem", **PUT)
    assert traced.paths() == [written("PutItem Home", "PutItem")]
    assert [each.name for each in traced.seen if not each.is_error] == ["disk sync"]


@on_two_tables
async def test_a_read_that_meets_a_lock_shows_the_question_to_its_primary(cluster):
    writing = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    traced = Traced(cluster)
    await traced.call("GetItem", **at(AWAY), ConsistentRead=True)
    cluster.go_on()
    await asyncio.wait([writing])
    asked = "GetItem Away > try GetItem > leader GetItem > try Fate"
    assert traced.paths() and all(path.startswith(asked) for path in traced.paths())


@on_two_tables
async def test_a_bug_of_the_leader_is_logged_with_the_trace_id(cluster, caplog):
    caplog.handler.setFormatter(WithTraceIds())
    traced, commit = Traced(cluster), cluster.leader().partitions[1].commit
    commit.stage = None
    with pytest.raises(DynamoDBError):
        await traced.call("PutItem", 0xAB, **PUT)
    assert f"partition 1 failed trace_id={0xAB:032x} span_id=" in caplog.text


@on_two_tables
async def test_an_announcement_counts_only_for_the_next_request_and_only_if_it_fits(cluster):
    traced, node_id = Traced(cluster), cluster.leader().node_id

    async def traces(announcement):
        before = len(traced.seen)
        cluster.links.request(node_id, 0, OperationCode.TRACE, 0, announcement, 1.0)
        for _ in range(2):
            answer = await cluster.ask(node_id, 1, OperationCode.GET_ITEM, at(HOME))
            assert answer.status is Status.RESULT
        return len(traced.seen) - before

    def of(partition_id, code):
        return ANNOUNCEMENT.pack((1).to_bytes(16), CLIENT_SPAN, partition_id, code)

    fitting = of(1, OperationCode.GET_ITEM)
    assert await traces(fitting) == await traces(fitting + b"of a later release") == 1
    for other in (of(2, OperationCode.GET_ITEM), of(1, OperationCode.SCAN), fitting[:-1], b""):
        assert await traces(other) == 0


@on_two_tables
async def test_an_announcement_to_a_pod_that_does_not_trace_reaches_no_partition(cluster, caplog):
    for pod in cluster.pods:
        # To a partition that it holds, as it does the system partition in a real cluster.
        asked = cluster.links.request(pod.node_id, 1, OperationCode.TRACE, 0, b"", 1.0)
        assert (await asked).status is Status.UNAVAILABLE
    assert "failed" not in caplog.text
