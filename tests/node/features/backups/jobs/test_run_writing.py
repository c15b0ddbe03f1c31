"""Restores and imports by table files leave all replicas equal and no file behind, on bad days too.

A pod's kept files are in its store here, so they outlive its death.
"""

from __future__ import annotations

import asyncio
from collections import Counter

import orjson
import pytest

from stator_core.engine.ingestion import index_files, item_batches
from stator_core.engine.partitions.changes import learner_body, split_body
from stator_core.engine.partitions.state import place_key
from stator_core.engine.placement import first_partitions
from stator_core.model.formats import item_format
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.formats.item_format import HEADER_BYTES
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.feeds import index_feeder
from stator_node.engine.feeds.local_index_filling import LocalIndexFilling
from stator_node.engine.feeds.portions import Limit
from stator_node.engine.ingestion import file_maker, file_receiver, file_sinks, spilled_items
from stator_node.engine.storage.staged_files.kept_files import MemoryKeptFiles
from stator_node.engine.storage.staged_files.staging import MemoryStaging
from stator_node.engine.transactions import deleted_tables
from stator_node.engine.transport.server import FrameServer
from stator_node.features.backups.archive.reading import state
from stator_node.features.backups.jobs import item_sinks, jobs
from stator_node.features.backups.jobs.transfer import import_run
from support import virtual_hosts
from support.memory_store import MemoryStore
from support.one_node import item, key, table_body
from support.restoring import ITEMS, LATEST, Restoring, in_small_steps
from support.small_cluster import SmallCluster

PLAIN = {"LocalSecondaryIndexOverride": [], "GlobalSecondaryIndexOverride": []}
FEW = ITEMS[:8]


class Filling(Restoring):
    """Each item is a run. `count` tells how often something was done."""

    def __init__(self, patch, caplog, nodes):
        store = MemoryStore("files")
        super().__init__(SmallCluster(nodes, object_store=store) if nodes else None)
        self.patch, self.caplog, self.count = patch, caplog, Counter()
        self.pods = self.process.pods if nodes else []
        self.bucket = store.buckets["files"]
        self.process.object_store.buckets = store.buckets
        self.around(file_maker.FileMaker, "make")
        self.around(MemoryStaging, "ingest")
        self.around(item_sinks.ClusterSink if nodes else item_sinks.LocalSink, "write")

    def around(self, kind, name, before=None, after=None, at=3):
        """Count a method's calls. Around the one of number `at`, await these with its object."""
        method, calls = getattr(kind, name), []

        async def call(own, *arguments, **more):
            calls.append(own)
            is_met, self.count[name] = len(calls) == at, len(calls)
            if is_met and before:
                await before(own)
            result = await method(own, *arguments, **more)
            if is_met and after:
                await after(own)
            return result

        self.patch.setattr(kind, name, call)

    def when_staged(self, then):
        """Once: every replica has a file, and its ticket is not given back yet."""
        self.around(file_sinks._Staging, "stage", after=then)

    def pod_of(self, staging):
        """Its node's, which is alive."""
        return next(pod for pod in self.pods if pod.node and pod.node.walker.staging is staging)

    def led(self, staged):
        """The leader's pod and its replica, for a file that is being staged."""
        pod = self.process.leader(number := staged._ticket.name.partition_id)
        return pod, pod.partitions[number]

    def stored(self, store, name="Copy"):
        identifier = self.tables[name].identifier
        return [*store.cursor("items", place_key(identifier, 0), place_key(identifier + 1, 0))]

    def files_left(self):
        stagings = [pod.node.walker.staging for pod in self.pods] or [self.process.walker.staging]
        kept = [each for pod in self.pods for each in pod.store.cursor("meta", b"kept/", b"kept0")]
        return kept + [place for each in stagings for place in each.places]

    async def check(self, items=FEW, name="Copy", rebuilt=0):
        await self.until(lambda: not self.process.backups.jobs.running())
        assert self.tables[name].status == "ACTIVE"
        await self.until(lambda: all(pod.node for pod in self.pods))
        stores = [pod.store for pod in self.pods] or [self.process.store]
        await asyncio.sleep(3)
        first, *others = filter(None, (self.stored(each, name) for each in stores))
        assert others == [first] * len(others) and len(others) >= min(2, len(stores) - 1)
        found = [orjson.loads(item_format.payload_of(*each)) for each in first]
        assert sorted(found, key=lambda each: each["pk"]["S"]) == items
        assert self.caplog.text.count("is rebuilt from its peers") == rebuilt
        await self.until(lambda: not self.files_left())

    async def restored(self, items=FEW, **more):
        await self.restore(**LATEST, **PLAIN)
        await self.check(items, **more)
        assert (await self.progress())["Items"] == len(items)


