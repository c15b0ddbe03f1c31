"""A replica that is behind refuses no eventual read that the table's present description allows."""

import asyncio
from dataclasses import replace

import pytest

from stator_core.errors import ValidationException
from support.small_cluster import SmallCluster
from support.table_bodies import attributes, index
from support.virtual_hosts import run

INDEX_PARTITION = 2


def describe_as_backfilling(pod):
    hosted = pod.partitions[INDEX_PARTITION]
    (active,) = hosted.state.table.global_indexes
    filling = replace(active, status="CREATING", backfilling=True)
    hosted.state = replace(
        hosted.state, table=replace(hosted.state.table, global_indexes=(filling,))
    )


def test_an_index_that_is_active_is_read_though_the_nearest_replica_has_not_heard_so():
    async def story():
        async with SmallCluster() as cluster:
            await cluster.create_table(
                AttributeDefinitions=attributes(pk="S", genre="S"),
                GlobalSecondaryIndexes=[index("by-genre", "genre")],
            )
            nearest = cluster.pods[0]
            nearest.partitions[INDEX_PARTITION].hand_over(lambda _: True)
            await asyncio.sleep(2)  # A replica needs some PINGs to know that it is current.
            assert cluster.leader(INDEX_PARTITION) is not nearest
            scan = {"TableName": "Music", "IndexName": "by-genre"}

            describe_as_backfilling(nearest)
            assert (await cluster.execute("Scan", **scan))["Count"] == 0

            for pod in cluster.pods:
                describe_as_backfilling(pod)
            with pytest.raises(ValidationException, match="backfilling"):
                await cluster.execute("Scan", **scan)

    run(story())
