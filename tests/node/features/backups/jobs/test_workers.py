"""Storage nodes do the work of jobs, also when they, the store or the supervisor fail."""

from __future__ import annotations

import asyncio
import gzip
import json
import random
from collections import Counter
from dataclasses import replace

import pytest

from stator_core.engine.placement import first_partitions
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.object_store.bucket import KeyMissing, StoreFailed
from stator_node.engine.replicas import applying
from stator_node.features.backups.jobs import tasks, workers
from stator_node.features.backups.jobs.item_sinks import ClusterSink
from stator_node.features.backups.jobs.tasks import TASKS
from stator_node.features.backups.jobs.transfer import export_task
from stator_node.features.backups.jobs.transfer.import_run import LOGS
from stator_node.migrations import feature_records
from support import small_cluster, virtual_hosts
from support.backups.memory_store import MemoryBucket, MemoryStore
from support.backups.restoring import ITEMS, LATEST, Restoring, in_small_steps
from support.one_node import table_body
from support.small_cluster import QuietCluster
from support.storage.slow_syncs import SlowSyncs

pytestmark = pytest.mark.long

SUPERVISOR = "supervisor"


class Pool(Restoring):
    """Each process reaches the store by itself. `trouble` is awaited with who reads a slice."""

    def __init__(self, patch):
        super().__init__(QuietCluster(object_store=MemoryStore("files")))
        self.cluster, self.bucket = self.process, self.process.object_store.buckets["files"]
        self.reads, self.trouble, self.patch = [], self.nothing, patch
        for pod in self.cluster.pods:
            pod.object_store = self._store_of(pod.node_id)
        self.cluster.object_store = self._store_of(SUPERVISOR)

    async def nothing(self, _who):
        await asyncio.sleep(0.1)

    def _store_of(self, who):
        async def before(verb, name):
            if verb == "get" and "/slices/" in name:
                await self.trouble(who)
                self.reads.append((who, name))

        store = MemoryStore(archive=MemoryBucket())
        store.archive.objects, store.archive.before = self.archive.objects, before
        store.buckets = {"files": self.bucket}
        return store

    @property
    def readers(self):
        return {who for who, _ in self.reads}

    async def begin(self):
        """A restore. Its request tries the keys on a slice."""
        trouble, self.trouble = self.trouble, self.nothing
        await self.restore(**LATEST)
        self.reads, self.trouble = [], trouble
        (self.job,) = self.cluster.backups.jobs.running()

    async def part_done(self):
        await self.until(lambda: sum(each[0] for each in self.job.facts["shares"]) >= 8)
        assert not all(each[2] for each in self.job.facts["shares"])

    async def described(self, operation, **body):
        (description,) = (await self.call(operation, **body)).values()
        return description


def in_a_pool(story):
    """Music has a slice for each item, and is moved in four shares, an item a step."""

    def test(monkeypatch):
        async def main():
            pool = Pool(monkeypatch)
            async with pool.cluster:
                await story(await pool.make_music())

        in_small_steps(monkeypatch)
        monkeypatch.setattr(first_partitions, "WRITER_ITEMS", 5)
        eager = {"merges": True, "merge_rest_seconds": 0.0, "split_rest_seconds": 0.0}
        configuration = replace(small_cluster.CONFIGURATION, **eager)
        monkeypatch.setattr(small_cluster, "CONFIGURATION", configuration)
        virtual_hosts.run(main())

    return test


@in_a_pool
async def test_each_node_reads_for_its_partitions_and_none_is_merged_meanwhile(pool):
    await pool.begin()
    await pool.part_done()
    table = pool.tables["Copy"]
    assert len(pool.cluster.view.leaders_of(table.identifier)) == 4
    assert 8 <= (await pool.progress())["Percent"] < 100

    await pool.check_copy()
    assert SUPERVISOR not in pool.readers and len(pool.readers) > 1
    assert len(pool.reads) <= len(ITEMS) + 4  # A slice where two shares meet is read by both.


@in_a_pool
async def test_a_zone_that_is_lost_amid_its_slices_costs_those(pool):
    await pool.begin()
    await pool.part_done()
    busiest = Counter(who for who, _ in pool.reads).most_common(1)[0][0]
    await next(pod for pod in pool.cluster.pods if pod.node_id == busiest).kill()

    await pool.check_copy()
    assert SUPERVISOR not in pool.readers
    assert len(pool.reads) <= len(ITEMS) + 4 + 2 * 4  # of each share, one and the next


