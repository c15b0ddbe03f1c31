"""After `--archive` has changed, what is shown as restorable is in the new store."""

import asyncio
from contextlib import contextmanager

import pytest

from simulation.product.steps.cluster import skip_time
from simulation.product.stories import KEYS, also, follow, item_of  # noqa: F401
from stator_core.features.backups.archive.objects import Slice
from stator_core.features.backups.archive.schedule import COMPACTION_SECONDS
from stator_core.features.backups.archive.timelines import Moment
from stator_node.engine.object_store.bucket import KeyMissing, StoreFailed
from stator_node.engine.object_store.store import OpenStore
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.backups.archive.management.store_changes import UNNAMED
from stator_node.features.backups.archive.reading.reader import Reader
from support.backups.archived_table import away
from support.backups.memory_store import MemoryStore, at_once, requests_to
from support.backups.scripted_archive import ScriptedArchive, store_base
from support.virtual_hosts import in_virtual_time

ON = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}


async def begin(pool):
    await pool.create()
    await pool.ask("UpdateContinuousBackups", "Music", **ON)
    return await pool.back_up()


def copy_of_the_store(pool):
    copy = MemoryStore()
    copy.archive.objects |= pool.region.outside.store.archive.objects
    return copy


async def restart_with(store, *processes, url="s3://new"):
    """Restart the processes one by one, as the operator does after a change of `url`."""
    for each in processes:
        stand_ins = each._stand_ins() | {OpenStore: lambda _: store}
        flags = each.region.flags_of(each) | {"archive": url}
        each._stand_ins = stand_ins.copy
        with each.down(), pytest.MonkeyPatch.context() as patch:
            patch.setattr(each.region, "flags_of", lambda _, flags=flags: flags)
            del each._settings
            assert each._settings
        await asyncio.sleep(4)


