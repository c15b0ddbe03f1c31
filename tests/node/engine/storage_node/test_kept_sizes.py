"""A pod that starts knows the sizes of its partitions, and reads next to nothing for that."""

import asyncio
import random
from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.state import PartitionState, place_key
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.engine.storage_node.kept_sizes import KeptSizes, Sizes
from stator_node.engine.storage_node.partition_load import KEEP_SECONDS, PartitionLoads
from stator_node.engine.tables.quiet_start import QUIET_SECONDS
from stator_node.engine.tables.range_count import RangeSize
from stator_node.memory import MemoryItemStore
from support.engine.scripted_links import music, partition
from support.small_cluster import OF_TABLES, LoopClock
from support.storage.counted_reads import CountedReads
from support.virtual_time import run

HALF, ITEMS = HASH_SPACE // 2, 8_000
STORED = item_format.encode(b"", bytes(10_000), 10_000, 0)
ITEM_BYTES = len(place_key(1, 0)) + len(STORED)
SIZES = Sizes(
    7, RangeSize(30, 300), RangeSize(31, 310), 900, HALF, RangeSize(32, 320), {"a": [1, 2]}
)


def held(partition_id, start, end, replica_id=1, range_since=None):
    table = music()
    return SimpleNamespace(
        partition_id=partition_id,
        replica_id=replica_id,
        state=PartitionState(partition(table, partition_id, start, end), table),
        log=SimpleNamespace(applied=1, newest_timestamp=0),
        range_since=range_since,
        stopped=False,
        rebuilding=False,
        received=None,
        raft=SimpleNamespace(leads=False),
        on_stored={},
    )


class Pod:
    """Two partitions of about 40 MB each."""

    def __init__(self):
        self.store, self.chance = MemoryItemStore(), random.Random(1)
        self.partitions = {1: held(1, 0, HALF), 2: held(2, HALF, HASH_SPACE)}
        self.put(ITEMS)
        self.reads, self.running = CountedReads(self.store), None

    def put(self, count):
        keys = sorted(place_key(1, self.chance.randrange(HASH_SPACE)) for _ in range(count))
        self.store.write([("items", key, STORED) for key in keys], sync=True)
        for each in self.partitions.values():
            each.log.applied += 1
            each.log.newest_timestamp += count

    async def start(self, seconds):
        if self.running is not None:
            self.running.cancel()
        self.put(0)  # Each new leader appends an empty entry.
        self.reads.entries = 0
        self.loads = PartitionLoads(Walker(self.store), LoopClock(), None)
        self.running = asyncio.ensure_future(self.loads.run(self.partitions))
        await asyncio.sleep(seconds)

    def told(self, member):
        return [self.loads.of(each)[member] for each in self.partitions.values()]

    def records(self):
        return [key for key, _ in self.store.cursor("meta", b"", b"\xff")]


async def counted_pod():
    pod = Pod()
    await pod.start(2 * QUIET_SECONDS)
    assert sum(pod.told("size_bytes")) == ITEMS * ITEM_BYTES
    return pod


def test_the_first_start_estimates_sizes_and_then_walks_one_partition_after_the_other():
    async def story():
        pod = Pod()
        await pod.start(QUIET_SECONDS - 1)
        assert pod.reads.entries <= ITEMS / 100
        assert sum(pod.told("size_bytes")) == pytest.approx(ITEMS * ITEM_BYTES, rel=0.3)
        assert pod.told("byte_median") == [None, None], "nothing is split for an estimate"

        await asyncio.sleep(7)
        assert pod.told("byte_median").count(None) == 1
        await asyncio.sleep(15)
        assert None not in pod.told("byte_median")

    run(story())


@pytest.mark.long
def test_a_restart_reads_no_item_and_tells_what_it_told_before():
    async def story():
        pod, members = await counted_pod(), ("size_bytes", "item_count", "byte_median")
        pod.put(400)
        await asyncio.sleep(KEEP_SECONDS + 2)
        before = [pod.told(each) for each in members]
        assert sum(pod.told("item_count")) > ITEMS

        await pod.start(0.02)
        assert [pod.told(each) for each in members] == before
        pod.put(ITEMS)
        await asyncio.sleep(QUIET_SECONDS - 1)
        assert (pod.reads.entries, pod.loads.is_spared(pod.partitions[1])) == (0, True)
        await asyncio.sleep(10)
        assert not pod.loads.is_spared(pod.partitions[1])
        assert sum(pod.told("item_count")) == 2 * ITEMS + 400, "what has grown much does not wait"

    run(story())


