"""After `--archive` has changed, what is shown as restorable is in the new store."""

import asyncio
from contextlib import contextmanager

import pytest

from simulation.product.steps.cluster import skip_time
from simulation.product.stories import KEYS, also, follow, item_of  # noqa: F401
from stator_core.features.backups.archive.schedule import COMPACTION_SECONDS
from stator_core.features.backups.archive.timelines import Moment
from stator_node.engine.object_store.store import OpenStore
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.backups.archive.reading.reader import Reader
from support.backups.memory_store import MemoryStore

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
