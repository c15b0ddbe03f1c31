"""The event loop reads the disk only in the places that may, whatever a server is doing.

Each story begins with nothing in memory, and runs in one process and on three nodes. A new kind of
request or of background work that reads the store needs a story here.
"""

from __future__ import annotations

import asyncio
import functools
from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.model.feeds.index_entries import TOMBSTONE_SECONDS
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.disk_reads.store_reads import ALL_IN_MEMORY
from stator_node.engine.disk_reads.waiting import ThreadedReads
from stator_node.engine.feeds import tombstone_sweep
from stator_node.engine.feeds.sources import HostedSource
from stator_node.engine.storage.volume import Volume
from stator_node.engine.transactions import memo_sweep
from stator_node.features.encryption.key_manager import KeyManager
from stator_node.features.encryption.misses import EncryptedMisses
from stator_node.features.global_tables.replication import tombstone_sweep as regions_sweep
from stator_node.features.global_tables.replication.cluster import ClusterReplication
from stator_node.features.vectors import threads
from stator_node.features.vectors.local import LocalIndexes
from stator_node.features.vectors.searches import Searches, in_partitions
from stator_node.memory import MemoryItemStore
from stator_node.pending import as_pending
from support import bulk_putting, virtual_hosts
from support.backups.memory_store import MemoryStore
from support.encrypted_stores import Encryption
from support.engine.two_tables import TwoTables
from support.global_tables.virtual_regions import Region, linked, until
from support.one_node import CALLER, Node, item, key, table_body
from support.small_cluster import FAST, SmallCluster
from support.storage.slow_disk import SlowDisk
from support.storage.watched_disk import STAYS_SECONDS, WatchedDisk
from support.table_bodies import attributes, index
from support.triggers.triggering import STREAM, Function, MovedClock, Triggering
from support.vectors import search, vector, vector_index

# `disk_reads/__init__.py` gives the reasons.
FAMILIES_THAT_MAY = {"meta"}  # small records: of tables, members, sizes, jobs
PLACES_THAT_MAY = {
    # After a start: the replicas' records, entries that were not applied, and the first sizes.
    "engine/replicas/replica_host.py:start",
    "raft/log.py:take_committed",
    "engine/storage/log_store.py:compact",  # the term of one entry from before the start
    "engine/storage_node/partition_load.py:_take_up",
    FIRST_DESCRIPTION := "engine/tables/statistics.py:_sample",
    # A new leader's locks, and a lock that a request meets.
    "engine/commit/open_records.py:check",
    "engine/commit/open_records.py:take_up",
    # The stamp of one record at an end of a feed, for reports and for trimming.
    "engine/feeds/feed_reading.py:_stamp",
}

MUSIC = {"TableName": "Music"}
KEY, OTHER = key("00"), key("01")
COUNT = {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
OF_ONE = {"KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": {"S": "00"}}}
FETCHING = {"IndexName": "local", "Select": "ALL_ATTRIBUTES"}
DELETE = "DELETE FROM Music WHERE pk = '02' AND sk = '1'"
OF_BOTH = [{"Update": {"TableName": name, "Key": KEY} | COUNT} for name in ("Music", "Other")]
REQUESTS = [
    ("GetItem", MUSIC | {"Key": KEY}),
    ("GetItem", MUSIC | {"Key": KEY, "ConsistentRead": True, "ProjectionExpression": "n"}),
    ("PutItem", MUSIC | {"Item": item("00", a="y")}),
    ("PutItem", MUSIC | {"Item": item("c"), "ConditionExpression": "attribute_not_exists(pk)"}),
    ("UpdateItem", MUSIC | {"Key": KEY} | COUNT),
    ("Query", MUSIC | OF_ONE),
    ("Query", MUSIC | OF_ONE | {"Limit": 1, "ScanIndexForward": False}),
    ("Scan", MUSIC),
    ("BatchGetItem", {"RequestItems": {"Music": {"Keys": [KEY, OTHER]}}}),
    ("BatchWriteItem", {"RequestItems": {"Music": [{"PutRequest": {"Item": OTHER}}]}}),
    ("TransactGetItems", {"TransactItems": [{"Get": MUSIC | {"Key": KEY}}]}),
    ("TransactWriteItems", {"TransactItems": OF_BOTH[:1]}),
    ("TransactWriteItems", {"TransactItems": OF_BOTH, "ClientRequestToken": "token"}),
    ("ExecuteStatement", {"Statement": "SELECT * FROM Music WHERE pk = '00' AND sk = '1'"}),
    ("ExecuteTransaction", {"TransactStatements": [{"Statement": DELETE}]}),
    ("DeleteItem", MUSIC | {"Key": OTHER, "ReturnValues": "ALL_OLD"}),
]
INDEXED = {
    "GlobalSecondaryIndexes": [index("global", "a")],
    "LocalSecondaryIndexes": [
        index("local", "pk", "a") | {"Projection": {"ProjectionType": "KEYS_ONLY"}}
    ],
}