async def window(pool):
    shown = await pool.until("LatestRestorable", "DescribeContinuousBackups", "Music")
    shown = shown["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]
    return shown["EarliestRestorableDateTime"], shown["LatestRestorableDateTime"]


async def latest_keys(store):
    """Return how many items a new cluster would find in the newest state of this store."""
    reader = Reader(store.archive)
    windows = [await reader.window(each) for each in (await reader.timelines())[0]]
    newest = max(filter(None, windows), key=lambda each: each.latest)
    async with reader.state(Moment(newest.timeline, newest.latest)) as state:
        return sum([len(batch) async for batch in state.items()])


async def write_and_check(pool, store, count):
    await asyncio.sleep(8)
    await pool.ask("PutItem", "Music", Item=item_of("after"))
    await asyncio.sleep(2)
    await window(pool)
    assert await latest_keys(store) == count + 1
    shown = await pool.ask("StatorDescribeArchive")
    assert "Trouble" not in shown
    return [each["BackupArn"] for each in shown["FailedBackups"]]


@pytest.mark.long
def test_a_whole_copy_keeps_the_window_and_the_backups(follow):  # noqa: F811
    async def story(pool):
        await begin(pool)
        earliest, _ = await window(pool)
        await restart_with(store := copy_of_the_store(pool), *pool.region.processes())

        assert await write_and_check(pool, store, len(KEYS)) == []
        assert (await window(pool))[0] == earliest

    follow(story, 1)


def test_what_was_archived_after_the_copy_is_not_shown_as_restorable(follow):  # noqa: F811
    async def story(pool):
        await begin(pool)
        store = copy_of_the_store(pool)
        await pool.ask("PutItem", "Music", Item=item_of("between"))
        late = await pool.back_up()
        await restart_with(store, *pool.region.processes())

        assert await write_and_check(pool, store, len(KEYS) + 1) == [late["BackupArn"]]

    follow(story, 1)


@pytest.mark.long
def test_a_base_counts_only_with_all_its_slices(follow):  # noqa: F811
    async def story(pool):
        backup = await begin(pool)
        store = copy_of_the_store(pool)
        del store.archive.objects[max(it for it in store.archive.objects if "/slices/" in it)]
        await restart_with(store, *pool.region.processes())

        assert await write_and_check(pool, store, len(KEYS)) == [backup["BackupArn"]]
        await restart_with(store, *pool.region.processes())
        assert await write_and_check(pool, store, len(KEYS)) == [backup["BackupArn"]]

    follow(story, 1)


@pytest.mark.long
def test_a_return_to_the_old_store_before_the_check_has_ended_is_checked_too(follow):  # noqa: F811
    async def list_slices_slowly(verb, name):
        await asyncio.sleep(20 if verb == "list" and "/slices/" in name else 0)

    async def story(pool):
        await begin(pool)
        old, new = copy_of_the_store(pool), copy_of_the_store(pool)
        await restart_with(old, *pool.region.processes(), url="s3://old")
        await asyncio.sleep(2)
        new.archive.objects |= old.archive.objects
        new.archive.before = list_slices_slowly
        await restart_with(new, *pool.region.processes())
        await pool.ask("PutItem", "Music", Item=item_of("between"))
        await asyncio.sleep(2)
        await restart_with(old, *pool.region.processes(), url="s3://old")

        assert await write_and_check(pool, old, len(KEYS) + 1) == []

    follow(story, 1)


@pytest.mark.long
@pytest.mark.parametrize("lost", [None, "/changes/", "/slices/", "/bases/"])
def test_the_window_stays_only_if_it_is_whole_before_its_last_base(follow, lost):  # noqa: F811
    async def story(pool):
        await begin(pool)
        earliest, _ = await window(pool)
        names = pool.region.outside.store.archive.objects
        for key in KEYS:
            await pool.ask("PutItem", "Music", Item=item_of(key) | {"v": {"S": "new" * 99}})
        await pool.back_up()
        for node in pool.world.nodes.values():
            node.clock.jump(5 * 86_400)
        while sum("/bases/" in each for each in names) < 2:
            await pool.client.wait("there is no second base")
        store = copy_of_the_store(pool)
        if lost:
            del store.archive.objects[min(each for each in names if lost in each)]
        await restart_with(store, *pool.region.processes())

        await write_and_check(pool, store, len(KEYS))
        assert ((await window(pool))[0] == earliest) == (lost is None)

    follow(story, 1)


@pytest.mark.long
@pytest.mark.parametrize("order", [("node", "supervisor"), also(("supervisor", "node"))])
def test_a_pool_that_writes_to_both_stores_meanwhile_leaves_no_gap(follow, order):  # noqa: F811
    async def story(pool):
        await begin(pool)
        store = copy_of_the_store(pool)
        *first, last = (each for kind in order for each in pool.region.processes(kind))
        await pool.ask("PutItem", "Music", Item=item_of("between"))
        skip_time(pool.region, COMPACTION_SECONDS)
        await asyncio.sleep(2)
        await restart_with(store, *first)
        meanwhile = await pool.ask("StatorDescribeArchive")
        await restart_with(store, last)

        assert await write_and_check(pool, store, len(KEYS) + 1) == []
        assert meanwhile["Trouble"]["Reason"] == "StoresDiffer"

    follow(story, 3)


@contextmanager
def recording_no_store():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ArchiveRecord, "save_stores", lambda it, new: setattr(it, "stores", new))
        yield


@pytest.mark.long
@pytest.mark.parametrize("nodes", [1, 3])
@pytest.mark.parametrize("is_moved", [True, False])
def test_an_archive_whose_store_is_not_on_record_is_checked(follow, nodes, is_moved):  # noqa: F811
    async def story(pool):
        await pool.create("Other")  # By then all processes have started.
        region, store = pool.region, pool.region.outside.store
        in_order = [*region.processes("supervisor"), *region.processes("node")]
        processes = region.processes() if nodes == 1 else in_order
        with recording_no_store():
            await restart_with(store, *processes, url="s3://old")
            await begin(pool)
            earliest, _ = await window(pool)
            store = copy_of_the_store(pool) if is_moved else store
            await pool.ask("PutItem", "Music", Item=item_of("between"))
            late = [(await pool.back_up())["BackupArn"] for _ in range(2)]
        await restart_with(store, *processes, url="s3://new" if is_moved else "s3://old")

        failed = await write_and_check(pool, store, len(KEYS) + 1)
        assert sorted(failed) == (sorted(late) if is_moved else [])
        assert ((await window(pool))[0] > earliest) == is_moved

    follow(story, nodes)


async def in_old_store():
    it = ScriptedArchive()
    it.manager.store_changes.in_use = lambda: {"old-1"}
    await it.start(days=1)
    assert it.record.stores == ["old-1"]
    return it, it.table.archive_timeline


async def name_stores(it, *stores, seconds=2):
    it.manager.store_changes.in_use = lambda: set(stores)
    it.shared.news.set()
    await asyncio.sleep(seconds)


