"""Units give tables and indexes their partitions, and DescribeTable tells when they lead."""

from __future__ import annotations

import asyncio

from stator_node.engine.storage_node.partition_load import WINDOW_SECONDS
from support import virtual_hosts
from support.small_cluster import SmallCluster
from support.table_bodies import index

WARM = {"ReadUnitsPerSecond": 12_000, "WriteUnitsPerSecond": 30_000}


def partitions(cluster: SmallCluster, name: str = "Music") -> list[int]:
    table = cluster.catalog.tables[name]
    return [len(cluster.view.leaders_of(of.identifier)) for of in (table, *table.global_indexes)]


async def states(cluster: SmallCluster) -> list[str]:
    table = (await cluster.execute("DescribeTable", TableName="Music"))["Table"]
    return [each["WarmThroughput"]["Status"] for each in (table, *table["GlobalSecondaryIndexes"])]


def test_an_index_that_is_warmed_is_updating_until_its_partitions_lead() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(GlobalSecondaryIndexes=[index("by-pk", "pk")])
            assert (partitions(cluster), await states(cluster)) == ([1, 1], ["ACTIVE", "ACTIVE"])

            update = {"Update": {"IndexName": "by-pk", "WarmThroughput": WARM}}
            await cluster.execute(
                "UpdateTable", TableName="Music", GlobalSecondaryIndexUpdates=[update]
            )
            assert await states(cluster) == ["ACTIVE", "UPDATING"]
            for _ in range(400):
                if await states(cluster) == ["ACTIVE", "ACTIVE"]:
                    break
                await asyncio.sleep(0.05)
            assert partitions(cluster) == [1, 4]

            for pod in cluster.pods:  # An election, or worse, is no update.
                await pod.kill()
            await asyncio.sleep(6)
            assert await states(cluster) == ["ACTIVE", "ACTIVE"]

    virtual_hosts.run(run())


def test_the_record_forgets_the_first_partitions_of_tables_that_are_made() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(WarmThroughput=WARM)
            assert partitions(cluster) == [4]
            await cluster.create_table("Other")

            _system, *tables = cluster.supervisor.specification().tables
            assert [len(each.recorded) for each in tables] == [0, 1]

    virtual_hosts.run(run())


def test_the_planner_is_told_of_writes_apart_from_reads() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            for number in range(10):
                key = {"pk": {"S": f"{number}"}}
                await cluster.execute("PutItem", TableName="Music", Item=key)
                for _ in range(2):
                    await cluster.execute(
                        "GetItem", TableName="Music", Key=key, ConsistentRead=True
                    )
            await asyncio.sleep(WINDOW_SECONDS + 1)

            reports = cluster.supervisor.observation().replicas
            reads = sum(each.read_units_per_second for each in reports)
            writes = sum(each.write_units_per_second for each in reports)
            assert writes > 0
            assert round(reads / writes, 3) == 2

    virtual_hosts.run(run())
