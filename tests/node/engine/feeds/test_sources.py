"""One process and a storage node keep the same promises as `LedPartitions`."""

import asyncio
from contextlib import asynccontextmanager

import pytest

from support import virtual_hosts
from support.one_node import Node, item, table_body
from support.small_cluster import SmallCluster
from support.table_bodies import index

INDEXED = table_body(GlobalSecondaryIndexes=[index("by-a", "a")])
RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}


@asynccontextmanager
async def one_process():
    node = Node()
    await node.create(INDEXED)
    yield node.call, [node.streams]
    await node.crash()


@asynccontextmanager
async def three_nodes():
    async with SmallCluster() as cluster:
        await cluster.execute("CreateTable", **INDEXED)
        await cluster.active()
        yield cluster.execute, [pod.node.led_partitions for pod in cluster.pods]


@pytest.mark.parametrize("started", [one_process, three_nodes])
def test_a_watch_tells_of_led_partitions_of_wanted_tables_until_it_is_ended(started):
    async def story():
        async with started() as (call, processes):
            await call("UpdateContinuousBackups", TableName="Music", **RECOVERY)  # for a cursor
            await asyncio.sleep(5)
            woken, unwanted = [], []
            ends = [each.watch(bool, woken.append, outlasts_table=False) for each in processes]
            for each in processes:
                each.watch(lambda table: table.triggers, unwanted.append, outlasts_table=False)
            (led,) = (it for each in processes for it in each.sources() if it.partition_id)
            assert [each.partition_id for each in woken if each.partition_id] == [led.partition_id]

            await call("PutItem", TableName="Music", Item=item(a="x"))
            await asyncio.sleep(1)
            assert len(woken) > 1 and all(each.is_led() for each in woken)

            for end in ends:
                end()
            woken.clear()
            await call("PutItem", TableName="Music", Item=item("b"))
            await asyncio.sleep(1)
            assert woken == unwanted == []

    virtual_hosts.run(story())
