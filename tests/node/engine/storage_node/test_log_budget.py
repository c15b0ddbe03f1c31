"""Raft logs are bounded in bytes and in age, for one partition and for a pod."""

import asyncio
from dataclasses import replace

import pytest

from stator_core.model.formats.log_format import entry_key
from stator_core.raft.messages import AppendEntriesResponse, HeartbeatResponse
from support import virtual_hosts
from support.engine.lone_pod import HIGH, LOW, on_lone_pod, settled
from support.engine.two_tables import add
from support.small_cluster import QUIET, SmallCluster

ITEM_BYTES = 100_000


def items_in_log(pod, partition_id=1):
    """Return the size of the stored log, in items."""
    entries = pod.store.cursor("log", entry_key(partition_id, 0), entry_key(partition_id, 2**63))
    return sum(len(value) for _, value in entries) // ITEM_BYTES


def item(name):
    return {"pk": {"S": name}, "text": {"S": "x" * ITEM_BYTES}}


def limit(pod, **items):
    sizes = {name: count * (ITEM_BYTES + 1_000) for name, count in items.items()}
    pod.host.settings = replace(pod.host.settings, **sizes)


async def write(pod, count, third, partition_id=1):
    """Put items while the third replica is "current", "slow" or "absent"."""
    raft = pod.partitions[partition_id].raft
    if third == "absent":
        await asyncio.sleep(1.1)
    for _ in range(count):
        pod.put(partition_id=partition_id, Item=item(LOW if partition_id == 1 else HIGH))
        await settled()
        if third == "current":
            answer = AppendEntriesResponse(3, 1, raft.term, True, raft.last_index, pod.host.now())
            pod.receive(answer, partition_id)
        elif third == "slow":
            pod.receive(HeartbeatResponse(3, 1, raft.term, pod.host.now(), 0), partition_id)


@pytest.mark.parametrize("third, kept", [("current", 3), ("absent", 6), ("slow", 12)])
@on_lone_pod
async def test_a_log_is_bounded_in_bytes(pod, third, kept):
    limit(pod, log_bytes_kept=3, absent_peer_bytes_kept=6, pod_log_bytes_max=12)
    limit(pod, compact_every_bytes=0)
    await write(pod, 12, third)
    assert items_in_log(pod) == kept
    await write(pod, 8, third)
    assert items_in_log(pod) <= kept


@on_lone_pod
async def test_a_slow_follower_gets_no_snapshot_that_is_larger_than_what_it_lacks(pod):
    limit(pod, pod_log_bytes_max=2)
    pod.host.snapshot_resources.size_of = lambda _: 1 << 30
    await write(pod, 8, "slow")
    assert items_in_log(pod) == 8


@on_lone_pod
async def test_no_budget_takes_the_entries_that_a_snapshot_needs(pod):
    limit(pod, pod_log_bytes_max=2)
    pod.hosted.applying.keep_log(3, pod.hosted.log.applied, 60)
    await write(pod, 8, "absent")
    assert items_in_log(pod) == 8


@on_lone_pod
async def test_a_quiet_partition_gives_up_half_of_the_pods_budget_to_a_busy_one(pod):
    limit(pod, pod_log_bytes_max=8)
    await pod.split()
    await write(pod, 10, "current")
    assert items_in_log(pod) == 8
    await write(pod, 10, "current", 2)
    assert (items_in_log(pod, 1), items_in_log(pod, 2)) == (4, 4)


@on_lone_pod
async def test_the_entries_in_memory_are_bounded_for_the_pod(pod):
    limit(pod, pod_log_bytes_max=15, pod_tail_bytes_max=4)
    await pod.split()
    for partition_id in (1, 2):
        await write(pod, 6, "slow", partition_id)
    tails = [len(hosted.raft.state.log.tail) for hosted in pod.partitions.values()]
    assert tails == [2, 2]


def test_old_entries_are_deleted_once_every_replica_has_them():
    async def scenario():
        async with SmallCluster(settings=replace(QUIET, log_age_max=1_000)) as cluster:
            await cluster.create_table()
            absent = next(pod for pod in cluster.pods if pod is not cluster.leader())
            await absent.kill()
            for name in "abcde":
                await cluster.execute("PutItem", TableName="Music", Item=item(name))
            await asyncio.sleep(2)
            assert sorted(map(items_in_log, cluster.pods)) == [0, 5, 5]

            await absent.start()
            await cluster.until(lambda: items_in_log(absent) == 5)
            await asyncio.sleep(2)
            assert max(map(items_in_log, cluster.pods)) <= 1

    virtual_hosts.run(scenario())


def test_an_updates_entry_has_the_item_once():
    async def scenario():
        async with SmallCluster() as cluster:
            stream = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
            await cluster.create_table(StreamSpecification=stream)
            await cluster.execute("PutItem", TableName="Music", Item=item("a"))
            before = items_in_log(cluster.leader())
            await cluster.execute("UpdateItem", **add("Music")["Update"])
            await asyncio.sleep(0.2)

            assert items_in_log(cluster.leader()) - before == 1
            (feed,) = {tuple(pod.store.cursor("changes", b"", b"\xff")) for pod in cluster.pods}
            assert [len(record) // ITEM_BYTES for _, record in feed] == [1, 2]

    virtual_hosts.run(scenario())


def test_entries_with_deltas_outlive_a_lost_zone_and_a_power_cut():
    async def scenario():
        async with SmallCluster() as cluster:
            stream = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
            await cluster.create_table(StreamSpecification=stream)
            await cluster.execute("PutItem", TableName="Music", Item=item("a"))
            await (lost := cluster.leader()).kill()
            await cluster.until(cluster.has_leader)
            for _ in range(3):
                await cluster.execute("UpdateItem", **add("Music")["Update"])
            assert items_in_log(cluster.leader()) < 6, "whole images would make ten or more"
            written = list(cluster.leader().store.cursor("changes", b"", b"\xff"))

            for pod in cluster.pods:
                if pod is not lost:
                    await pod.kill()
                await pod.start()
            await asyncio.sleep(5)

            assert len(written) == 4
            for pod in cluster.pods:
                assert list(pod.store.cursor("changes", b"", b"\xff")) == written

    virtual_hosts.run(scenario())