def filling(nodes=3):
    def decorated(story):
        def test(monkeypatch, caplog):
            async def main():
                fill = Filling(monkeypatch, caplog, nodes)
                if not nodes:
                    return await story(await fill.make_music(FEW))
                async with fill.process:
                    return await story(await fill.make_music(FEW))

            in_small_steps(monkeypatch)
            for name, value in {"TABLE_BYTES_MIN": 1, "RUN_BYTES": 1, "CHUNK_BYTES": 100}.items():
                monkeypatch.setattr(file_sinks, name, value)
            virtual_hosts.run(main())

        return pytest.mark.long(test) if nodes else test

    return decorated


def restart_soon(pod, seconds=0.5, meanwhile=lambda: None):
    """The pod dies at once, also if the caller is one of its own tasks."""

    async def restart():
        await pod.kill()
        meanwhile()
        await asyncio.sleep(seconds)
        await pod.start()

    pod.node.host.stop()
    pod.restarting = asyncio.create_task(restart())


async def with_changes_after_the_base(fill):
    await fill.call("DeleteItem", TableName="Music", Key=key("00"))
    new = [item("01", b=77), *(item(f"1{number}") for number in range(10))]
    await fill.call(
        "BatchWriteItem", RequestItems={"Music": [{"PutRequest": {"Item": each}} for each in new]}
    )
    await asyncio.sleep(10)
    fill.patch.setattr(state, "CHANGES_BYTES", 1)
    await fill.restored([new[0], *FEW[2:], *new[1:]])
    assert not fill.count["write"]


async def an_import_with_repeated_keys(fill):
    rows = [b"%02d,1,%d\n" % (number * 7 % 20, number) for number in range(60)]
    fill.bucket.objects["a.csv"] = b"pk,sk,n\n" + b"".join([*rows[:30], b"wrong,,,\n", *rows[30:]])
    fill.patch.setattr(import_run, "FILE_BYTES_MIN", 1)
    fill.patch.setattr(import_run, "SHARE_BYTES", 200)
    fill.patch.setattr(file_sinks, "RUN_BYTES", 600)
    fill.patch.setattr(spilled_items, "HELD_BYTES", 300)
    fill.patch.setattr(first_partitions, "WRITER_BYTES", 200)
    source = {"S3BucketSource": {"S3Bucket": "files"}, "InputFormat": "CSV"}
    begun = await fill.call("ImportTable", **source, TableCreationParameters=table_body("Rows"))
    last = {number * 7 % 20: number for number in range(60)}

    await fill.check([item(f"{pk:02}", n=str(last[pk])) for pk in range(20)], "Rows")
    arn = begun["ImportTableDescription"]["ImportArn"]
    (ended,) = (await fill.call("DescribeImport", ImportArn=arn)).values()
    assert (ended["ImportedItemCount"], ended["ErrorCount"]) == (60, 1)
    assert fill.count["make"] > 6 and not fill.count["write"]


test_a_pool_restores_changes_over_the_base = filling()(with_changes_after_the_base)
test_one_process_restores_changes_over_the_base = filling(0)(with_changes_after_the_base)
test_a_pool_imports_the_last_row_of_each_key = filling()(an_import_with_repeated_keys)
test_one_process_imports_the_last_row_of_each_key = filling(0)(an_import_with_repeated_keys)


@filling()
async def test_each_file_is_made_once_and_later_writes_are_newer(fill):
    fill.around(file_receiver.FileReceiver, "_add")
    await fill.restored()
    assert fill.count == {"make": len(FEW), "ingest": 3 * len(FEW)}  # No run was copied.

    before = dict(fill.stored(store := fill.pods[0].store))
    await fill.call("PutItem", TableName="Copy", Item=FEW[0] | {"new": {"N": "1"}})
    await asyncio.sleep(1)
    (new,) = (value for key, value in fill.stored(store) if before[key] != value)
    assert item_format.version_of(new) > max(map(item_format.version_of, before.values()))


