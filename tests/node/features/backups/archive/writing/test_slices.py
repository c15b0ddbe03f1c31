"""Which slices of a base are large work, and that none counts whose replica changed meanwhile."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.engine.partitions.changes import split_body
from stator_core.engine.partitions.state import place_key
from stator_core.errors import DynamoDBError
from stator_core.features.backups.archive import objects
from stator_core.model.formats import item_format
from stator_core.model.formats.entry_format import EntryKind
from stator_node.engine.storage.worker.range_walks import Step, Walker
from stator_node.features.backups.archive.writing import slices
from stator_node.features.backups.archive.writing.slices import STEP_ENTRIES, Slices, first_slice
from stator_node.memory import MemoryItemStore
from support import virtual_hosts, virtual_time
from support.backups.archived_table import ArchivedTable
from support.engine.scripted_links import LoopClock
from support.one_node import Node, table_body
from support.small_cluster import SmallCluster
from support.virtual_hosts import in_virtual_time

KEYS = "abcdefgh"


class Noting(Walker):
    def __init__(self, store):
        super().__init__(store)
        self.marks, self.asked = 0, []

    def mark(self):
        self.marks += 1
        return self.marks

    def read(self, portion, since, job_bytes, work_class):
        self.asked.append((since, job_bytes))
        return super().read(portion, since, job_bytes, work_class)


def test_the_first_slice_tells_the_size_and_another_base_or_version_needs_a_new_view(monkeypatch):
    monkeypatch.setattr(slices, "OBJECT_BYTES", 10_000)
    store, end = MemoryItemStore(), place_key(2, 0)
    keys = [place_key(1, number * 2**64 // 1000) for number in range(1000)]
    entries = [(key, item_format.encode(key, bytes(100), 100, 0)) for key in keys]
    store.write([("items", *each) for each in entries], sync=False)
    walker, found = Noting(store), []

    async def story():
        maker, start = Slices(walker), keys[0]
        await maker.make("earlier/", start, end, 1)
        while start < end:
            made, content = await maker.make("base/", start, end, 1 if start < keys[500] else 2)
            found.extend(objects.read(made.name, content)[1])
            start = made.end

    virtual_time.run(story())

    assert found == entries
    marks, sizes = zip(*walker.asked, strict=True)
    assert marks == (1, *[2] * 7, *[3] * 7)
    assert sizes[1] == 0 and sizes[2:8] == pytest.approx([144_000] * 6, rel=0.05)


def with_first_view(patch, opened):
    """The first slice is read from the store that `opened` gives for its walker."""
    read = Walker.read

    async def once(walker, *arguments):
        patch.setattr(Walker, "read", read)
        return await read(Walker(await opened(walker)), *arguments)

    patch.setattr(Walker, "read", once)


@pytest.mark.parametrize("event", ["split", "snapshot"])
def test_a_slice_is_dropped_if_its_replica_has_changed_meanwhile(monkeypatch, event):
    async def story():
        async def opened(walker):
            """A view amid such a change may lack any item."""
            if event == "split":
                cluster.leader().partitions[1].propose_change(EntryKind.SPLIT, split_body(2**63, 9))
                await cluster.until(lambda: all(9 in pod.partitions for pod in cluster.pods))
            else:
                (host,) = (pod.node.host for pod in cluster.pods if pod.node.walker is walker)
                host.rebuild(host.partitions[1])
                assert host.partitions[1].rebuilding
                await cluster.until(lambda: not host.partitions[1].rebuilding)
            return MemoryItemStore()

        async with SmallCluster() as cluster:
            await cluster.create_table()
            it = ArchivedTable(cluster)
            await it.put(KEYS, "first")
            with_first_view(monkeypatch, opened)
            assert await it.restored((await it.backup("whole")).moment) == it.items

    virtual_hosts.run(story())


def test_one_process_drops_a_slice_that_may_have_a_write_which_was_lost(monkeypatch):
    async def story():
        async def opened(_):
            await asyncio.sleep(0.5)  # The backup's own checkpoint passes.
            process.store.sync_error = "the disk is full"
            with pytest.raises(DynamoDBError):  # A write that comes alone is synced in place.
                await asyncio.gather(it.put("y", "lost"), it.put("z", "lost"))
            view = MemoryItemStore()
            unsynced = process.store.cursor("items", b"", b"\xff")
            view.write([("items", *each) for each in unsynced], sync=False)
            process.store.lose_power()
            process.store.sync_error = None
            await asyncio.sleep(3)
            assert process.commit.reopenings == 1
            return view

        process = Node(clock=LoopClock())
        await process.create(table_body())
        it = ArchivedTable(process)
        await it.put(KEYS, "first")
        with_first_view(monkeypatch, opened)
        assert await it.restored((await it.backup("whole")).moment) == it.items

    virtual_time.run(story())


@in_virtual_time
async def test_a_slice_ends_when_it_is_full_and_counts_its_items_and_their_size(monkeypatch):
    store, keys = MemoryItemStore(), [place_key(1, 0) + bytes([n]) for n in range(30)]
    entries = [("items", key, item_format.encode(key, b"{}", 7, 0)) for key in keys]
    store.write(entries, sync=False)
    monkeypatch.setattr(slices, "OBJECT_BYTES", 20 * len(keys[0] + entries[0][2]))
    maker, end = Slices(Walker(store)), place_key(2, 0)

    first, _ = await maker.make("base/", keys[0], end, 1)
    last, _ = await maker.make("base/", first.end, end, 1)
    assert (first[2:], last[2:]) == ((keys[19] + b"\0", 20, 140), (end, 10, 70))


def test_each_step_says_how_much_it_has_read_and_where_the_next_begins():
    store, keys = MemoryItemStore(), [bytes([n]) for n in range(STEP_ENTRIES + 1)]
    store.write([("items", key, item_format.encode(key, b"{}", 7, 0)) for key in keys], sync=False)
    size = 1 + len(store.get(keys[0]))
    expected = [(0, b""), (STEP_ENTRIES, keys[-2] + b"\0"), (1, keys[-1] + b"\0")]
    assert list(first_slice("name", b"", b"z", 9_999, store)) == [
        Step(count, count * size, ("items", start, b"z")) for count, start in expected
    ]


@in_virtual_time
async def test_only_the_newest_ranges_keep_their_views(monkeypatch):
    monkeypatch.setattr(slices, "OBJECT_BYTES", 0)
    monkeypatch.setattr(slices, "RANGES_MAX", 2)
    (store := MemoryItemStore()).write([("items", b"k", b"")], sync=False)
    maker = Slices(walker := Noting(store))
    for folder in "abacab":
        await maker.make(folder, b"", b"z", 1)
    assert [mark for mark, _ in walker.asked] == [1, 2, 1, 3, 1, 4]
