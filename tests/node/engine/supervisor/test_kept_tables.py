"""A kept table comes back whole, or goes entirely, whatever fails meanwhile."""

import asyncio
import contextlib

import pytest

from stator_core.engine.placement.types import DeleteStray, MergePartitions
from stator_core.errors import ResourceInUseException, ResourceNotFoundException
from stator_core.model.evidence.tables import job_cancelled
from stator_core.model.formats.transaction_format import LOCK
from stator_core.model.tables.table import Fill
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage_node.catching_up import until_caught_up
from stator_node.engine.supervisor.deleted_tables import AWAITED, is_led
from stator_node.engine.supervisor.maintenance import WHOLE
from stator_node.engine.supervisor.status import partitions_of
from stator_node.engine.system_partition.replicated_store import ReplicatedStore
from stator_node.engine.transactions.lock_resolver import GONE_SECONDS
from stator_node.interfaces import Caller, StorageFailed
from support.deleted_tables.kept_tables import KeepingCluster
from support.engine.lost_leaders import lose_leader
from support.engine.two_tables import AWAY, BOTH, HOME
from support.one_node import table_body
from support.small_cluster import OF_TABLES
from support.table_bodies import index
from support.virtual_hosts import in_virtual_time

pytestmark = pytest.mark.long
KEYS = list("abcdefgh")
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}


@contextlib.asynccontextmanager
async def with_music(nodes=3, keys=KEYS, **members):
    """Partition 1 has the items, and partition 2 the index."""
    async with KeepingCluster(nodes) as cluster:
        await cluster.create_table(GlobalSecondaryIndexes=[index("by-pk", "pk")], **members)
        await put(cluster, keys)
        yield cluster


async def put(cluster, keys):
    for key in keys:
        await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": key}})


async def check_items(cluster, name="Back"):
    for how in ({"ConsistentRead": True}, {"IndexName": "by-pk"}):
        found = await cluster.execute("Scan", TableName=name, **how)
        assert sorted(each["pk"]["S"] for each in found["Items"]) == KEYS


def names_at(pod):
    return {each.state.descriptor.table_name for each in pod.partitions.values() if each.state}


def stored_at(pod):
    return len([*pod.store.cursor("items", *OF_TABLES)])


@pytest.mark.parametrize("missed", ["deletion", "undeletion", "both"])
@in_virtual_time
async def test_a_zone_that_was_away_gets_the_table_beside_its_names_next_owner(missed):
    async with with_music() as cluster:
        away = cluster.leader()
        await (cluster.delete() if missed == "undeletion" else away.kill())
        await (away.kill() if missed == "undeletion" else cluster.delete())
        await cluster.create_table()
        assert len(partitions_of(cluster.view, 0, "Music")) == 1
        if missed == "deletion":
            await away.start()
        await cluster.undelete()
        if away.node is None:
            await away.start()

        await cluster.until(lambda: names_at(away) == {"Back", "Back/by-pk", "Music"})
        await next(each for each in cluster.pods if each is not away).kill()
        await check_items(cluster)
        assert (await cluster.execute("Scan", TableName="Music"))["Count"] == 0


@in_virtual_time
async def test_a_kept_table_and_its_index_get_a_lost_copy_back_and_count_for_the_pools_health():
    async with with_music(4) as cluster:
        await cluster.delete()
        assert not cluster.supervisor.deleted_partitions()
        lost, *others = sorted(cluster.pods, key=lambda it: (it.zone, 1 not in it.partitions))

        await lost.kill()

        await cluster.until(lambda: all(stored_at(it) >= len(KEYS) for it in others))
        await cluster.until(lambda: all(len(names_at(it)) == 2 for it in others))
        await cluster.undelete()
        await check_items(cluster)


@in_virtual_time
async def test_the_halves_of_a_kept_table_merge_and_split_again_under_its_new_name():
    async with with_music() as cluster:
        await cluster.split("Music")
        await cluster.delete()
        left, right = cluster.view.map_of(1).partitions
        merge = MergePartitions(1, 1, left.epochs, right.partition_id, right.epochs)
        assert await cluster.supervisor.carry_out(merge)
        await cluster.until(lambda: len(cluster.view.replicas_of(1)) == 3)

        await cluster.undelete()
        await cluster.split("Back")

        await check_items(cluster)
        assert names_at(cluster.leader()) == {"Back", "Back/by-pk"}