@filling()
async def test_a_node_that_encrypts_makes_its_own_files(fill):
    fill.pods[1].node.walker.staging.is_sealed = True
    await fill.restored()
    assert fill.count == {"make": 2 * len(FEW), "ingest": 3 * len(FEW)}


def seal(fill, *names):
    for pod, name in zip(fill.pods, names, strict=True):
        pod.node.walker.staging.is_sealed, pod.node.walker.staging.name_if_sealed = True, name


@filling()
async def test_nodes_with_one_secret_share_their_files(fill):
    seal(fill, "one", "one", "one")
    await fill.restored()
    assert fill.count == {"make": len(FEW), "ingest": 3 * len(FEW)}


@filling()
async def test_a_node_whose_secret_has_changed_takes_no_file_of_the_old_one(fill):
    async def change(_staged):
        seal(fill, "one", "two", "three")

    seal(fill, "one", "one", "one")
    fill.around(file_sinks._Staging, "_build", after=change)
    await fill.restored()
    assert "its files are sealed otherwise" in fill.caplog.text and fill.count["write"] == 1


@filling()
async def test_a_small_table_goes_through_the_log(fill):
    fill.patch.setattr(file_sinks, "TABLE_BYTES_MIN", 10_000)
    await fill.restored()
    await fill.restore("Indexed", **LATEST)
    await fill.check_copy("Indexed", FEW)
    assert not fill.count["make"]


@filling()
async def test_a_table_with_indexes_gets_its_items_by_files_and_then_its_entries(fill):
    async def change_leader(filling):
        number = filling.source.partition_id
        filling.save_cursor()
        await asyncio.sleep(0.1)
        batch = item_batches.encode([(place_key(0, 0), b"{}", 0)])
        late = await fill.process.ask(
            (pod := fill.process.leader(number)).node_id, number, OperationCode.LOAD, batch
        )
        refusals.append(late.body)
        pod.partitions[number].hand_over(lambda _: True)
        await asyncio.sleep(0.2)

    def local_records(name):
        bounds = (place_key(fill.tables[name].identifier, at) for at in (0, 2**64))
        found = fill.pods[0].store.cursor("indexes", *bounds)
        return sorted(value if len(value) == 8 else value[HEADER_BYTES:] for _, value in found)

    refusals, together = [], [item("00", f"2{n}", b=n) for n in range(8)]
    for each in together:
        await fill.call("PutItem", TableName="Music", Item=each)
    await asyncio.sleep(10)
    fill.patch.setattr(LocalIndexFilling, "limit", Limit(1))
    fill.patch.setattr(index_feeder.IndexConsumer, "limit", Limit(1))
    fill.patch.setattr(index_files, "SAMPLE_BYTES", 1)
    fill.patch.setattr(index_files, "REST_BYTES_MIN", 1)
    fill.around(LocalIndexFilling, "take_items", before=change_leader, at=9)  # within "00"
    fill.around(file_sinks.ClusterFileSink, "write_entries")
    await fill.restore(**LATEST)
    await fill.check_copy("Copy", [FEW[0], *together, *FEW[1:]])
    assert fill.count["write_entries"] and not fill.count["write"]
    assert local_records("Copy") == local_records("Music")
    assert b"has got all its items" in refusals[0]


@filling()
async def test_no_file_is_made_while_a_node_is_of_a_release(fill):
    del fill.pods[0].node.requests.reported[file_sinks.RUNS]
    await fill.until(lambda: not fill.process.view.all_know(file_sinks.RUNS))
    await fill.restored()
    assert not fill.count["make"]


@filling()
async def test_while_a_zone_is_away_items_go_through_the_log(fill):
    async def lose_a_zone(staged):
        away = next(pod for pod in fill.pods if pod.node_id != staged._links.hello.sender_id)
        restart_soon(away, 20)

    fill.when_staged(lose_a_zone)
    await fill.restore(**LATEST, **PLAIN)
    assert (await fill.ended())["Items"] == len(FEW) and not all(pod.node for pod in fill.pods)
    await fill.check()
    assert fill.count["write"] >= len(FEW) - 4


@filling()
async def test_a_replica_that_starts_slowly_still_has_its_file(fill):
    start = FrameServer.start

    async def slowly(*arguments):
        await asyncio.sleep(5)
        await start(*arguments)

    async def die(staging):
        fill.patch.setattr(FrameServer, "start", slowly)
        restart_soon(fill.pod_of(staging))
        await asyncio.sleep(1)

    fill.around(MemoryStaging, "ingest", before=die, at=7)
    await fill.restored()