@pytest.mark.parametrize(
    "named, recorded, trouble",
    [
        (["new-1"], ["new-1"], None),
        (["old-1", "old-2"], ["old-1", "old-2"], None),
        (["new-1", "old-1"], ["new-1", "old-1"], "StoresDiffer"),
        (["new-1", UNNAMED], ["new-1", "old-1"], None),
    ],
)
@in_virtual_time
async def test_a_store_is_recorded_as_the_only_one_once_all_name_it(named, recorded, trouble):
    it, line = await in_old_store()
    await name_stores(it, *named)
    assert (it.record.stores, it.table.archive_timeline) == (recorded, line)
    assert (it.manager.status()["trouble"] or {}).get("reason") == trouble


@pytest.mark.parametrize("lost", ["/slices/", "/bases/", "/changes/"])
@in_virtual_time
async def test_a_new_store_that_lacks_an_object_ends_the_window_and_fails_the_backup(lost):
    it, line = await in_old_store()
    await it.manager.retain_now("b", it.table, {"backup": {}})
    await it.manager.until_whole("b")
    for name in it.names(lost):
        del it.archive.objects[name]
    await name_stores(it, "new-1")
    assert it.record.timelines[line].is_broken and it.table.archive_timeline != line
    assert it.manager.failure_of("b") and it.record.stores == ["new-1"]


@pytest.mark.parametrize(
    "lost, earliest, is_broken",
    [
        (None, 15, False),
        (10, 15, True),
        (30, 15, True),
        (30, 45, True),
        (10, 45, False),
        (30, 60, False),
    ],
)
@in_virtual_time
async def test_each_base_that_serves_the_window_is_checked_and_no_other(lost, earliest, is_broken):
    it, line = await in_old_store()
    for began in (10, 30, 50):
        missing = [Slice("missing", b"", b"", 0, 0)] if began == lost else []
        store_base(it.archive, began, began + 1, *missing, timeline=line)
    it.record.change_timeline(line, earliest=earliest)
    await name_stores(it, "new-1")
    assert (it.record.timelines[line].is_broken, it.record.stores) == (is_broken, ["new-1"])


@pytest.mark.parametrize("failure", [StoreFailed, KeyMissing])
@in_virtual_time
async def test_a_check_that_cannot_read_gives_nothing_up_and_is_repeated(failure):
    async def fail(verb, _name):
        if verb == "get":
            raise failure("not now")

    it, line = await in_old_store()
    it.archive.before = fail
    await name_stores(it, "new-1")
    assert it.record.stores == ["new-1", "old-1"] and it.manager.status()["trouble"]
    it.archive.before = at_once
    await asyncio.sleep(3)
    assert (it.record.stores, it.table.archive_timeline) == (["new-1"], line)
    assert it.manager.status()["trouble"] is None


@in_virtual_time
async def test_a_check_waits_for_the_partitions_and_ends_when_the_stores_change_again():
    it, line = await in_old_store()
    it.is_silent = True
    await name_stores(it, "new-1")
    assert it.record.stores == ["new-1", "old-1"]
    await name_stores(it, "old-1", UNNAMED)
    it.is_silent = False
    await asyncio.sleep(2)
    assert (it.record.stores, it.table.archive_timeline) == (["new-1", "old-1"], line)


@in_virtual_time
async def test_a_check_does_not_wait_for_a_table_that_has_gone():
    it, line = await in_old_store()
    it.is_silent = True
    await name_stores(it, "new-1")
    it.tables.clear()
    await asyncio.sleep(1)
    assert (it.record.stores, it.record.timelines[line].is_broken) == (["new-1"], False)


@in_virtual_time
async def test_a_window_from_before_any_store_was_recorded_is_checked():
    it = await ScriptedArchive().start(days=1)
    line = it.table.archive_timeline
    del it.archive.objects[it.names("/slices/")[0]]
    await name_stores(it, "new-1")
    assert it.record.timelines[line].is_broken


@in_virtual_time
async def test_a_store_that_is_on_record_is_not_checked_at_a_start():
    it, _ = await in_old_store()
    await it.halt()
    it.load()
    requests = requests_to(it.archive)
    it.manager.store_changes.in_use = lambda: {"old-1"}
    await it.start()
    await asyncio.sleep(1)
    assert not [name for verb, name in requests if verb == "get" and "/bases/" in name]


@in_virtual_time
async def test_a_check_that_is_overtaken_takes_its_trouble_with_it():
    it, _ = await in_old_store()
    it.archive.before = away
    await name_stores(it, "new-1")
    assert it.manager.status()["trouble"]
    it.archive.before = at_once
    await name_stores(it, "new-1", UNNAMED, seconds=0.1)
    assert it.manager.status()["trouble"] is None