class Server:
    """One process or three nodes, on disks that are watched."""

    def __init__(self, is_cluster, **of_cluster):
        self.disks, self.is_cluster = [], is_cluster
        objects = MemoryStore("files")
        if is_cluster:
            self.process = SmallCluster(object_store=objects, **of_cluster)
            self.process.clock = clock = MovedClock()
            for pod in self.process.pods:
                pod.clock = clock
                self.watch(pod.store)
        else:
            self.process = Node(self.watch(SlowDisk()), object_store=objects, clock=MovedClock())
        self.call = self.process.execute if is_cluster else self.process.call

    async def __aenter__(self):
        if self.is_cluster:
            await self.process.__aenter__()
        else:
            node = self.process
            counting = node.counter.run(node.catalog.tables)
            self._work = [*map(asyncio.create_task, (node.streams.run(), counting))]
            await asyncio.sleep(0)
        return self

    async def __aexit__(self, failure, *_):
        await (self.process.__aexit__() if self.is_cluster else self.process.crash())
        waits = waits_of(self.disks)
        assert failure or not waits, "\n".join(waits)

    def watch(self, store):
        self.disks.append(disk := WatchedDisk(asyncio.get_running_loop(), store))
        disk.disk_reads.serve(store)
        return store

    async def forget(self):
        for disk in self.disks:
            disk.forget()
        await asyncio.sleep(STAYS_SECONDS)

    async def active(self, name="Music"):
        def is_active():
            table = self.process.catalog.tables[name]
            return all(each.status == "ACTIVE" for each in (table, *table.global_indexes))

        await until(is_active)

    async def make_music(self, count=8, **members):
        """Its items are on the disk only."""
        indexes = {name: members.pop(name) for name in INDEXED if name in members}
        await self.call("CreateTable", **table_body(**indexes) | members)
        await self.active()
        for number in range(count):
            await self.put(number)
        await self.forget()

    async def put(self, number, **more):
        found = item(
            f"{number:02}", a="x", n=number, ends=int(self.process.clock.now()) + 99, **more
        )
        await self.call("PutItem", **MUSIC, Item=found | {"v": vector(1, 2, number)})

    async def count(self, **of):
        return (await self.call("Scan", **MUSIC, Select="COUNT", **of))["Count"]


def waits_of(disks):
    return sorted(
        {
            f"{family}: {' < '.join(places[:5])}"
            for disk in disks
            for family, *places in disk.waits
            if family not in FAMILIES_THAT_MAY and PLACES_THAT_MAY.isdisjoint(places)
        }
    )


def on(*kinds, **of_cluster):
    def decorate(story):
        @pytest.mark.parametrize("is_cluster", kinds, ids=lambda it: "three" if it else "one")
        def test(is_cluster, monkeypatch):
            monkeypatch.setattr(threads.Threads, "when_idle", lambda _, work: work())

            async def main():
                async with Server(is_cluster, **of_cluster) as server:
                    await story(server)

            virtual_hosts.run(main())

        return test

    return decorate


on_both = on(False, True)


async def send_requests(server):
    await server.call("CreateTable", **table_body("Other", **INDEXED))
    await server.active("Other")
    for operation, body in REQUESTS:
        await server.call(operation, **body)
        await server.forget()


@on_both
async def test_requests_to_a_plain_table(server):
    await server.make_music()
    await send_requests(server)


@on_both
async def test_requests_to_a_table_with_indexes(server):
    await server.make_music(**INDEXED)
    for operation, body in (("Query", OF_ONE), ("Scan", {})):
        assert (await server.call(operation, **MUSIC, **FETCHING, **body))["Items"][0]["n"]
        await server.forget()
    await send_requests(server)


