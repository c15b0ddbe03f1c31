"""The pod's timer looks only at the replicas that are awake."""

from dataclasses import replace

from support import virtual_hosts
from support.small_cluster import FAST, SmallCluster


def test_quiet_partitions_are_not_looked_at_and_wake_when_their_leader_is_gone() -> None:
    async def run() -> None:
        async with SmallCluster(settings=replace(FAST, quiesce_after=100)) as cluster:
            await cluster.create_table()
            nodes = [pod.node for pod in cluster.pods if pod.node is not None]
            await cluster.until(lambda: all(not node.host.ticks.timed for node in nodes))
            leader = cluster.leader()
            await leader.kill()
            left = [pod.node for pod in cluster.pods if pod.node is not None]
            await cluster.until(cluster.has_leader)
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "a"}})

            await leader.start()
            await cluster.until(lambda: all(not node.host.ticks.timed for node in left))

    virtual_hosts.run(run())