@pytest.mark.parametrize("is_one_away", [False, True])
def test_logs_forget_a_restores_entries_unless_a_replica_lacks_them(monkeypatch, is_one_away):
    async def story(pool):
        pool.patch.setattr(applying, "FILLING_ENTRIES_KEPT", 1)
        pool.patch.setattr(first_partitions, "WRITER_ITEMS", 100)
        await pool.begin()
        await pool.part_done()
        identifier = pool.tables["Copy"].identifier
        replicas = [
            (pod, hosted)
            for pod in pool.cluster.pods
            for hosted in pod.node.host.partitions.values()
            if hosted.state.descriptor.table_identifier == identifier
        ]
        leader = next(hosted for _, hosted in replicas if hosted.raft.leads)
        follower, away = next(each for each in replicas if each[1] is not leader)
        if is_one_away:
            await follower.kill()
        last = away.log.last_index()

        await pool.check_copy()
        assert (leader.log.first_index() <= last + 1) is is_one_away

    in_a_pool(story)(monkeypatch)


@in_a_pool
async def test_a_new_supervisor_goes_on_at_the_last_step(pool):
    await pool.begin()
    await pool.part_done()
    await pool.cluster.begin_supervisor_anew()

    await pool.check_copy()
    assert len(pool.reads) <= len(ITEMS) + 4 + 2 * 4


@in_a_pool
async def test_a_request_that_fails_or_stalls_repeats_no_other(pool):
    chance, failed = random.Random(1), []

    async def trouble(_who):
        if chance.random() < 0.3:
            failed.append(await asyncio.sleep(chance.choice([0, 0, 2])))
            raise StoreFailed("503")

    pool.trouble = trouble
    await pool.begin()

    await pool.check_copy()
    assert len(failed) > 3 and len(pool.reads) <= len(ITEMS) + 4


@in_a_pool
async def test_it_waits_for_the_disk_of_any_replica_and_names_the_node(pool):
    pool.patch.setattr(tasks, "UNASKED_SECONDS", 3.0)
    await pool.begin()
    await pool.part_done()
    loads = pool.cluster.pods[2].node.requests._loads
    loads.free_bytes = lambda: 100 << 20
    await asyncio.sleep(2)
    shown = await pool.progress()
    await asyncio.sleep(3)

    assert shown == await pool.progress()
    assert shown["Message"] == "The disk of n2 has less than 256 MiB left: make room."
    del loads.free_bytes
    await pool.check_copy()


@in_a_pool
async def test_a_node_that_cannot_reach_the_store_loses_its_tasks(pool):
    stuck = []

    async def trouble(who):
        stuck[:] = stuck or [who]
        if who in stuck:
            raise StoreFailed("no route")

    pool.patch.setattr(workers, "STUCK_SECONDS", 2.0)
    pool.trouble = trouble
    await pool.begin()
    await pool.until(lambda: "no route" in (pool.job.waits_for or ""))

    await pool.check_copy()
    assert not pool.readers & {*stuck, SUPERVISOR}


@in_a_pool
async def test_what_nodes_lack_a_key_for_the_supervisor_does(pool):
    async def trouble(who):
        if who != SUPERVISOR:
            raise KeyMissing("not yet mounted")

    pool.trouble = trouble
    await pool.begin()

    await pool.check_copy()
    assert pool.readers == {SUPERVISOR}


@in_a_pool
async def test_while_a_node_has_no_store_the_supervisor_does_the_work(pool):
    del pool.cluster.pods[0].node.requests.reported[TASKS]
    await pool.until(lambda: any(not it.report.tasks for it in pool.cluster.view.fresh()))
    ask, asked = pool.cluster.links.ask, set()
    pool.cluster.links.ask = lambda *words: (asked.add(words[2]), ask(*words))
    await pool.begin()
    await pool.part_done()
    assert pool.readers == {SUPERVISOR}
    assert OperationCode.LOAD in asked and OperationCode.TASK not in asked

    pool.cluster.pods[0].node.requests.reported[TASKS] = lambda: 1
    await pool.check_copy()
    assert OperationCode.TASK in asked


@in_a_pool
async def test_a_cancelled_job_leaves_no_task(pool):
    await pool.begin()
    await pool.part_done()
    await pool.call("StatorCancelRestore", TableName="Copy")
    await pool.ended()

    assert not [each for each in asyncio.all_tasks() if "_Running" in repr(each)]


