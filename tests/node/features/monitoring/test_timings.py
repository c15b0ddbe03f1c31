"""Sync times and round trips are measured on request, and no node can hold the answer up."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.features.monitoring.timings import REST_SECONDS, NodeTimings, PoolTimings
from support import virtual_hosts
from support.small_cluster import SmallCluster
from support.storage.slow_syncs import SlowSyncs


def view_of(cluster, asking):
    """The asking pod stands in for the supervisor, and has itself not reported."""
    nodes = {
        pod.node_id: SimpleNamespace(
            node_id=pod.node_id,
            zone=pod.node.host.links.hello.zone,
            has_reported=pod is not asking,
        )
        for pod in cluster.pods
    }
    return SimpleNamespace(nodes=nodes, links=asking.node.host.links)


def test_a_far_zone_and_a_hanging_disk_show_and_callers_share_a_measurement():
    async def run():
        async with SmallCluster() as cluster:
            asking, near, far = cluster.pods
            await cluster.until(
                lambda: all(len(it.node.peers.in_reach()) == 2 for it in cluster.pods)
            )
            later, answer = asyncio.get_running_loop().call_later, NodeTimings(far.node.host).answer
            far.node.requests._handlers[OperationCode.TIMINGS] = lambda it: later(0.1, answer, it)
            view = view_of(cluster, asking)
            timings = PoolTimings(view)

            first = await timings.by_node()
            assert first.keys() == {near.node_id, far.node_id}
            trips = {view.nodes[far.node_id].zone: pytest.approx(0.1, abs=0.02)}
            assert first[near.node_id]["RoundTripSeconds"] == trips
            assert first[near.node_id]["SyncSeconds"] < 0.05

            SlowSyncs(near)
            assert await timings.by_node() == first
            await asyncio.sleep(REST_SECONDS)
            second = await timings.by_node()
            assert second[near.node_id] == {"RoundTripSeconds": trips, "SyncSeconds": None}

    virtual_hosts.run(run())
