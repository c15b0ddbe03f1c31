"""A pod holds a report back while it has no news."""

import asyncio

import pytest

from stator_core.engine.placement.types import NodeState
from stator_core.problems import Cause
from support import virtual_hosts
from support.engine.report_reader import Reader
from support.small_cluster import QuietCluster, SmallCluster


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


@pytest.mark.long
def test_a_calm_cluster_does_little_and_still_notices_trouble_at_once():
    calls = []

    def count(owner, name):
        work = getattr(owner, name)
        setattr(owner, name, lambda *of, **named: calls.append(name) or work(*of, **named))

    async def run():
        async with QuietCluster() as cluster:
            await asyncio.gather(*(cluster.create_table(f"Table{number}") for number in range(34)))
            await asyncio.sleep(40)
            pod, states = cluster.pods[0], cluster.supervisor.membership.states
            count(pod.node.host.ticks, "_tick")
            count(pod.node.requests._reports, "since")
            count(pod.node.requests._reports, "_look_at")
            count(pod.node.requests._reports, "_look")
            count(cluster.supervisor, "_plan")
            count(cluster.supervisor, "round")
            for _ in range(100):
                await asyncio.sleep(0.1)
                assert set(states().values()) == {NodeState.ALIVE}
            most = {"_tick": 50, "since": 6, "_look": 6, "_look_at": 45, "_plan": 1, "round": 6}
            assert not {it: calls.count(it) for it in most if calls.count(it) > most[it]}

            # A write causes no report of a follower, and yet none seems to lag.
            await cluster.execute("PutItem", TableName="Table0", Item={"pk": {"S": "a"}})
            await asyncio.sleep(5)
            identifier = cluster.catalog.tables["Table0"].identifier
            led = cluster.view.leaders_of(identifier)[0]
            copies = cluster.view.replicas_of(identifier)
            assert sorted(led.last - each.applied for each in copies) == [0, 1, 1]
            assert [each.entries_behind(led) for each in copies] == [0, 0, 0]

            # Reads wake no Raft group, and are reported all the same.
            follower = next(key for key, it in pod.partitions.items() if not it.raft.leads)
            for place in range(200):
                pod.node.requests._loads.note(follower, place)
            await asyncio.sleep(7)
            assert cluster.view.nodes[pod.node_id].replicas[follower].traffic_median

            pod.node.host.problems.set(Cause.FILE_DAMAGED, "A file is damaged.")
            await asyncio.sleep(0.3)
            assert cluster.view.nodes[pod.node_id].problems
            await asyncio.sleep(20)
            await cluster.pods[1].kill()
            await asyncio.sleep(1.51)
            assert states()[cluster.pods[1].node_id] is NodeState.SUSPECT

    virtual_hosts.run(run())
