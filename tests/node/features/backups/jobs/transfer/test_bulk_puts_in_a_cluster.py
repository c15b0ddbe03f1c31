"""Bulk puts in a cluster: through splits, locks, lost leaders and a new supervisor."""

import asyncio
from functools import partial

import pytest

from stator_core.engine.placement.types import SplitPartition
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions import memo_sweep
from stator_node.engine.transport.frame_format import Status
from stator_node.features.backups.jobs import service
from stator_node.features.backups.jobs.transfer import bulk_run
from stator_node.memory import ManualClock
from support import virtual_hosts
from support.backups.memory_store import MemoryStore
from support.bulk_putting import IS_NEW, BulkPutting, boat, boats, counts, lines
from support.small_cluster import QuietCluster

pytestmark = pytest.mark.long

FILES, RECORDS = 4, 1200  # in each
RATE = 4096  # 2,048 boats a second


class Pool(BulkPutting):
    async def begin(self):
        """Each file has new boats, a wrong record, and a boat that is there."""
        await self.call("PutItem", TableName="boats", Item=boat("old"))
        for n in range(FILES):
            new = boats(range(n * RECORDS, (n + 1) * RECORDS), **IS_NEW)
            self.bucket.objects[f"in/{n}"] = lines({"Item": {}}) + new + boats(["old"], **IS_NEW)
        await self.start(MaxWriteRequestUnits=RATE)

    async def check(self):
        done = await self.ended()
        assert counts(done) == ("COMPLETED_WITH_ERRORS", FILES * (RECORDS + 2), FILES)
        assert done["BulkOperationUsage"][0]["BulkPutBytes"] == FILES * (2 * RECORDS + 1) * 1024
        for folder, index in (("errors", 0), ("condition-check-failures", RECORDS + 1)):
            assert [it["itemLocation"]["itemIndex"] for it in self.rows(folder)] == [index] * FILES
        assert [*self.manifest().values()] == [("FULLY_PROCESSED", [[0, RECORDS + 1]])] * FILES
        assert len(await self.items(ConsistentRead=True)) == FILES * RECORDS + 1
        await asyncio.sleep(3)
        assert len(await self.items(IndexName="by-port")) == FILES * RECORDS
        return done

    def partition(self, place=0):
        return self.process.view.partition_of(self.tables["boats"].identifier, place)

    async def split(self):
        cluster, whole = self.process, self.partition()
        identifier, child = self.tables["boats"].identifier, cluster.supervisor.next_partition_id
        action = SplitPartition(whole.partition_id, identifier, whole.epochs, 1 << 63, child)
        assert await cluster.supervisor.carry_out(action)
        await cluster.until(lambda: cluster.has_leader(child))


def in_a_pool(story):
    def test(monkeypatch):
        async def main():
            async with QuietCluster(object_store=MemoryStore("files")) as cluster:
                await story(await Pool(cluster).create())

        monkeypatch.setattr(bulk_run, "SHARE_BYTES_MIN", 1)
        virtual_hosts.run(main())

    return test


@in_a_pool
async def test_nodes_share_the_rate_and_go_on_through_a_split(pool):
    await pool.begin()
    await asyncio.sleep(0.5)
    await pool.split()
    assert (await pool.shown())["BulkOperationStatus"] == "IN_PROGRESS"
    done = await pool.check()

    assert done["EndTime"] - done["StartTime"] >= 2 * FILES * RECORDS / RATE
    assert len({name.partition("/output/")[0] for name in pool.outputs()}) == FILES + 1
    assert len(await pool.streamed()) == FILES * RECORDS + 1


@in_a_pool
async def test_each_record_counts_once_after_the_leader_and_the_supervisor_died(pool):
    await pool.begin()
    await asyncio.sleep(0.5)
    await pool.process.leader(pool.partition().partition_id).kill()
    await pool.begun()
    await asyncio.sleep(0.3)
    await pool.process.begin_supervisor_anew()
    await pool.check()


@in_a_pool
async def test_a_batch_whose_answer_is_lost_is_told_the_same_again(pool):
    lost = []

    def losing(ask):
        def lose_some(*words):
            *first, answered = words[:7]
            if words[2] == OperationCode.BULK_PUT and len(lost) < 9:
                lost.append(words[1])
                return ask(*first, lambda *_: answered(Status.UNKNOWN, b""))
            return ask(*words)

        return lose_some

    for pod in pool.process.pods:
        links = pod.node.partition_calls.view.links
        links.ask = losing(links.ask)
    await pool.begin()
    await pool.check()
    assert len(lost) == 9


@in_a_pool
async def test_a_repeat_after_a_lost_answer_a_split_and_a_new_leader_leaves_later_writes(pool):
    lost, is_cut_off = [], True

    def losing(ask):
        def lose(*words):
            *first, answered = words[:7]
            if words[2] != OperationCode.BULK_PUT or not is_cut_off:
                return ask(*words)
            return ask(*first, lambda *_: (lost.append(1), answered(Status.UNKNOWN, b"")))

        return lose

    for pod in pool.process.pods:
        links = pod.node.partition_calls.view.links
        links.ask = losing(links.ask)
    pool.bucket.objects["in/a"] = boats(range(40))
    await pool.start()
    await pool.until(lambda: lost)
    left = await pool.overrule()
    await pool.split()
    await pool.process.leader(pool.partition().partition_id).kill()
    is_cut_off = False

    assert counts(await pool.ended()) == ("COMPLETED", 40, 0)
    await pool.check_left(left, 40)
    await asyncio.sleep(service.ROUND_SECONDS + 1)
    for place in (0, 1 << 63):
        host = pool.process.leader(pool.partition(place).partition_id).node.host
        hosted = host.partitions[pool.partition(place).partition_id]
        later = ManualClock(host.clock.now() + 601)
        await memo_sweep.sweep(
            hosted.commit, partial(memo_sweep._held_by, hosted), later, host.stamps
        )
        kept = hosted.commit.store.cursor("transactions", *memo_sweep._held_by(hosted))
        assert len(list(kept)) == 1  # the share's mark alone


@in_a_pool
async def test_it_writes_a_locked_item_only_when_its_transaction_is_over(pool):
    await pool.split()
    links, held = pool.process.links, []
    ask = links.ask
    links.ask = lambda *words: (
        held.append(words) if words[2] == OperationCode.DECIDE else ask(*words)
    )
    puts = [{"Put": {"TableName": "boats", "Item": boat(n, port="Oslo")}} for n in range(8)]
    transaction = asyncio.create_task(pool.call("TransactWriteItems", TransactItems=puts))
    await pool.until(lambda: held)
    pool.bucket.objects["in/a"] = boats(range(20), **IS_NEW)
    await pool.start()
    await asyncio.sleep(0.4)
    links.ask = ask
    ask(*held[0])
    await transaction

    assert counts(await pool.ended()) == ("COMPLETED", 20, 0)
    # The primary's items had no locks. The others were judged as the transaction left them.
    failed = [each["oldImage"]["Item"] for each in pool.rows("condition-check-failures")]
    assert 0 < len(failed) < 8 and all(each["port"] == {"S": "Oslo"} for each in failed)
    ports = [each["port"]["S"] for each in await pool.items(ConsistentRead=True)]
    assert (ports.count("Oslo"), ports.count("Kiel")) == (8, 12)


@in_a_pool
async def test_a_deleted_table_fails_it(pool):
    await pool.begin()
    await pool.begun()
    await pool.call("DeleteTable", TableName="boats")
    done = await pool.ended()

    assert done["FailureMessage"] == "Table boats was deleted during the bulk operation"
