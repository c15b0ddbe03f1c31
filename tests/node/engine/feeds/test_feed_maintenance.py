"""Feeds of a cluster are rolled and trimmed on time, on every replica alike, by one entry each."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest

from stator_core.engine.partitions.changes import trim_body
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.formats.entry_format import EntryKind
from stator_node.engine.feeds.feed_maintenance import FeedMaintenance
from stator_node.engine.feeds.index_feeder import SAVE_SECONDS
from stator_node.engine.replicas.hosted_replica import HostedReplica
from support import virtual_hosts
from support.engine.scripted_links import LoopClock
from support.small_cluster import QuietCluster, SmallCluster
from support.storage.noted_ranges import RangeNotingStore
from support.table_bodies import attributes, index

HOUR = 3600.0
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}


class LaterClock(LoopClock):
    """The same clock, so many seconds later."""

    def __init__(self, seconds: float) -> None:
        super().__init__()
        self._seconds = seconds

    def now(self) -> float:
        return super().now() + self._seconds


def look(cluster: SmallCluster, seconds: float, times: int = 1) -> None:
    """The leader's pod looks, so many seconds later than now."""
    partitions = cluster.leader().partitions
    archive_manager = FeedMaintenance(partitions, LaterClock(seconds))
    for _ in range(times):
        for hosted in tuple(partitions.values()):
            archive_manager.look(hosted)


def states(cluster: SmallCluster, partition_id: int = 1) -> list[PartitionState]:
    replicas: list[HostedReplica] = [pod.partitions[partition_id] for pod in cluster.pods]
    return [each.state for each in replicas if each.state is not None]


def records(cluster: SmallCluster) -> list[int]:
    return [len(list(pod.store.cursor("changes", b"", b"\xff"))) for pod in cluster.pods]


async def put(cluster: SmallCluster, count: int, **more: Any) -> None:
    for number in range(count):
        await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": f"{number}"}, **more})


def test_a_shard_is_rolled_once_however_often_somebody_looks() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(StreamSpecification=STREAM)
            look(cluster, HOUR)
            look(cluster, 4 * HOUR + 5, times=3)
            await cluster.until(lambda: all(len(each.shards) == 2 for each in states(cluster)))
            await asyncio.sleep(0.2)
            one, *others = states(cluster)
            assert len(one.shards) == 2
            assert all(each.shards == one.shards for each in others)

    virtual_hosts.run(run())


def test_a_stream_is_trimmed_after_a_day_on_every_replica() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(StreamSpecification=STREAM)
            await put(cluster, 5)
            await cluster.until(lambda: records(cluster) == [5, 5, 5])
            look(cluster, 23 * HOUR)
            await asyncio.sleep(0.2)
            assert records(cluster) == [5, 5, 5]
            look(cluster, 25 * HOUR)
            await cluster.until(lambda: records(cluster) == [0, 0, 0])

    virtual_hosts.run(run())


@pytest.mark.long
def test_a_feed_that_indexes_alone_follow_is_trimmed_once_their_cursors_are_saved() -> None:
    async def run() -> None:
        async with QuietCluster() as cluster:
            await cluster.create_table(
                AttributeDefinitions=attributes(pk="S", genre="S"),
                GlobalSecondaryIndexes=[index("by-genre", "genre")],
            )
            await put(cluster, 5, genre={"S": "g"})
            await cluster.until(lambda: max(records(cluster)) == 5)

            await asyncio.sleep(SAVE_SECONDS)

            def is_trimmed() -> bool:
                look(cluster, 120.0)
                return max(records(cluster)) < 5  # The rest goes with the next step.

            await cluster.until(is_trimmed)

    virtual_hosts.run(run())


def test_each_trim_deletes_from_where_the_last_one_ended() -> None:
    async def run() -> None:
        cluster = SmallCluster()
        for pod in cluster.pods:
            pod.store = RangeNotingStore()
        async with cluster:
            await cluster.create_table(StreamSpecification=STREAM)
            for until in (10, 20, 30):
                cluster.leader().partitions[1].propose_change(EntryKind.TRIM, trim_body(until))
                await asyncio.sleep(1)
            for pod in cluster.pods:
                pod.store.assert_trims_adjoin(3)

    virtual_hosts.run(run())


@virtual_hosts.in_virtual_time
async def test_among_many_replicas_a_small_feed_without_a_stream_waits_ten_minutes():
    def replica(number, size=0, shards=()):
        state = SimpleNamespace(shards=shards, is_of_index=False)
        applying = SimpleNamespace(sizes=SimpleNamespace(total=size))
        raft = SimpleNamespace(leads=True)
        return SimpleNamespace(partition_id=number, state=state, applying=applying, raft=raft)

    replicas = [replica(0, size=40_000), replica(1, shards=["one"]), *map(replica, range(2, 40))]
    feeds, examined = FeedMaintenance(dict(enumerate(replicas)), LoopClock()), set()
    feeds.look = lambda hosted: examined.add(hosted.partition_id)
    running = asyncio.create_task(feeds.run())
    await asyncio.sleep(590)
    assert examined == {0, 1}
    await asyncio.sleep(30)
    assert len(examined) == 40
    running.cancel()
