"""A node whose clock is wrong or whose disk hangs leads only what no other node can."""

from __future__ import annotations

import asyncio
from dataclasses import replace

from stator_core.problems import Cause
from support import virtual_hosts
from support.small_cluster import FAST, SmallCluster


def set_clock_wrong(*pods):
    for pod in pods:
        pod.node.host.problems.set(Cause.CLOCK_WRONG, "It is an hour ahead.")


def others(cluster, *pods):
    return [each for each in cluster.pods if each not in pods]


def test_a_quiet_partition_goes_to_the_only_well_node_and_stays_there():
    async def run():
        async with SmallCluster(settings=replace(FAST, quiesce_after=100)) as cluster:
            await cluster.create_table()
            leader = cluster.leader()
            await cluster.until(lambda: leader.partitions[1].raft.quiesced)
            wrong, well = others(cluster, leader)

            set_clock_wrong(leader, wrong)
            await asyncio.sleep(0.3)

            assert cluster.leader() is well
            well.node.host.transfer_all()  # Nobody accepts it.
            await asyncio.sleep(0.1)
            assert well.partitions[1].raft.leads

    virtual_hosts.run(run())


def test_the_well_follower_wins_the_election_when_the_leader_dies():
    async def run(choice):
        async with SmallCluster() as cluster:
            await cluster.create_table()
            leader = cluster.leader()
            wrong = others(cluster, leader)[choice]
            set_clock_wrong(wrong)

            await leader.kill()
            await cluster.until(cluster.has_leader)

            assert cluster.leader() is not wrong

    for choice in (0, 1):
        virtual_hosts.run(run(choice))


def test_a_partition_keeps_a_leader_when_all_its_nodes_are_unfit():
    async def run():
        async with SmallCluster() as cluster:
            await cluster.create_table()
            leader = cluster.leader()
            term = leader.partitions[1].raft.term

            set_clock_wrong(*cluster.pods)
            await asyncio.sleep(1)
            assert (cluster.leader(), leader.partitions[1].raft.term) == (leader, term)

            await leader.kill()
            await cluster.until(cluster.has_leader)

    virtual_hosts.run(run())


def test_the_planner_gives_an_unfit_node_no_leads():
    async def run():
        async with SmallCluster() as cluster:
            wrong = cluster.pods[0]
            set_clock_wrong(wrong)
            for name in ("One", "Two", "Three", "Four"):
                await cluster.create_table(name)
            await asyncio.sleep(1)

            hosted = (pod.node.host.partitions.values() for pod in cluster.pods)
            leads = [sum(each.may_write for each in held) for held in hosted]
            assert leads in ([0, 2, 3], [0, 3, 2]), "with the system partition"
            assert not any(each.raft.state.ignored for each in wrong.partitions.values())

    virtual_hosts.run(run())
