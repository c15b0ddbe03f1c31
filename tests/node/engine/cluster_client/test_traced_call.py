"""A gateway's tries, in a small cluster: each is in its own request's trace."""

from __future__ import annotations

import asyncio

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.traced_call import ANNOUNCEMENT
from support.engine.two_tables import AWAY, BOTH, HOME, at, on_two_tables, put
from support.monitoring.traced_cluster import Traced, written


@on_two_tables
async def test_pods_that_do_not_trace_serve_a_traced_request_like_any_other(cluster):
    traced, item = Traced(cluster, pods=()), put(HOME, n={"N": "1"})["Put"]
    await traced.call("PutItem", **item)
    assert await traced.call("GetItem", 2, **at(HOME)) == {"Item": item["Item"]}
    assert traced.paths(1) == ["PutItem Home > try PutItem"]
    assert traced.paths(2) == ["GetItem Home > try GetItem"]


@on_two_tables
async def test_requests_that_fan_out_at_once_stay_each_in_its_own_trace(cluster):
    await cluster.split(HOME)
    await cluster.until(
        lambda: len(cluster.view.leaders_of(cluster.view.tables[HOME].identifier)) > 1
    )
    traced = Traced(cluster)
    puts = [{"PutRequest": {"Item": {"pk": {"S": f"key {number}"}}}} for number in range(10)]
    batch = {"RequestItems": {HOME: puts, AWAY: puts}, "ReturnConsumedCapacity": "TOTAL"}
    await asyncio.gather(
        traced.call("BatchWriteItem", 1, **batch),
        traced.call("BatchWriteItem", None, **batch),
        traced.call("Scan", 2, TableName=HOME, ConsistentRead=True),
        traced.call("TransactWriteItems", 3, TransactItems=list(BOTH)),
    )
    assert traced.paths(1) == [written("BatchWriteItem", "BatchWriteItem")] * 3
    assert traced.paths(2) == ["Scan Home > try Scan > leader Scan"] * 2
    assert traced.paths(3) == [
        written("TransactWriteItems", each) for each in ("Decide", "Prepare")
    ]
    assert len(traced.seen) == (1 + 3 * 4) + (1 + 2 * 2) + (1 + 2 * 4)


@on_two_tables
async def test_every_try_is_shown_while_a_leader_is_lost(cluster):
    traced, lost = Traced(cluster), cluster.leader()
    await lost.kill()
    await cluster.until(lambda: not cluster.links.is_up(lost.node_id))
    await traced.call("PutItem", **put(HOME)["Put"])
    tries = [each.attributes for each in traced.named("try PutItem")]
    assert [each["stator.try"] for each in tries] == list(range(1, len(tries) + 1))
    first, *_, last = [(each["stator.node.id"], each["stator.answer"]) for each in tries]
    assert (first, last) == ((lost.node_id, "unavailable"), (cluster.leader().node_id, "result"))
    assert len(traced.paths()) == len(tries)
    assert "PutItem Home > try PutItem > follower PutItem" in traced.paths()


@on_two_tables
async def test_beyond_the_bound_tries_are_made_and_not_traced(cluster):
    traced = Traced(cluster)
    while traced.sampler.may_follow():
        pass
    await traced.call("UpdateItem", **BOTH[0]["Update"])
    assert (traced.paths(), await cluster.count(HOME)) == (["UpdateItem Home"], 1)


def test_the_bytes_of_an_announcement_never_change():
    packed = ANNOUNCEMENT.pack(bytes(range(16)), 0x11, 0x22, OperationCode.PLAIN_PUT)
    assert packed.hex(" ", -8) == (
        "0001020304050607 08090a0b0c0d0e0f 0000000000000011 0000000000000022 18"
    )
