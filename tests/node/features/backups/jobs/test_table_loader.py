"""A table is filled in a cluster, through splits, elections and new supervisors."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.engine.placement import first_partitions
from stator_core.engine.placement.types import SplitPartition
from stator_core.errors import ResourceNotFoundException
from stator_core.model.tables.table import Fill
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.features.backups.jobs import table_loader
from stator_node.features.backups.jobs.item_sinks import ClusterSink
from support import virtual_hosts
from support.backups.archived_table import away
from support.backups.memory_store import MemoryStore
from support.backups.restoring import ITEMS, Restoring, in_small_steps
from support.one_node import CALLER, key, table_body
from support.small_cluster import SmallCluster


def half_filled(story):
    async def main():
        async with SmallCluster() as cluster:
            music = await Restoring(cluster).make_music()
            free = music.hold_slices(after=11)  # The first is read to try the keys.
            await music.restore(BackupArn=music.arn)
            (job,) = cluster.backups.jobs.running()
            await music.until(lambda: sum(each[0] for each in job.facts["shares"]) == 10)
            await story(cluster, music, free)

    def test(monkeypatch):
        in_small_steps(monkeypatch)
        virtual_hosts.run(main())

    return test


@pytest.mark.long
@half_filled
async def test_no_client_reaches_it_and_it_is_filled_whatever_happens(cluster, music, free):
    table = music.tables["Copy"]
    whole, child = (
        cluster.view.partition_of(table.identifier, 0),
        cluster.supervisor.next_partition_id,
    )
    split = SplitPartition(whole.partition_id, table.identifier, whole.epochs, 7 << 61, child)
    assert await cluster.supervisor.carry_out(split)
    await cluster.begin_supervisor_anew()
    await cluster.until(lambda: cluster.has_leader(child))

    assert cluster.view.tables["Copy"] == table  # as every gateway hears it
    assert "ResourceNotFound" in await music.refusal("GetItem", TableName="Copy", Key=key())
    leader = cluster.leader(child)
    await leader.kill()
    free.set()
    await asyncio.sleep(0.5)
    await leader.start()
    await music.check_copy()
    with pytest.raises(ResourceNotFoundException):
        await ClusterSink(cluster.partition_calls).write(table, [(bytes(12), b"{}", 0)])


@pytest.mark.long
@half_filled
async def test_it_is_not_active_before_its_global_index_is_complete(cluster, music, free):
    async def not_yet(*_):
        return await asyncio.sleep(0.2, False)

    for pod in cluster.pods:
        pod.node.feeder.deliver = not_yet
    free.set()
    await asyncio.sleep(2)
    assert (await music.progress())["Items"] == len(ITEMS)
    assert music.tables["Copy"].status == "CREATING"

    for pod in cluster.pods:
        del pod.node.feeder.deliver
    await music.check_copy()


@pytest.mark.long
@half_filled
async def test_it_is_taken_away_when_the_record_of_its_job_is_lost(cluster, music, free):
    await asyncio.sleep(1)
    await cluster.lose_record()
    assert music.tables["Copy"].is_being_filled

    await music.until(lambda: list(music.tables) == ["Music"])


@pytest.mark.long
@half_filled
async def test_it_is_given_up_half_filled_or_before_it_has_partitions(cluster, music, free):
    await music.restore("Early", BackupArn=music.arn)
    for name in ("Early", "Copy"):
        await music.call("StatorCancelRestore", TableName=name)
    await music.ended()

    await music.until(lambda: list(music.tables) == list(cluster.view.tables) == ["Music"])


@pytest.mark.long
@half_filled
async def test_one_of_unknown_size_has_no_partitions_lacks_none_and_can_go(cluster, music, free):
    music.archive.before = away
    for name in ("Cancelled", "Orphan"):
        await music.restore(name, BackupArn=music.arn, ClientToken=name)
    await asyncio.sleep(1)
    assert [partitions(cluster, name) for name in ("Copy", "Orphan")] == [[1, 1], [0, 0]]
    assert "Orphan" not in cluster.supervisor.served_names()

    await music.call("StatorCancelRestore", TableName="Cancelled")
    cluster.store.write([("meta", b"job/restore/Orphan", None)], sync=True)
    await cluster.begin_supervisor_anew()
    await music.until(lambda: set(music.tables) == {"Music", "Copy"})


def partitions(cluster, name):
    table = cluster.catalog.tables[name]
    return [len(cluster.view.leaders_of(of.identifier)) for of in (table, *table.global_indexes)]


@pytest.mark.parametrize(
    "items, mebibytes, workers, counts",
    [
        (0, 0, 4, (1, 1)),
        (99_999, 63, 4, (1, 1)),
        (100_000, 1, 4, (2, 2)),
        (300, 96, 4, (4, 4)),
        (300, 96, 1, (4, 1)),
        (10**8, 21_000, 4, (8, 4)),
        (10**6, 1_000, 30, (4, 4)),
        (10**8, 21_000, 30, (32, 32)),
        (10**9, 10**6, 42, (256, 64)),
        (1, 10**9, 100, (1_024, 128)),
    ],
)
def test_partitions_and_shares_follow_from_the_size_and_the_pool(items, mebibytes, workers, counts):
    given = items, mebibytes << 20, workers
    assert (first_partitions.partitions_for(*given), table_loader.shares_for(*given)) == counts


def test_an_import_is_divided_by_the_size_of_its_files(monkeypatch):
    store, rows = MemoryStore("files"), b"pk,sk\n" + b"".join(b"%d,1\n" % n for n in range(20))
    store.buckets["files"].objects["a.csv"] = rows
    monkeypatch.setattr(first_partitions, "WRITER_BYTES", len(rows) // 2)

    async def main():
        async with SmallCluster(object_store=store) as cluster:
            source = {
                "ClientToken": "t",
                "S3BucketSource": {"S3Bucket": "files"},
                "InputFormat": "CSV",
            }
            await cluster.execute("ImportTable", **source, TableCreationParameters=table_body())
            await cluster.active()
            assert partitions(cluster, "Music") == [2]
            assert (await cluster.execute("Scan", TableName="Music"))["Count"] == 20

    virtual_hosts.run(main())


@pytest.mark.long
@half_filled
async def test_a_protected_table_outlives_its_job_with_what_it_has(cluster, music, free):
    bare = cluster.tables.new_table(table_body("Bare"), CALLER).changed(fill=Fill(partitions=0))
    for table in (music.tables["Copy"], bare):
        cluster.tables.save(table.changed(deletion_protection=True))

    cluster.backups.jobs.fail(*cluster.backups.jobs.running(), "its source is gone")
    await asyncio.sleep(25)

    assert music.tables["Copy"].status == music.tables["Bare"].status == "ACTIVE"
    assert table_loader.KEPT in (await music.progress())["Message"]


@pytest.mark.long
@half_filled
async def test_a_cancellation_does_not_pass_the_protection(cluster, music, free):
    cluster.tables.save(music.tables["Copy"].changed(deletion_protection=True))

    cluster.backups.jobs.cancel(*cluster.backups.jobs.running())
    await asyncio.sleep(25)

    assert music.tables["Copy"].status == "ACTIVE"


@pytest.mark.long
@half_filled
async def test_a_failed_job_waits_for_the_word_of_silent_partitions(cluster, music, free):
    (job,) = cluster.backups.jobs.running()
    with pytest.MonkeyPatch.context() as silence:  # The control store keeps its majority.
        for pod in cluster.pods[:2]:
            silence.setitem(pod.node.requests._handlers, OperationCode.REPORT, lambda _: None)
        await asyncio.sleep(10)
        cluster.backups.jobs.fail(job, "its source is gone")
        await asyncio.sleep(5)
        assert music.tables["Copy"].status == "CREATING"
        assert job.waits_for == table_loader.FOR_EVIDENCE
    await music.until(lambda: "Copy" not in music.tables)


@half_filled
async def test_the_end_of_its_fill_undoes_no_change_that_came_meanwhile(cluster, music, free):
    is_indexed = ClusterSink.is_indexed

    async def with_new_owner(sink, table):
        if (answer := await is_indexed(sink, table)) and table.owner is None:
            cluster.tables.save(music.tables["Copy"].changed(owner="red"))
        return answer

    with pytest.MonkeyPatch.context() as patches:
        patches.setattr(ClusterSink, "is_indexed", with_new_owner)
        free.set()
        await music.check_copy()

    assert music.tables["Copy"].owner == "red"