@filling()
async def test_a_file_is_ingested_again_if_its_entry_was_not_durably_applied(fill):
    async def die(staging):
        pod = fill.pod_of(staging)
        asyncio.get_running_loop().call_soon(restart_soon, pod)

    fill.around(MemoryStaging, "ingest", after=die, at=3 * len(FEW))
    await fill.restored()
    assert fill.count["ingest"] > 3 * len(FEW)


@filling()
async def test_a_file_is_deleted_only_when_its_entry_is_durably_applied(fill):
    async def look(kept):
        unsynced.append([each for each in kept._store._unsynced if each[0] == "log"])

    unsynced = []
    fill.around(file_sinks._Staging, "stage", before=lambda _: asyncio.sleep(5), at=2)
    fill.around(MemoryKeptFiles, "remove", before=look, at=1)
    await fill.restored()
    assert unsynced == [[]]


@filling()
async def test_a_replica_whose_file_is_lost_is_rebuilt(fill):
    async def lose(staged):
        pod = next(each for each in fill.pods if each is not fill.led(staged)[0])
        pod.store.write([("meta", b"kept/" + staged._ticket.name.text.encode(), None)], sync=True)

    fill.when_staged(lose)
    await fill.restored(rebuilt=1)


@filling()
async def test_a_restore_whose_file_all_replicas_have_lost_says_so_and_fails(fill):
    async def lose(staged):
        for pod in fill.pods:
            name = b"kept/" + staged._ticket.name.text.encode()
            pod.store.write([("meta", name, None)], sync=True)

    fill.patch.setattr(jobs, "WAIT_SECONDS_MAX", 10)
    fill.patch.setattr(deleted_tables, "AWAY_SECONDS_MAX", 1.0)
    fill.when_staged(lose)
    await fill.restore(**LATEST, **PLAIN)
    ended = await fill.ended()

    assert ended["Status"] == "FAILED" and "have lost their data" in ended["Message"]
    assert "Copy" not in fill.tables
    await fill.until(lambda: not fill.files_left())


@filling()
async def test_no_replica_is_rebuilt_for_a_slow_ingestion(fill):
    fill.around(MemoryStaging, "ingest", before=lambda _: asyncio.sleep(12), at=1)
    await fill.restored()
    await asyncio.sleep(12)
    await fill.check()


@filling()
async def test_a_task_that_dies_amid_its_files_leaves_none(fill):
    async def die(staged):
        restart_soon(next(p for p in fill.pods if p.node_id == staged._links.hello.sender_id))
        await asyncio.sleep(1)

    fill.around(file_sinks._Staging, "_build", after=die)
    await fill.restored()


@filling()
async def test_a_byte_that_flips_on_the_way_is_not_stored(fill):
    add, flips = file_receiver.FileReceiver._add, [1]

    def flipped(own, transfer, message):
        content = bytes([message.content[0] ^ (flips.pop() if flips else 0)]) + message.content[1:]
        return add(own, transfer, message._replace(content=content))

    for pod in fill.pods:
        pod.node.walker.staging.is_sealed = True  # So runs travel, and not files.
    fill.patch.setattr(file_receiver.FileReceiver, "_add", flipped)
    await fill.restored()
    assert "are not those that were sent" in fill.caplog.text and fill.count["write"] == 1


@filling()
async def test_files_that_one_disk_has_no_room_for_are_dropped_from_the_others(fill):
    async def fill_a_disk(staged):
        await asyncio.sleep(0.2)  # All have ingested the file before.
        other = next(p for p in fill.pods if p.node_id != staged._links.hello.sender_id)
        other.node.walker.staging.fail_with = "No space left on device"

    async def look(_sink):
        await asyncio.sleep(2)
        left.extend(fill.files_left())

    left = []
    fill.around(file_sinks._Staging, "stage", before=fill_a_disk)
    fill.around(item_sinks.ClusterSink, "write", before=look)
    await fill.restored()
    assert "No space left" in fill.caplog.text and fill.count["write"] > 3 and not left


