"""A node that cannot reach the store is found unasked, and leaves leading to those that can."""

import asyncio
import copy
from contextlib import asynccontextmanager

import pytest

from stator_node.engine.object_store.bucket import AccessRefused
from stator_node.features.backups.archive import probes
from support.backups.archived_table import ArchivedTable, away
from support.backups.memory_store import MemoryBucket, MemoryStore, at_once
from support.backups.store_limits import STORES, NameLimit
from support.small_cluster import QuietCluster
from support.virtual_hosts import in_virtual_time

NOTICE_SECONDS = 50


async def silent(verb, name):
    await asyncio.sleep(60)
    await away(verb, name)


async def read_only(verb, _name):
    if verb not in ("get", "list"):
        raise AccessRefused("no writes")


@asynccontextmanager
async def archiving(*, probing=True):
    """Yield a cluster whose pods each have their own way to the store, and its table."""
    cluster = QuietCluster()
    for pod in cluster.pods:
        pod.object_store = MemoryStore(archive=copy.copy(cluster.object_store.archive))
    async with cluster:
        await cluster.create_table()
        await cluster.split_in_two()
        it, tell = ArchivedTable(cluster), cluster.supervisor.membership.note_peers_with_store
        await it.archive_manager.set_recovery(it.table, 35)
        await it.put("abcdefgh", "first")
        await asyncio.sleep(7)
        rounds = probes.NodeProbes(cluster.view, cluster.catalog, it.archive, tell)
        running = asyncio.create_task(rounds.run() if probing else asyncio.sleep(0))
        yield cluster, it
        running.cancel()


def named(cluster):
    return [each.node_id for each in cluster.view.fresh() if each.lacks_store]


def terms(cluster):
    return [cluster.leader(each).partitions[each].raft.term for each in (1, 2)]


async def lag_and_age(cluster):
    (shown,) = (await cluster.execute("StatorDescribeArchive"))["Tables"]
    return shown["LagSeconds"], cluster.clock.now() - shown["LatestRestorableDateTime"]


@pytest.mark.parametrize("store", STORES)
@in_virtual_time
async def test_the_supervisors_probe_keeps_within_the_limits_of_each_store(store):
    archive = MemoryBucket()
    archive.names = NameLimit(STORES[store].name_seconds, asyncio.get_running_loop().time)
    await probes.try_each_request(archive, "probes/a")
    assert (archive.names.refused, archive.objects) == (0, {})


@pytest.mark.parametrize(
    "earlier, later, successors",
    [("bc", "bc", {"a": {"b", "c"}}), ("c", "bc", {"a": {"c"}}), ("", "bc", {}), ("abc", "c", {})],
)
def test_only_a_result_that_two_rounds_agree_on_counts(earlier, later, successors):
    rounds = ({node: node in passed for node in "abc"} for passed in (earlier, later))
    assert probes.successors_by(*rounds) == successors


@pytest.mark.long
@pytest.mark.parametrize("fault, keys", [(away, ""), (silent, ""), (read_only, "abcdefgh")])
@in_virtual_time
async def test_a_node_that_alone_cannot_reach_the_store_is_named_and_leads_no_more(fault, keys):
    async with archiving() as (cluster, it):
        victim, (term, _) = cluster.leader(), terms(cluster)
        victim.object_store.archive.before = fault
        await it.put(keys, "second")
        await asyncio.sleep(NOTICE_SECONDS)
        assert named(cluster) == [victim.node_id]
        assert not any(each.raft.leads for each in victim.partitions.values())

        settled = terms(cluster)
        assert settled[0] == term + 1  # The first successor has kept the lead.
        await it.put("a", "third")
        await it.check_history()
        await asyncio.sleep(20)
        assert max(await lag_and_age(cluster)) < 3
        assert (terms(cluster), named(cluster)) == (settled, [victim.node_id])

        victim.object_store.archive.before = at_once
        await cluster.until(lambda: not named(cluster) and not it.names(probes.PROBES))


@pytest.mark.long
@pytest.mark.parametrize("fault", [away, silent])
@in_virtual_time
async def test_an_outage_for_all_nodes_moves_no_leader(fault):
    async with archiving() as (cluster, it):
        before = terms(cluster)
        for pod in cluster.pods:
            pod.object_store.archive.before = fault
        await it.put("a", "only one node has a reason to notice")
        await asyncio.sleep(30)
        assert len(named(cluster)) == 3
        for pod in cluster.pods:
            pod.object_store.archive.before = at_once
        await asyncio.sleep(50 if fault is silent else 15)  # A request that hangs must end first.
        assert (terms(cluster), named(cluster)) == (before, [])


@pytest.mark.long
@in_virtual_time
async def test_the_lag_is_the_age_of_the_restorable_time_although_no_change_waits():
    async with archiving(probing=False) as (cluster, _):
        cluster.leader().object_store.archive.before = away
        await asyncio.sleep(10)
        lag, age = await lag_and_age(cluster)
        assert age > 10 and lag == pytest.approx(age, abs=1)


@pytest.mark.long
@in_virtual_time
async def test_such_a_node_is_given_no_slice_of_a_base_and_no_task():
    async def note(verb, name):
        asked.append(name)
        await away(verb, name)

    async with archiving() as (cluster, it):
        victim, asked = cluster.pods[0], []
        victim.object_store.archive.before = note
        await asyncio.sleep(NOTICE_SECONDS)
        await it.archive_manager.set_recovery(it.table, 0)
        await cluster.until(lambda: not it.table.archive_timeline)
        await it.archive_manager.set_recovery(it.table, 35)
        latest = {"SourceTableName": "Music", "UseLatestRestorableTime": True}
        await cluster.execute("RestoreTableToPointInTime", TargetTableName="Copy", **latest)
        await cluster.active("Copy")
        assert [name for name in asked if name.startswith("data/")] == []


@pytest.mark.long
@in_virtual_time
async def test_a_node_that_is_started_without_the_archive_is_named_and_gets_successors():
    async with archiving() as (cluster, it):
        victim = cluster.leader()
        await victim.kill()
        victim.object_store = None
        await victim.start()
        await asyncio.sleep(NOTICE_SECONDS)

        assert named(cluster) == [victim.node_id]
        assert len(cluster.supervisor.membership.peers_with_store[victim.node_id]) == 2
        await it.put("a", "second")
        await it.check_history()