@in_virtual_time
async def test_an_index_without_a_leader_catches_up_while_its_table_is_kept():
    async with with_music(keys=()) as cluster:
        heal = await lose_leader(cluster, 2)
        await put(cluster, KEYS)
        await cluster.delete()
        heal()
        await asyncio.sleep(3)

        await cluster.undelete()

        await check_items(cluster)


async def with_a_death_at_each_write(cluster, is_done):
    """Each supervisor dies at a write: in turn before it is stored, and right after that."""
    write, tried, is_stored = ReplicatedStore.write, [], False

    def dying(store, operations, *, sync):
        if not tried and is_stored:
            write(store, operations, sync=sync)
        tried.append(operations)
        raise StorageFailed("the supervisor has died")

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ReplicatedStore, "write", dying)
        while not is_done():
            await cluster.until(lambda: tried)
            await cluster.begin_supervisor_anew()
            tried.clear()
            is_stored = not is_stored


@in_virtual_time
async def test_a_successor_finishes_a_deletion_and_an_undeletion_and_opens_no_closed_stream():
    async with with_music(**STREAM) as cluster:
        await cluster.execute("DeleteTable", TableName="Music")
        await with_a_death_at_each_write(cluster, lambda: cluster.catalog.kept())
        cluster.begin_undeletion("Back")
        await with_a_death_at_each_write(cluster, lambda: cluster.catalog.tables["Back"].is_served)

        await check_items(cluster)
        shards = cluster.leader().partitions[1].state.shards
        assert [each.is_open for each in shards] == [False, True]


@in_virtual_time
async def test_a_purge_leaves_nothing_whoever_dies_also_on_a_node_that_was_away():
    async with with_music() as cluster:
        await cluster.delete()
        await cluster.pods[0].kill()

        cluster.purge()
        async with asyncio.timeout(60):
            while table := cluster.catalog.deleted.get(1):
                await cluster.begin_supervisor_anew()
                await cluster.until(lambda table=table: cluster.catalog.deleted.get(1) != table)
        await cluster.pods[0].start()

        await cluster.until(lambda: not any(it.partitions or stored_at(it) for it in cluster.pods))
        assert not [*cluster.store.cursor("meta", b"deleted/", b"deleted0")]


@in_virtual_time
async def test_a_purge_keeps_the_stream_and_then_writes_no_more_records():
    async with with_music(**STREAM) as cluster:
        await cluster.delete()

        cluster.purge()
        await cluster.until(lambda: not any(map(stored_at, cluster.pods)))

        writes = []
        cluster.store.write = lambda *given, **_: writes.append(given)
        await asyncio.sleep(2)
        assert not writes and not any(map(stored_at, cluster.pods))
        assert len((await cluster.execute("ListStreams"))["Streams"]) == 1


@pytest.mark.parametrize("partition_id, part", [(1, "its items"), (2, "its index by-pk")])
@in_virtual_time
async def test_a_table_that_lacks_a_partition_is_refused_and_can_be_purged(partition_id, part):
    async with with_music() as cluster:
        await cluster.split("Music")
        for pod in cluster.pods:
            replica_id = pod.partitions[partition_id].replica_id
            stray = DeleteStray(partition_id, 0, pod.node_id, replica_id)
            await cluster.supervisor.actions.destroy(pod.node_id, stray)
        await cluster.delete()

        with pytest.raises(ResourceInUseException, match=f"{part} has no majority.*stator recover"):
            await cluster.undelete()

        cluster.purge()
        await cluster.until(lambda: not any(each.partitions for each in cluster.pods))
        assert not cluster.catalog.deleted