@filling()
async def test_a_split_makes_a_ticket_void_and_divides_a_run(fill):
    async def split(staged):
        fill.led(staged)[1].propose_change(EntryKind.SPLIT, split_body(2**63, 99))
        await asyncio.sleep(0.2)

    fill.patch.setattr(file_sinks, "RUN_BYTES", 10**6)
    fill.around(file_sinks._Staging, "stage", after=split, at=1)
    await fill.restored()
    assert fill.count == {"stage": 3, "make": 3, "ingest": 6}


@filling()
async def test_a_new_leader_makes_a_ticket_void(fill):
    async def hand_over(staged):
        fill.led(staged)[1].hand_over(lambda _: True)
        await asyncio.sleep(0.2)

    fill.when_staged(hand_over)
    await fill.restored()
    assert (fill.count["make"], fill.count["ingest"]) == (len(FEW) + 1, 3 * len(FEW))


@filling(4)
async def test_a_replica_that_is_added_meanwhile_lacks_no_file(fill):
    async def add(staged):
        (new,) = (pod for pod in fill.pods if pod.node_id not in staged._ticket.nodes)
        fill.led(staged)[1].propose_change(EntryKind.CONFIGURE, learner_body(new.node_id))
        await asyncio.sleep(0.02)  # Later the supervisor takes it away again.

    fill.when_staged(add)
    await fill.restored()
    assert fill.count["stage"] == len(FEW) + 1  # The ticket was void.


async def cancelled(fill):
    async def cancel(_files):
        await fill.call("StatorCancelRestore", TableName="Copy")
        await asyncio.sleep(0.5)

    fill.around(file_maker.FileMaker, "make", after=cancel)
    await fill.restore(**LATEST, **PLAIN)
    identifier = fill.tables["Copy"].identifier
    assert (await fill.ended())["Status"] == "FAILED"
    await fill.until(lambda: not fill.files_left())
    await asyncio.sleep(2)
    for store in [pod.store for pod in fill.pods] or [fill.process.store]:
        assert not [*store.cursor("items", *(place_key(identifier, at) for at in (0, 2**64)))]


test_a_pool_keeps_nothing_of_a_cancelled_restore = filling()(cancelled)
test_one_process_keeps_nothing_of_a_cancelled_restore = filling(0)(cancelled)


@filling()
async def test_a_table_that_serves_takes_no_file(fill):
    await fill.restored()
    number = next(n for n, it in fill.pods[0].partitions.items() if it.state.table.name == "Copy")
    leader = fill.process.leader(number)

    answer = await fill.process.ask(leader.node_id, number, OperationCode.RUN_TICKET, b"0")
    assert b"not being filled" in answer.body
    late = {"version": 1, "term": 1, "number": 1, "open_from": 2, "range_epoch": 1}
    leader.partitions[number].propose_change(EntryKind.INGEST, orjson.dumps(late))
    await fill.check()


@filling()
async def test_a_node_takes_one_run_at_a_time_and_none_while_it_compacts(fill):
    async def look(files):
        staged = [pod.node.requests._handlers[OperationCode.RUN_STAGE] for pod in fill.pods]
        assert max(len(each.__self__._transfers) for each in staged) == 1
        assert asyncio.get_running_loop().time() > until

    until = asyncio.get_running_loop().time() + 5
    fill.pods[2].node.walker.staging.is_behind = lambda: asyncio.get_running_loop().time() < until
    fill.patch.setattr(file_receiver, "TRANSFERS_MAX", 1)
    fill.patch.setattr(first_partitions, "WRITER_ITEMS", 2)
    fill.around(file_maker.FileMaker, "make", before=look, at=1)
    await fill.restored()
    assert not fill.count["write"]


@filling(0)
async def test_one_process_goes_on_after_a_crash_amid_a_file(fill):
    stands = asyncio.Event()

    async def stand(_staging):
        stands.set()
        await asyncio.sleep(100)

    fill.around(MemoryStaging, "ingest", after=stand)
    await fill.restore(**LATEST, **PLAIN)
    await stands.wait()
    newest = max(item_format.version_of(value)[0] for _, value in fill.stored(fill.process.store))
    await fill.restart()
    assert fill.process.commit.stamps.last >= newest

    await fill.check()
    assert fill.count["ingest"] == len(FEW) + 1


@filling(0)
async def test_a_folder_that_is_being_encrypted_takes_no_file(fill):
    fill.process.store.plain = {"items": b""}
    await fill.restored()
    assert not fill.count["make"]
