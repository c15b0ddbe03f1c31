"""What a node learns by asking its peers how they are."""

from __future__ import annotations

import asyncio
from dataclasses import replace

from stator_core.problems import Cause
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage_node.peer_health import BELIEVED_SECONDS
from support import virtual_hosts
from support.small_cluster import SmallCluster
from support.storage.slow_syncs import SlowSyncs


def test_only_a_peer_whose_disk_works_answers_and_an_earlier_release_counts_as_well():
    async def run():
        async with SmallCluster(nodes=5) as cluster:
            asking, _, wrong, hanging, earlier = cluster.pods
            peers = asking.node.peers
            await cluster.until(lambda: len(peers.in_reach()) == 4)
            wrong.node.host.problems.set(Cause.CLOCK_WRONG, "It is an hour ahead.")
            SlowSyncs(hanging)
            del earlier.node.requests._handlers[OperationCode.NODE_HEALTH]

            peers.ask()
            await asyncio.sleep(0.1)

            others = peers.in_reach()
            assert [each for each in others if not peers.has_synced(each)] == [hanging.node_id]
            assert [each for each in others if not peers.may_lead(each)] == [wrong.node_id]
            await asyncio.sleep(BELIEVED_SECONDS)
            assert peers.sync_seconds() == ()

    virtual_hosts.run(run())


def test_a_release_that_would_fail_at_the_question_is_not_asked():
    async def run():
        async with SmallCluster() as cluster:
            asking, old, _ = cluster.pods
            peers, asked = asking.node.peers, []
            await cluster.until(lambda: len(peers.in_reach()) == 2)
            link = asking.node.links.route(old.node_id)
            link.peer = replace(link.peer, knows_files=False)
            old.node.requests._handlers[OperationCode.NODE_HEALTH] = asked.append

            peers.ask()
            await peers.time_syncs()

            assert asked == [] and peers.has_synced(old.node_id)

    virtual_hosts.run(run())
