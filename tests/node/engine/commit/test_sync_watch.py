"""What a hanging disk costs a cluster, and that slow disks cost nobody their place."""

from __future__ import annotations

import asyncio
from contextlib import suppress

import pytest

from stator_core.engine.hanging_disk import HOPELESS_SECONDS
from stator_core.errors import InternalServerError
from stator_core.problems import Cause
from stator_core.raft.settings import Settings
from stator_node.engine.commit import sync_watch
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.supervisor.requests import NotPossible, SupervisorRequests
from stator_node.problems import Problems
from support import virtual_hosts, virtual_time
from support.engine.scripted_links import LoopClock
from support.small_cluster import SmallCluster
from support.storage.slow_disk import LoopSyncs, SlowDisk
from support.storage.slow_syncs import SlowSyncs

ITEM = {"pk": {"S": "a"}}


def hanging(cluster):
    return [pod for pod in cluster.pods if Cause.DISK_HANGING in pod.node.host.problems]


async def put(cluster):
    """Write as an SDK does, which repeats a request whose outcome is unknown."""
    while True:
        with suppress(InternalServerError):
            return await cluster.execute("PutItem", TableName="Music", Item=ITEM)


@pytest.mark.parametrize("is_quiet", [False, pytest.param(True, marks=pytest.mark.long)])
def test_a_leader_whose_disk_hangs_costs_less_than_five_seconds_and_recovers(is_quiet):
    async def run():
        async with SmallCluster(nodes=3 + is_quiet, settings=Settings()) as cluster:
            await cluster.create_table()
            await asyncio.sleep(6 if is_quiet else 0)
            pod = cluster.leader()
            assert pod.partitions[1].raft.quiesced == is_quiet
            syncs = SlowSyncs(pod)

            async with asyncio.timeout(5):
                await put(cluster)
                await put(cluster)
            assert hanging(cluster) == [pod]
            async with asyncio.timeout(5):
                await cluster.create_table("Other")
            async with asyncio.timeout(5):
                await cluster.execute("DeleteTable", TableName="Other")
                await cluster.until(lambda: "Other" not in cluster.catalog.tables)

            syncs.seconds = 0
            await cluster.until(lambda: not hanging(cluster))

    virtual_hosts.run(run())


def test_when_all_disks_are_slow_nobody_hangs_and_the_leader_stays():
    async def run():
        async with SmallCluster(settings=Settings()) as cluster:
            await cluster.create_table()
            leader, changes = cluster.leader(), []
            for pod, seconds in zip(cluster.pods, (2.5, 3, 3.5), strict=True):
                SlowSyncs(pod, seconds)
                pod.node.host.problems.listen(lambda: changes.append(hanging(cluster)))

            for _ in range(2):
                await put(cluster)

            assert (changes, cluster.leader()) == ([], leader)

    virtual_hosts.run(run())


def test_when_two_disks_hang_the_leader_stays_because_no_other_could_be_elected():
    async def run():
        async with SmallCluster(settings=Settings()) as cluster:
            await cluster.create_table()
            leader = cluster.leader()
            follower = next(each for each in cluster.pods if each is not leader)
            for pod in (leader, follower):
                SlowSyncs(pod)
                pod.node.host.sync.probe(lambda: None)

            await asyncio.sleep(4)

            assert {each.node_id for each in hanging(cluster)} == {leader.node_id, follower.node_id}
            await cluster.execute("GetItem", TableName="Music", Key=ITEM, ConsistentRead=True)
            assert cluster.leader() is leader

    virtual_hosts.run(run())


def test_a_node_whose_disk_hangs_can_be_drained():
    async def run():
        async with SmallCluster(nodes=4) as cluster:
            await cluster.create_table()
            pod, spare = cluster.pods[0], cluster.pods[3]
            assert (list(pod.partitions), spare.partitions) == ([1], {})
            SlowSyncs(pod)
            await put(cluster)
            await cluster.until(lambda: hanging(cluster))

            cluster.supervisor.membership.drain(pod.node_id)

            await cluster.until(lambda: not pod.partitions)
            assert list(spare.partitions) == [1]
            await put(cluster)

    virtual_hosts.run(run())


def test_a_node_whose_disk_hangs_can_be_removed_while_it_runs():
    async def run():
        async with SmallCluster(nodes=4) as cluster:
            await cluster.create_table()
            pod, view = cluster.pods[0], cluster.view
            requests = SupervisorRequests("c", view, cluster.supervisor, cluster.clock, {})
            with pytest.raises(NotPossible, match="drain it first"):
                await requests._remove({"node": pod.node_id})
            SlowSyncs(pod)
            await put(cluster)
            await cluster.until(lambda: view.nodes[pod.node_id].has_hanging_disk)

            await requests._remove({"node": pod.node_id})

            def voters():
                partition = view.partition_of(cluster.catalog.tables["Music"].identifier, 0)
                return {each.node_id for each in partition.voters}

            await cluster.until(lambda: voters() == {"n1", "n2", "n3"})
            await cluster.until(lambda: pod.node_id not in cluster.supervisor.membership.members)
            await put(cluster)

    virtual_hosts.run(run())


def test_without_peers_a_sync_that_does_not_return_is_a_problem_until_syncs_are_quick_again():
    async def story():
        disk, problems, loop = SlowDisk(), Problems(), asyncio.get_running_loop()
        commit = GroupCommit(disk, loop, LoopClock(), sync=True, thread=LoopSyncs)
        looking = asyncio.create_task(sync_watch.run(commit.times, problems, "/data"))
        disk.hold()
        writes = [commit.answer_after(commit.stage(key, b"1", ()), b"") for key in (b"a", b"b")]
        await asyncio.sleep(HOPELESS_SECONDS - 1)
        assert not list(problems)
        await asyncio.sleep(1.9)  # Between two looks, so that the order of timers does not matter.
        assert [(each.cause.value, each.detail) for each in problems] == [
            ("DiskHanging", "A sync of the disk of /data has taken 30 s.")
        ]

        disk.release()
        await writes[0]
        await asyncio.sleep(6)
        assert not list(problems)
        looking.cancel()

    virtual_time.run(story())


def causes(cluster):
    return [(pod, each.cause.value) for pod in cluster.pods for each in pod.node.host.problems]


@pytest.mark.parametrize(
    "seconds", [0.4, *(pytest.param(each, marks=pytest.mark.long) for each in (0.15, 1.5))]
)
def test_a_slow_disk_is_named_and_its_leads_move_until_it_recovers(seconds):
    async def run():
        async with SmallCluster(settings=Settings()) as cluster:
            await cluster.create_table()
            pod = cluster.leader()
            syncs = SlowSyncs(pod, seconds)
            await asyncio.sleep(1)
            await put(cluster)

            await cluster.until(lambda: not pod.partitions[1].raft.leads)
            await asyncio.sleep(2)
            async with asyncio.timeout(0.1):
                await put(cluster)
            assert causes(cluster) == [(pod, "DiskSlow")]

            syncs.seconds = 0
            await cluster.until(lambda: not causes(cluster))

    virtual_hosts.run(run())


@pytest.mark.long
def test_neither_a_short_slowness_nor_one_of_all_disks_is_named(caplog):
    async def run():
        async with SmallCluster(settings=Settings()) as cluster:
            await cluster.create_table()
            leader = cluster.leader()
            SlowSyncs(leader, 0.4)
            for number in range(40):
                await put(cluster)
                if number == 5:
                    for pod in cluster.pods:
                        SlowSyncs(pod, 0 if pod is leader else 0.3)

    virtual_hosts.run(run())
    assert "DiskSlow" not in caplog.text
