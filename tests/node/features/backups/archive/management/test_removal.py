"""A copy of a folder that runs beside its original, on the same archive."""

import asyncio

import pytest

from stator_core.sdk_metrics import page
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
from stator_node.features.backups.archive.management.removal import CLAIM_SECONDS, Claims
from stator_node.memory import MemoryItemStore
from support.archived_node import copy_of, hours_pass, music, restart
from support.memory_store import MemoryBucket
from support.scripted_links import LoopClock
from support.scripted_links import music as table_music
from support.virtual_hosts import in_virtual_time
from support.virtual_time import run


async def minutes_pass(minutes):
    for _ in range(minutes):
        await hours_pass(CLAIM_SECONDS / 3600)


async def side_by_side():
    it = await music(days=1)
    await it.backup("both")
    start_copy = copy_of(it)
    await minutes_pass(1)
    copy = start_copy()
    await asyncio.sleep(6)
    return it, copy


@pytest.mark.parametrize("order", [1, -1], ids=["the copy", "the original"])
def test_one_that_needs_nothing_removes_nothing_until_the_other_is_gone(order):
    async def story():
        it, other = (await side_by_side())[::order]
        await it.put("a", "second")
        own, timeline = await it.backup("own"), it.window.timeline
        other.archive_manager.release("both")
        await other.archive_manager.set_recovery(other.table, 0)
        await minutes_pass(2)
        for each in (it, other):
            await restart(each)
        for _ in range(4):
            await hours_pass(13)
        for each in (it, other):
            assert "give it another archive" in each.archive_manager.status()["trouble"]["message"]
            assert 'reason="ArchiveShared"' in page(each.archive_manager.families())
        assert (it.window.timeline, len(it.names("pins/"))) == (timeline, 2)
        assert await it.restored(
            it.archive_manager.retained_points["both"].moment
        ) == dict.fromkeys("abc", "first")

        await it.backup("last")
        await it.process.crash()
        for _ in range(3):
            await hours_pass(1)
        assert other.archive_manager.status()["trouble"] is None
        assert sorted(other.archive_manager.retained_points) == ["last", "own"]
        for point in (own, other.archive_manager.retained_points["last"]):
            assert await other.restored(point.moment) == it.items
            other.archive_manager.release(point.name)
        for _ in range(3):
            await hours_pass(1)
        assert it.archive.objects == {}

    run(story())


def test_both_go_on_with_their_own_changes_and_backups():
    async def story():
        both = await side_by_side()
        for name, it in zip("xy", both, strict=True):
            await it.put(name, "own")
        await asyncio.sleep(8)
        for name, it in zip("xy", both, strict=True):
            assert await it.restored((await it.backup(name)).moment) == it.items

    run(story())


def test_hours_without_the_store_do_not_count_as_hours_alone():
    async def story():
        it, copy = await side_by_side()
        copy.archive_manager.release("both")
        await it.process.crash()
        it.store_is_away()
        await hours_pass(2)
        it.store_is_away(False)
        await minutes_pass(2)
        assert it.names("pins/")
        await hours_pass(1)
        assert not it.names("pins/")

    run(story())


def test_an_old_copy_puts_no_base_into_a_timeline_that_has_gone_on():
    async def slow_segments(verb, name):
        await asyncio.sleep(3 if verb == "get" and "/changes/" in name else 0)

    async def story():
        it = await music()
        await it.put("a", "second")
        await asyncio.sleep(8)
        start_copy = copy_of(it)
        await it.put("a", "third")
        await hours_pass(25)
        it.archive.before = slow_segments
        start_copy()
        await asyncio.sleep(15)
        it.store_is_away(False)
        assert await it.restored((await it.backup("b")).moment) == it.items

    run(story())


@in_virtual_time
async def test_a_manager_that_is_alone_claims_once_and_complains_of_nobody():
    record, archive = ArchiveRecord(MemoryItemStore()), MemoryBucket()
    record.save_owner("owner")
    record.save_timeline(TimelineRecord("owner/line", table_music()))
    claims = Claims(record, archive, LoopClock())
    assert await claims.is_alone()
    (claim,) = archive.objects

    assert await claims.is_alone() and list(archive.objects) == [claim]
    claims.check_unshared()
