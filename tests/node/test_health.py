"""What draining a pod does."""

from __future__ import annotations

import asyncio

from stator_node.health import Health
from support import virtual_hosts
from support.small_cluster import SmallCluster


def test_what_was_begun_is_ended_though_nobody_waits() -> None:
    async def body(health: Health) -> None:
        go, gone = asyncio.Event(), asyncio.Event()

        async def hand_over() -> None:
            await go.wait()
            gone.set()

        health.serves(hand_over)
        asked = asyncio.ensure_future(health.drain())
        await asyncio.sleep(0)
        asked.cancel()
        go.set()
        async with asyncio.timeout(5):
            await gone.wait()

    asyncio.run(body(Health()))


def test_a_drained_pod_leads_nothing_and_goes_on_to_follow() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            pod = cluster.leader()
            assert pod.node is not None
            health = Health()
            health.serves(pod.node.hand_over)

            await health.drain()

            await cluster.until(cluster.has_leader)
            assert cluster.leader() is not pod
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "a"}})

    virtual_hosts.run(run())
