"""A deleted table without its key harms no pool, keeps its stream for a day, and then goes."""

import asyncio

import pytest

from stator_core.model.evidence.purges import purge_requested
from stator_node.engine.storage_node.catching_up import until_caught_up
from stator_node.engine.supervisor.partition_words import NO_KEY
from support.deleted_tables.kept_tables import KeepingCluster
from support.deleted_tables.own_keys import lose_key, with_own_key
from support.virtual_hosts import run

pytestmark = pytest.mark.long
HOUR = 3600


async def delete(cluster):
    await cluster.execute("DeleteTable", TableName="Music")
    async with asyncio.timeout(45):
        while cluster.catalog.tables:  # noqa: ASYNC110  # Nothing announces it.
            await asyncio.sleep(1)


async def goes_after_a_day(cluster):
    for hours, is_left in ((23, True), (24, False)):
        cluster.supervisor.deleted_tables.round(cluster.clock.now() + hours * HOUR)
        assert bool(cluster.catalog.deleted) == is_left
    await cluster.until(lambda: not any(each.partitions for each in cluster.pods))


@pytest.mark.parametrize("count, is_key_first", [(1, False), (3, False), (1, True)])
def test_nodes_without_the_key_are_ready_and_remove_the_table_after_a_day(count, is_key_first):
    async def story():
        async with with_own_key() as (cluster, sealed):
            pods = cluster.pods[:count]
            await lose_key(sealed, pods if is_key_first else ())
            await delete(cluster)
            await cluster.until(lambda: not cluster.catalog.kept())
            await asyncio.sleep(1)
            await lose_key(sealed, pods)

            for pod in pods:
                await asyncio.wait_for(until_caught_up(pod.node.host, pod.node.view), 3)
                await pod.keys.round()
                assert pod.partitions[1].stopped and not pod.keys.status()["away"]
            await asyncio.sleep(2)
            assert cluster.supervisor.deleted_partitions() == {1}
            assert "its stream has expired" in str(cluster.supervisor.reasons)

            await goes_after_a_day(cluster)

    run(story())


def test_a_table_that_no_node_can_open_frees_its_name_and_stays_until_it_is_purged():
    async def story():
        async with with_own_key() as (cluster, sealed):
            on = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
            await cluster.execute("UpdateContinuousBackups", TableName="Music", **on)
            await asyncio.sleep(3)
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "b"}})
            await asyncio.sleep(6)
            await lose_key(sealed, cluster.pods)

            await delete(cluster)

            await cluster.until(lambda: not cluster.view.tables)
            await asyncio.sleep(10)
            assert any(NO_KEY in each.text for each in cluster.supervisor.reasons)
            (kept,) = cluster.catalog.kept()
            cluster.tables.purge(kept, purge_requested(kept))
            await goes_after_a_day(cluster)
            assert not (await cluster.execute("ListBackups", BackupType="SYSTEM"))[
                "BackupSummaries"
            ]
            latest = {"UseLatestRestorableTime": True, "ClientToken": "t"}
            await cluster.execute(
                "StatorRestore", SourceTableName="Music", TargetTableName="Music", **latest
            )
            await cluster.active()
            assert (await cluster.execute("Scan", TableName="Music", ConsistentRead=True))[
                "Count"
            ] == 2

    run(story())


def test_a_table_that_was_deleted_without_its_key_has_its_items_and_stream_when_that_returns():
    async def story():
        async with with_own_key(KeepingCluster) as (cluster, sealed):
            await lose_key(sealed, cluster.pods)
            await delete(cluster)
            for pod in cluster.pods:
                await pod.keys.round()
            await asyncio.sleep(2)

            await sealed.move_key(*cluster.pods, is_away=False)
            await cluster.until(cluster.has_leader)
            await cluster.undelete()

            assert (await cluster.execute("Scan", TableName="Back"))["Count"] == 1
            assert [it.is_open for it in cluster.leader().partitions[1].state.shards] == [
                False,
                True,
            ]

    run(story())