def test_a_partition_is_not_counted_again_after_restarts_until_it_is_written_to():
    async def story():
        pod = await counted_pod()
        for _ in range(2):
            await pod.start(3 * QUIET_SECONDS)
            assert pod.reads.entries == 0

        pod.put(10)
        await asyncio.sleep(QUIET_SECONDS)
        assert sum(pod.told("item_count")) == ITEMS + 10

    run(story())


def test_a_partition_that_is_split_in_the_first_minute_is_counted_at_once():
    async def story():
        pod = await counted_pod()
        await pod.start(1)
        pod.partitions[1].state = held(1, 0, HALF // 2).state
        pod.partitions[1].range_since = 1
        pod.partitions[3] = held(3, HALF // 2, HALF, range_since=1)

        await asyncio.sleep(7)
        assert sum(pod.told("size_bytes")) == ITEMS * ITEM_BYTES
        pod.partitions[1].range_since = pod.partitions[3].range_since = None
        await pod.start(1)
        assert (sum(pod.told("size_bytes")), pod.reads.entries) == (ITEMS * ITEM_BYTES, 0)

    run(story())


@pytest.mark.parametrize("while_running", [False, True])
def test_the_record_of_a_replica_goes_with_it(while_running):
    async def story():
        pod = await counted_pod()
        assert pod.records() == [b"sizes/1", b"sizes/2"]
        del pod.partitions[1]

        await (asyncio.sleep(2) if while_running else pod.start(2))
        assert pod.records() == [b"sizes/2"]

    run(story())


def test_what_is_counted_amid_a_snapshot_is_not_kept():
    async def story():
        pod = await counted_pod()
        first = pod.partitions[1]
        first.rebuilding, first.log.applied = True, 0
        pod.store.delete_range("items", place_key(1, HALF // 2), place_key(1, HALF))
        await asyncio.sleep(KEEP_SECONDS + 2)
        assert pod.records() == [b"sizes/2"]

        first.rebuilding, first.log.applied = False, 50
        await asyncio.sleep(7)
        size = len(list(pod.store.cursor("items", *OF_TABLES))) * ITEM_BYTES
        await pod.start(1)
        assert sum(pod.told("size_bytes")) == size

    run(story())


def test_a_long_walk_that_a_whole_snapshot_has_overtaken_is_made_again(monkeypatch):
    async def overtaken(walker, job):
        monkeypatch.undo()
        lost = list(pod.store.cursor("items", place_key(1, HALF // 2), place_key(1, HALF)))
        pod.partitions[1].rebuilding = True
        pod.store.write([("items", key, None) for key, _ in lost], sync=True)
        count = await walker.recent(job)
        await asyncio.sleep(2)
        pod.store.write([("items", *each) for each in lost], sync=True)
        pod.partitions[1].rebuilding = False
        return count

    async def story():
        await pod.start(2 * QUIET_SECONDS)
        stored = list(pod.store.cursor("items", b"", place_key(1, HALF)))
        assert pod.told("item_count") == [len(stored)]

    pod = Pod()
    del pod.partitions[2]
    monkeypatch.setattr(Walker, "recent", overtaken)
    run(story())


def test_a_record_counts_only_for_its_replica_and_its_range():
    store = MemoryItemStore()
    KeptSizes(store).keep(held(1, 0, HASH_SPACE), SIZES)

    kept = KeptSizes(store)

    assert kept.of(held(1, 0, HASH_SPACE)) == SIZES
    others = held(1, 0, HALF), held(1, HALF, HASH_SPACE), held(1, 0, HASH_SPACE, replica_id=4)
    assert [kept.of(each) for each in others] == [None] * 3


def test_a_record_has_its_golden_bytes_and_a_damaged_one_is_passed_over():
    store, hosted = MemoryItemStore(), held(1, 0, HALF)
    KeptSizes(store).keep(hosted, SIZES)

    stored = store.get_from("meta", b"sizes/1")
    assert item_format.payload_of(b"sizes/1", stored) == (
        b'{"version":1,"record":{"of":{"replica_id":1,"start":"000000010000000000000000",'
        b'"end":"000000018000000000000000"},"walked_index":7,"found":[30,300],"estimate":[31,310],'
        b'"size_bytes":900,"byte_median":"8000000000000000","figures":[32,320],'
        b'"local":{"a":[1,2]}}}'
    )
    store.write([("meta", b"sizes/1", stored.replace(b"900", b"901"))], sync=True)
    assert KeptSizes(store).of(hosted) is None