async def export(pool, meanwhile, **more):
    pool.patch.setattr(export_task, "FILE_BYTES", 100)
    arn = pool.tables["Music"].arn
    begun = await pool.described("ExportTableToPointInTime", TableArn=arn, S3Bucket="files", **more)
    await pool.until(lambda: len(pool.bucket.objects) > 5)
    await meanwhile(*pool.cluster.backups.jobs.running())
    await pool.until(lambda: not pool.cluster.backups.jobs.running())
    ended = await pool.described("DescribeExport", ExportArn=begun["ExportArn"])

    manifest = pool.bucket.objects[ended["ExportManifest"].replace("summary", "files")]
    names = [json.loads(line)["dataFileS3Key"] for line in manifest.splitlines()]
    lines = gzip.decompress(b"".join(pool.bucket.objects[name] for name in names)).splitlines()
    items = sorted((json.loads(line)["Item"] for line in lines), key=lambda it: it["pk"]["S"])
    assert (items, ended["ItemCount"]) == (ITEMS, len(ITEMS))
    return names


@in_a_pool
async def test_an_export_has_each_item_once_after_a_node_and_the_supervisor_died(pool):
    async def meanwhile(job):
        assert len(job.facts["shares"]) == 4
        await pool.cluster.pods[0].kill()
        await pool.cluster.begin_supervisor_anew()

    pool.reads.clear()
    names = await export(pool, meanwhile)

    assert sorted(names) == sorted(name for name in pool.bucket.objects if name.endswith(".gz"))
    assert SUPERVISOR not in pool.readers
    await pool.until(lambda: not [*pool.cluster.store.cursor("meta", b"job-part/", b"job-part0")])


@in_a_pool
async def test_the_nodes_pass_an_exports_kms_key_on(pool):
    await export(pool, lambda _: asyncio.sleep(0), S3SseAlgorithm="KMS", S3SseKmsKeyId="k")

    assert {terms.kms_key for terms in pool.bucket.uploaded_on.values()} == {"k"}
    assert SUPERVISOR not in pool.readers


@in_a_pool
async def test_a_restore_whose_shares_have_no_positions_is_migrated_and_begins_again(pool):
    await pool.begin()
    jobs, job = pool.cluster.backups.jobs, pool.job
    jobs.stop()
    jobs.save(replace(job, facts=job.facts | {"shares": [[3, 99, False]] * 8}))
    for operations in list(feature_records.jobs(jobs._store)):
        jobs._store.write(operations, sync=True)

    await pool.cluster.begin_supervisor_anew()

    await pool.check_copy()


@in_a_pool
async def test_an_import_counts_each_row_once_after_a_node_and_the_supervisor_died(pool):
    for file in range(8):
        rows = (b"%d,%d\n" % (file, row) for row in range(10))
        pool.bucket.objects[f"{file}.csv"] = b"pk,sk\n" + b"".join(rows) + b"wrong,,\n"
    pool.patch.setattr(first_partitions, "WRITER_BYTES", 10)
    pool.bucket.before = lambda *_: asyncio.sleep(0.3)
    source = {"ClientToken": "t", "S3BucketSource": {"S3Bucket": "files"}, "InputFormat": "CSV"}
    table = table_body() | {"TableName": "Rows"}
    begun = await pool.described("ImportTable", **source, TableCreationParameters=table)
    (job,) = pool.cluster.backups.jobs.running()
    await pool.until(lambda: any(each["imported"] for each in job.facts.get("shares", ())))
    assert [each["first"] for each in job.facts["shares"]] == ["", "2.csv", "4.csv", "6.csv"]
    await pool.cluster.pods[0].kill()
    await pool.cluster.begin_supervisor_anew()
    await pool.until(lambda: not pool.cluster.backups.jobs.running())

    ended = await pool.described("DescribeImport", ImportArn=begun["ImportArn"])
    assert (ended["ImportedItemCount"], ended["ErrorCount"]) == (80, 8)
    assert (await pool.call("Scan", TableName="Rows"))["Count"] == 80
    log = b"".join(text for name, text in pool.bucket.objects.items() if LOGS in name)
    keys = sorted(json.loads(line)["itemS3Pointer"]["key"] for line in log.splitlines())
    assert keys == [f"{file}.csv" for file in range(8)]


@in_a_pool
async def test_a_node_whose_disk_hangs_loses_its_tasks(pool):
    hurt, write = [], ClusterSink.write
    pods = {pod.node.partition_calls: pod for pod in pool.cluster.pods}

    async def write_after_a_sync(sink, *arguments):
        """The first task to come here syncs a file, as a large import does, and that hangs."""
        pod = pods[sink._partition_calls]
        hurt[:] = hurt or [SlowSyncs(pod)]
        await pod.node.host.sync.durable()
        await write(sink, *arguments)

    pool.patch.setattr(ClusterSink, "write", write_after_a_sync)
    await pool.begin()

    await pool.until(lambda: not pool.cluster.backups.jobs.running())
    hurt[0].seconds = 0
    await asyncio.sleep(1)
    await pool.check_copy()