@on(True)
async def test_a_transaction_whose_items_leave_memory_while_they_are_locked(server):
    await server.make_music()
    await server.call("CreateTable", **table_body("Other", **INDEXED))
    await server.active("Other")
    cluster = server.process
    written = asyncio.create_task(server.call("TransactWriteItems", TransactItems=OF_BOTH))
    await TwoTables.stop_before(cluster, OperationCode.DECIDE, written)
    await server.forget()
    cluster.go_on()
    await written
    assert await server.call("GetItem", TableName="Other", Key=KEY, ConsistentRead=True)


@on_both
async def test_a_write_that_is_answered_once_and_the_sweep_of_its_memo(server):
    await server.make_music()
    process, caller = server.process, replace(CALLER, invocation="1")
    for _ in range(2):
        body = MUSIC | {"Key": KEY} | COUNT
        await as_pending(process.router.execute("UpdateItem", body, caller))
        await server.forget()
    store = process.leader().store if server.is_cluster else process.store
    assert bulk_putting.memos_in(store)

    process.clock.ahead += 3_600
    if server.is_cluster:
        host = process.leader().node.host
        commit, stamps = host.partitions[1].commit, host.stamps
    else:
        commit, stamps = process.commit, process.commit.stamps
    await memo_sweep.sweep(commit, lambda: (b"", b"\xff"), process.clock, stamps)
    assert not bulk_putting.memos_in(store)


@on_both
async def test_the_fill_of_an_index_and_the_sweep_of_its_tombstones(server):
    await server.make_music()
    made = {"GlobalSecondaryIndexUpdates": [{"Create": index("global", "a")}]}
    await server.call("UpdateTable", **MUSIC, AttributeDefinitions=attributes(a="S"), **made)
    await server.active()
    await server.call("DeleteItem", **MUSIC, Key=KEY)
    await server.forget()
    assert await server.count(IndexName="global") == 7

    if server.is_cluster:
        await server.forget()
        cluster = server.process
        cluster.clock.ahead += TOMBSTONE_SECONDS + 1
        assert (
            await tombstone_sweep.sweep(cluster.leader(2).partitions[2], cluster.clock.now()) == 1
        )


@on_both
async def test_time_to_live(server):
    await server.make_music(**INDEXED)
    setting = {"Enabled": True, "AttributeName": "ends"}
    await server.call("UpdateTimeToLive", **MUSIC, TimeToLiveSpecification=setting)
    for seconds in (0, 200):
        server.process.clock.ahead += seconds
        await (asyncio.sleep(2) if server.is_cluster else server.process.expiries.round())
        await server.forget()
    assert await server.count() == 0


@on_both
async def test_counts_and_scrubs(server):
    await server.make_music(**INDEXED)
    await asyncio.sleep(2)
    await server.forget()
    await server.put(8)
    await server.call("DescribeTable", **MUSIC)
    await server.forget()
    await asyncio.sleep(6)
    assert (await server.call("DescribeTable", **MUSIC))["Table"]["ItemCount"] == 9
    assert not [it for disk in server.disks for it in disk.waits if FIRST_DESCRIPTION in it]

    if server.is_cluster:
        await server.forget()
        cluster = server.process
        await cluster.ask(cluster.leader().node_id, 1, OperationCode.SCRUB, {})
        await until(lambda: all(pod.partitions[1].scrubbed for pod in cluster.pods))


@on_both
async def test_a_stream_and_a_trigger(server):
    await server.make_music(StreamSpecification=STREAM)
    assert len(await bulk_putting.BulkPutting(server.process).streamed()) == 8
    await server.forget()

    music = Triggering(server.process, Function())
    for pod in server.process.pods if server.is_cluster else ():
        await pod.kill()
        pod.call = music.function
        await pod.start()
    await asyncio.sleep(2)  # The control store is back.
    await music.start()
    await music.map(StartingPosition="TRIM_HORIZON")
    await music.has_taken(*range(8))
    await music.role.stop()


@pytest.mark.long
@on_both
async def test_vectors_are_loaded_and_searched(server):
    await server.make_music(VectorIndexes=[vector_index()])
    process = server.process
    if server.is_cluster:
        for pod in process.pods:
            await pod.kill()
            await pod.start()
        await asyncio.sleep(1)
        find = in_partitions(process.partition_calls)
    else:
        ignore = lambda _: None
        role = SimpleNamespace(
            catalog=process.catalog, run=ignore, at_stop=ignore, add_metrics=ignore
        )
        data = SimpleNamespace(commit=process.commit, folder=None, volume=Volume(None))
        find = LocalIndexes(role, data, 1 << 30).find
    for _ in range(2):
        found = await Searches(process.catalog.serving, find)(search(1, 2, 3, **MUSIC), CALLER)
        assert found.count(b'"Score"') == 8
        await server.forget()