@in_virtual_time
async def test_a_restarted_node_waits_for_a_kept_table_only_while_that_has_a_leader():
    async with with_music() as cluster:
        await cluster.delete()
        await asyncio.sleep(1)  # A further entry would make the follower fetch its snapshot.
        follower = next(each for each in cluster.pods if each is not cluster.leader())
        follower.partitions[1].rebuilding = True
        ready = asyncio.create_task(until_caught_up(follower.node.host, follower.node.view))
        await asyncio.sleep(1)
        assert not ready.done()

        for pod in cluster.pods:
            if pod is not follower:
                await pod.kill()

        await asyncio.wait_for(ready, 3)


@contextlib.asynccontextmanager
async def with_two_tables():
    async with KeepingCluster() as cluster:
        await cluster.create_table(HOME)
        await cluster.create_table(AWAY)
        yield cluster


@in_virtual_time
async def test_a_commit_waits_for_a_silent_kept_table_and_says_so():
    async with with_two_tables() as cluster:
        call = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
        await cluster.delete(AWAY)
        losing = asyncio.create_task(lose_leader(cluster, 2))
        await asyncio.sleep(0)
        cluster.go_on()
        await call
        heal = await losing
        await asyncio.sleep(3)
        reasons = str(cluster.supervisor.reasons)

        heal()
        await cluster.until(cluster.is_at_rest)
        await cluster.undelete(AWAY)

        assert await cluster.counts() == (1, 1)
        assert AWAITED in reasons


@in_virtual_time
async def test_a_kept_primary_aborts_a_late_lock_and_decides_again_once_it_is_undeleted():
    async with with_two_tables() as cluster:
        call = await cluster.stop_before(OperationCode.PREPARE, cluster.write(*BOTH))
        await cluster.delete(HOME)
        cluster.go_on()
        await cluster.stop_before(OperationCode.DECIDE, call)
        assert cluster.records(LOCK)
        await cluster.until(cluster.is_at_rest)
        with pytest.raises(ResourceNotFoundException):
            await cluster.count(HOME)
        for pod in cluster.pods:  # As after a purge that a copy of the catalog lacks.
            await cluster.ask(pod.node_id, 0, OperationCode.TABLES_GONE, [1])
        await asyncio.sleep(GONE_SECONDS)
        await cluster.undelete(HOME)

        call = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
        assert await cluster.count(AWAY) == 0  # The read meets the lock, and must leave it.
        cluster.go_on()
        await call

        assert await cluster.counts() == (1, 1)


@in_virtual_time
async def test_a_partition_that_only_a_lost_node_reports_is_shown_under_its_tables_present_name():
    async with with_music() as cluster:
        await cluster.split("Music")
        await asyncio.sleep(1)
        await cluster.pods[0].kill()
        await cluster.delete()
        await cluster.undelete()
        for pod in cluster.pods[1:]:  # As after a merge.
            stray = DeleteStray(3, 0, pod.node_id, pod.partitions[3].replica_id)
            await cluster.supervisor.actions.destroy(pod.node_id, stray)
        await asyncio.sleep(1)

        assert [it["table"] for it in partitions_of(cluster.view, 0)] == [
            "Back",
            "Back",
            "Back/by-pk",
        ]


@in_virtual_time
async def test_a_scrub_repairs_a_kept_table_and_its_index():
    async with with_music() as cluster:
        await cluster.delete()
        damaged = cluster.pods[0]
        first, *_, last = (key for key, _ in damaged.store.cursor("items", *OF_TABLES))
        damaged.store.write([("items", first, None), ("items", last, None)], sync=True)

        for each in (1, 2):
            await cluster.ask(cluster.leader(each).node_id, each, OperationCode.SCRUB, WHOLE)

        await cluster.until(lambda: stored_at(damaged) == 2 * len(KEYS))


@in_virtual_time
async def test_a_jobs_table_that_is_deleted_before_its_partitions_exist_gets_them():
    async with KeepingCluster() as cluster:
        new = cluster.tables.new_table(table_body("Music"), Caller("", "", "us-east-1"))
        filling = cluster.catalog.save(new.changed(fill=Fill(partitions=2)))
        cluster.tables.drop(filling, job_cancelled(filling, "restore", []))
        await cluster.until(lambda: cluster.catalog.kept() and is_led(cluster.view, 1))

        await cluster.undelete()

        assert (await cluster.execute("Scan", TableName="Back"))["Count"] == 0
