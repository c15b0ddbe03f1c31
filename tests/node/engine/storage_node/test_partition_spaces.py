"""What a cluster takes and refuses when one of its disks is full, or most of them are."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest

from stator_core.engine.full_disk import Space
from stator_core.errors import ServiceUnavailable
from stator_core.problems import Cause
from support import virtual_hosts
from support.small_cluster import FAST, SmallCluster

KEY = {"pk": {"S": "a"}}
PUT, DELETE = {"TableName": "Music", "Item": KEY}, {"TableName": "Music", "Key": KEY}
OTHER_KEY = {"pk": {"S": "b"}}
ADDING = [
    ("PutItem", PUT),
    ("PutItem", PUT | {"ReturnValues": "ALL_OLD"}),
    ("UpdateItem", DELETE),
    ("TransactWriteItems", {"TransactItems": [{"Put": PUT}]}),
    ("ExecuteStatement", {"Statement": "INSERT INTO Music VALUE {'pk': 'c'}"}),
    (
        "BatchWriteItem",
        {
            "RequestItems": {
                "Music": [{"DeleteRequest": {"Key": KEY}}, {"PutRequest": {"Item": OTHER_KEY}}]
            }
        },
    ),
]


async def measure(space, *pods):
    """Do what the watch of each pod's volume does."""
    for pod in pods:
        pod.node.spaces.measured(space)
        if space is Space.AMPLE:
            pod.node.host.problems.clear(Cause.DISK_FULL)
        else:
            pod.node.host.problems.set(Cause.DISK_FULL, "It is full.")
    await asyncio.sleep(0.3)


def test_when_two_followers_are_full_only_reads_and_deletes_go_on_until_there_is_room():
    async def run():
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await cluster.execute("PutItem", **PUT)
            followers = [each for each in cluster.pods if each is not cluster.leader()]

            await measure(Space.FULL, *followers)

            for operation, body in ADDING:
                with pytest.raises(ServiceUnavailable, match="The disk is full"):
                    await cluster.execute(operation, **body)
            read = await cluster.execute("Scan", TableName="Music", ConsistentRead=True)
            assert read["Items"] == [KEY]
            await cluster.execute("DeleteItem", **DELETE)
            await cluster.execute("TransactWriteItems", TransactItems=[{"Delete": DELETE}])

            await measure(Space.AMPLE, followers[0])
            await cluster.execute("PutItem", **PUT)

    virtual_hosts.run(run())


def test_exhausted_disks_take_no_delete_that_leaves_a_record_but_the_table_can_go():
    async def run():
        async with SmallCluster() as cluster:
            stream = {"StreamEnabled": True, "StreamViewType": "OLD_IMAGE"}
            await cluster.create_table(StreamSpecification=stream)
            await measure(Space.FULL, *cluster.pods)
            await cluster.execute("DeleteItem", **DELETE)

            await measure(Space.EXHAUSTED, *cluster.pods)

            with pytest.raises(ServiceUnavailable, match="no room for index entries or records"):
                await cluster.execute("DeleteItem", **DELETE)
            await cluster.execute("DeleteTable", TableName="Music")
            await cluster.until(lambda: not cluster.catalog.tables)

    virtual_hosts.run(run())


def test_one_full_node_hands_over_and_takes_no_entries_until_it_has_room():
    async def run():
        async with SmallCluster() as cluster:
            await cluster.create_table()
            full = cluster.leader()
            log = full.partitions[1].log

            await measure(Space.FULL, full)
            assert cluster.leader() is not full
            await measure(Space.FULL, full)
            last = log.last_index()
            await cluster.execute("PutItem", **PUT)
            await asyncio.sleep(0.5)
            assert log.last_index() == last
            assert await cluster.execute("GetItem", **DELETE) == {"Item": KEY}

            await measure(Space.AMPLE, full)
            await cluster.until(lambda: log.applied > last)

    virtual_hosts.run(run())


def test_a_follower_that_has_stood_still_is_not_current_until_it_has_caught_up():
    async def run():
        async with SmallCluster(settings=replace(FAST, quiesce_after=500)) as cluster:
            await cluster.create_table()
            await cluster.execute("PutItem", **PUT)
            full = next(each for each in cluster.pods if each is not cluster.leader())
            hosted, age_of = full.partitions[1], full.node.items._age_of
            await cluster.until(lambda: hosted.raft.quiesced)
            await measure(Space.FULL, full)
            await cluster.execute("DeleteItem", **DELETE)
            await asyncio.sleep(6)

            full.node.spaces.measured(Space.AMPLE)

            assert age_of(hosted) > 5_000
            await cluster.until(lambda: age_of(hosted) < 2_000)
            assert hosted.log.applied == cluster.leader().partitions[1].log.applied

    virtual_hosts.run(run())


def test_a_full_node_keeps_only_the_end_of_its_logs():
    async def run():
        async with SmallCluster() as cluster:
            await cluster.create_table()
            for _ in range(20):
                await cluster.execute("PutItem", **PUT)
            await asyncio.sleep(0.1)

            for pod in cluster.pods:
                pod.node.spaces.shorten_logs()
                log = pod.partitions[1].log
                assert log.last_index() - log.first_index() + 1 == 16

    virtual_hosts.run(run())