@on_both
async def test_a_backup_and_its_restore(server):
    await server.make_music(**INDEXED)
    music = bulk_putting.BulkPutting(server.process)
    await music.set_recovery(True)
    made = await server.call("CreateBackup", **MUSIC, BackupName="winter")
    points = server.process.archive_manager.retained_points
    await music.until(lambda: all(each.whole_at for each in points.values()))
    await server.forget()

    arn = made["BackupDetails"]["BackupArn"]
    await server.call("RestoreTableFromBackup", TargetTableName="Copy", BackupArn=arn)
    await server.active("Copy")


@on_both
async def test_a_bulk_put_over_old_items(server):
    bulk = await bulk_putting.BulkPutting(server.process).create()
    for _ in range(2):
        shown = await bulk.put(bulk_putting.boats(range(8)))
        assert bulk_putting.counts(shown) == ("COMPLETED", 8, 0)
        await server.forget()


@pytest.mark.parametrize("is_cluster", [False, True], ids=["one", "three"])
def test_another_region(is_cluster):
    async def main():
        world = {}
        west, east = Region("west", world), Region("east", world)
        async with Server(is_cluster, carrier=east.carry) as server:
            west.start(server.watch(SlowDisk()))
            if is_cluster:
                east.node = cluster = server.process
                await until(lambda: len(cluster.view.fresh()) == 3)
                east.control(cluster.tables, ClusterReplication(cluster.partition_calls))
            else:
                east.start(server.watch(SlowDisk()))
            await linked(west, east, **table_body(**INDEXED))
            for write in (west.put("b"), east.put("b"), west.delete("a"), west.put("c")):
                await server.forget()
                await write
            await server.forget()
            assert await east.held() == "bc"

            if is_cluster:
                host = cluster.leader().node.host
                await regions_sweep.sweep(HostedSource(host, host.partitions[1]))

    virtual_hosts.run(main())


async def bring_back_a_follower(server):
    await server.make_music(**INDEXED)
    cluster = server.process
    leader = cluster.leader()
    away = next(pod for pod in cluster.pods if pod is not leader)
    await away.kill()
    for number in range(8, 20):
        await server.put(number)
    await server.forget()
    await away.start()
    await until(lambda: away.partitions[1].log.applied == leader.partitions[1].log.applied)


@on(True, settings=replace(FAST, tail_bytes_max=0))
async def test_a_follower_that_is_behind_gets_old_entries(server):
    await bring_back_a_follower(server)


@on(True, settings=replace(FAST, tail_bytes_max=0, log_entries_kept=2, compact_every=2))
async def test_a_follower_that_is_far_behind_gets_a_snapshot(server):
    await bring_back_a_follower(server)


@on(True)
async def test_a_split_and_a_deleted_table(server):
    await server.make_music(StreamSpecification=STREAM)
    await TwoTables.split(server.process, "Music")
    await server.forget()
    await server.call("DeleteTable", **MUSIC)
    await until(lambda: not server.process.catalog.tables)


def test_the_encryption_of_plain_data():
    async def main():
        loop, below, sealing = asyncio.get_running_loop(), MemoryItemStore(), Encryption()
        below.write(
            [("items", b"\0\0\0\1%012d" % number, b"item") for number in range(99)], sync=True
        )
        store = sealing(below)
        disk = WatchedDisk(loop, below)
        ThreadedReads(loop, EncryptedMisses(store, disk), disk.threads).serve(store)

        await KeyManager(store, sealing.keys, is_whole=False).encrypt_existing(
            functools.partial(asyncio.sleep, 0), bool
        )
        assert (store.moved, waits_of([disk])) == (99, [])

    virtual_hosts.run(main())


def test_a_read_that_is_not_loaded_is_noticed():
    async def main():
        async with Server(False) as server:
            await server.make_music()
            server.process.executor.disk_reads = ALL_IN_MEMORY
            await server.call("GetItem", **MUSIC, Key=KEY)

    with pytest.raises(AssertionError, match=r"items: engine/commit/item_executor\.py:_get"):
        virtual_hosts.run(main())
