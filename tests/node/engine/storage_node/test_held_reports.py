"""A pod holds a report back while it has no news."""

import asyncio

from support import virtual_hosts
from support.engine.report_reader import Reader
from support.small_cluster import SmallCluster


def test_a_held_report_comes_with_news_or_else_in_its_time() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table("One")
            cluster.supervising.cancel()
            pod, time = cluster.leader(1), asyncio.get_running_loop().time
            reader = Reader(cluster, pod.node_id)
            await reader.rested()

            began, held = time(), asyncio.create_task(reader.ask(hold=1.5))
            await cluster.execute("PutItem", TableName="One", Item={"pk": {"S": "a"}})
            assert await held == [1]  # Figures are no news, but come with it.
            assert 1.5 <= time() - began < 1.7

            began, held = time(), asyncio.create_task(reader.ask(hold=1.5))
            await asyncio.sleep(0.3)
            pod.partitions[1].hand_over(lambda _: True)
            assert await held == [1]
            assert time() - began < 0.7
            assert not reader.replicas[1]["leads"]

    virtual_hosts.run(run())
