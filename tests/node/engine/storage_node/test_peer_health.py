"""What a node learns by asking its peers how they are."""

from __future__ import annotations

import asyncio

from stator_core.problems import Cause
from stator_node.engine.storage_node.peer_health import BELIEVED_SECONDS
from support import virtual_hosts
from support.small_cluster import SmallCluster
from support.storage.slow_syncs import SlowSyncs


def test_only_a_peer_whose_disk_works_answers():
    async def run():
        async with SmallCluster(nodes=4) as cluster:
            asking, _, wrong, hanging = cluster.pods
            peers = asking.node.peers
            await cluster.until(lambda: len(peers.in_reach()) == 3)
            wrong.node.host.problems.set(Cause.CLOCK_WRONG, "It is an hour ahead.")
            SlowSyncs(hanging)

            peers.ask()
            await asyncio.sleep(0.1)

            others = peers.in_reach()
            assert [each for each in others if not peers.has_synced(each)] == [hanging.node_id]
            assert [each for each in others if not peers.may_lead(each)] == [wrong.node_id]
            await asyncio.sleep(BELIEVED_SECONDS)
            assert peers.sync_seconds() == ()

    virtual_hosts.run(run())
