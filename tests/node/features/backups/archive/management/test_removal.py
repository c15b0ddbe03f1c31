"""A copy of a folder that runs beside its original, on the same archive."""

import asyncio
import itertools

import pytest

from stator_core.evidence import NoEvidence
from stator_core.features.backups.archive import objects, retention
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint
from stator_node.features.backups.archive.management.record import (
    ArchiveRecord,
    Home,
    TimelineRecord,
)
from stator_node.features.backups.archive.management.removal import (
    CLAIM_SECONDS,
    CLAIMS_PER_LOOK,
    WARY_SECONDS,
    ArchiveShared,
    Claims,
    remove_objects,
    remove_timeline,
    remove_unneeded,
)
from stator_node.memory import MemoryItemStore
from support.backups.archived_node import copy_of, hours_pass, music, restart
from support.backups.memory_store import MemoryBucket, requests_to
from support.backups.scripted_archive import (
    LINE,
    ScriptedArchive,
    cover,
    keeping,
    store_base,
    store_segment,
)
from support.engine.scripted_links import LoopClock
from support.engine.scripted_links import music as table_music
from support.monitoring.sdk_page import page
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
def test_one_that_needs_nothing_removes_nothing_until_a_person_takes_over(order):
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
        both = it.archive_manager.retained_points["both"]
        assert await it.restored(both.moment) == dict.fromkeys("abc", "first")

        await it.backup("last")
        await it.process.crash()
        for _ in range(3):
            await hours_pass(13)
        assert await other.restored(both.moment) == dict.fromkeys("abc", "first")
        await other.process.call("StatorTakeOverArchive")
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
        await copy.archive_manager.take_over()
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


def claiming():
    it = ScriptedArchive()
    it.record.save_timeline(TimelineRecord(LINE, it.table))
    return it, it.shared.claims


@pytest.mark.parametrize("has_claimed", [True, False])
@in_virtual_time
async def test_removal_waits_for_a_take_over_and_an_hour_without_a_foreign_claim(has_claimed):
    it, claims = claiming()
    if has_claimed:
        await claims.keep_up()
    for count in (1, 2):
        await asyncio.sleep(CLAIM_SECONDS)
        await it.archive.put(objects.claim_name("owner", 7, count), b"")
        assert not await claims.is_alone()
        await claims.keep_up()
        await asyncio.sleep(2 * WARY_SECONDS)
        await claims.keep_up()
        assert not await claims.is_alone()
        with pytest.raises(ArchiveShared):
            claims.check_unshared()
        await claims.take_over()
        await claims.keep_up()
        assert it.record.wary_seconds == pytest.approx(WARY_SECONDS)

    for seconds, is_alone in ((WARY_SECONDS - 1, False), (2, True)):
        await asyncio.sleep(seconds)
        await claims.keep_up()
        assert await claims.is_alone() is is_alone
    claims.check_unshared()


@pytest.mark.parametrize(
    "home, is_alone",
    [(Home("here", "s3"), True), (Home("copy", "s3"), False), (Home("copy", "other"), True)],
)
@in_virtual_time
async def test_a_copy_knows_itself_though_its_original_has_not_run_since(home, is_alone):
    it, claims = claiming()
    claims.home = Home("here", "s3")
    assert await claims.is_alone()

    for _ in range(2):
        it.load()
        it.shared.claims.home = home
        assert (await it.shared.claims.is_alone(), it.record.is_shared) == (is_alone, not is_alone)


@in_virtual_time
async def test_claims_stay_few_outlast_a_restart_and_go_with_the_last_timeline():
    it, claims = claiming()
    counts = []
    for _ in range(CLAIMS_PER_LOOK + 2):
        await claims.keep_up()
        counts.append(len(it.archive.objects))
    assert counts == [*range(1, CLAIMS_PER_LOOK + 1), 1, 2]

    it.load()
    assert await it.shared.claims.is_alone() and len(it.record.claims) == 2
    it.record.remove_timeline(LINE)
    await it.shared.claims.keep_up()
    assert await it.shared.claims.is_alone() and (it.archive.objects, it.record.claims) == ({}, [])
    it.record.save_timeline(TimelineRecord(LINE, it.table))
    assert await it.shared.claims.is_alone() and it.archive.objects


@pytest.mark.parametrize("page_names", [1, 2, 3, 50])
@in_virtual_time
async def test_exactly_what_no_kept_moment_needs_is_removed_and_bases_before_slices(page_names):
    archive, needed = MemoryBucket(), set()
    archive.page_names = page_names
    for began in range(0, 60, 10):
        slices = [objects.slices_of(LINE, began) + each for each in "ab"]
        archive.objects |= dict.fromkeys(slices, b"")
        base = [store_base(archive, began, began + 1)] if began < 50 else []
        needed.update([*base, *slices] if began in (10, 40, 50) else [])
    for partition, after in itertools.product((1, 2), range(3, 50, 5)):
        name = store_segment(archive, cover(after, after + 5), partition=partition)
        needed.update([name] if after in (8, 13, 38, 43, 48) else [])
    requests = requests_to(archive)

    await remove_unneeded(archive, keeping(LINE, (12, 15), (45, retention.FOREVER)), taken_from=50)
    assert set(archive.objects) == needed
    assert "/bases/" in next(name for verb, name in requests if verb == "delete")
    await remove_timeline(archive, keeping(LINE))
    assert (archive.objects, requests[-1]) == ({}, ("delete", objects.TIMELINES + LINE))


@in_virtual_time
async def test_the_slices_of_a_base_that_stays_are_not_listed_to_their_end():
    archive = MemoryBucket()
    archive.objects = {f"{objects.slices_of(LINE, 10)}{number}": b"" for number in range(50)}
    store_base(archive, 10, 11)
    requests = requests_to(archive)
    await remove_unneeded(archive, keeping(LINE, (12, retention.FOREVER)), taken_from=50)
    assert requests.count(("list", objects.all_slices_of(LINE))) == 2


@pytest.mark.parametrize("days, hours", [(1, 1), (7, 4)])
@pytest.mark.parametrize("is_busy", [False, True], ids=["quiet", "busy"])
@in_virtual_time
async def test_a_deleted_item_leaves_the_store_within_twice_the_window(days, hours, is_busy):
    it = await music(days=0)
    await it.put("x", "to be forgotten")
    await it.put("y", "so large that no changes outweigh it" * 5_000)
    await it.archive_manager.set_recovery(it.table, days)
    await asyncio.sleep(3)
    await it.process.call("DeleteItem", TableName="Music", Key={"pk": {"S": "x"}, "sk": {"S": "1"}})

    passed = 0
    while any(b"to be forgotten" in each for each in it.archive.objects.values()):
        passed += hours
        assert passed <= 2 * 24 * days
        await it.put("a" * is_busy, str(passed))
        await hours_pass(hours)
    assert passed > 24 * days


@in_virtual_time
async def test_a_take_over_at_a_copys_first_start_holds():
    it, claims = claiming()
    it.record.save_sharing(0, Home("here", "s3"), is_shared=False)
    claims.home = Home("copy", "s3")
    await claims.take_over()
    claims.check_unshared()
    assert it.record.wary_seconds == WARY_SECONDS


@in_virtual_time
async def test_the_backups_of_each_other_manager_are_adopted_before_removal_goes_on():
    it, claims = claiming()
    for run_id in (7, 8):
        assert await it.shared.retained_points.sweep(0)
        point = RetainedPoint(f"of {run_id}", Moment(LINE, 5), 5, it.table)
        await it.archive.put(
            objects.retained_point_name(point), objects.encode_retained_point(point)
        )
        await it.archive.put(objects.claim_name("owner", run_id, 1), b"")
        await claims.take_over()
        await claims.keep_up()
        await asyncio.sleep(WARY_SECONDS + 1)
        await claims.keep_up()
        assert await it.shared.retained_points.sweep(0) and point.name in it.record.retained_points


@in_virtual_time
async def test_the_segments_of_a_window_are_not_listed_to_their_end():
    archive = MemoryBucket()
    store_base(archive, 1, 2)
    for after in range(50):
        store_segment(archive, cover(after, after + 1))
    requests = requests_to(archive)
    await remove_unneeded(archive, keeping(LINE, (2, retention.FOREVER)), taken_from=1)
    assert requests.count(("list", objects.segments_of(LINE))) == 2


@in_virtual_time
async def test_nothing_is_removed_that_the_evidence_does_not_cover():
    archive = MemoryBucket()
    names = [store_base(archive, 1, 2, timeline=each) for each in (LINE, "owner/other")]
    with pytest.raises(NoEvidence):
        await remove_objects(archive, names, keeping(LINE))
    with pytest.raises(NoEvidence):
        await remove_timeline(archive, keeping(LINE, (5, 6)))
    assert list(archive.objects) == names


@pytest.mark.parametrize("former_owners, is_shared", [([], False), (["former"], True)])
@in_virtual_time
async def test_only_a_lost_record_and_no_heir_takes_unknown_claims_for_its_own(
    former_owners, is_shared
):
    it, _ = claiming()
    await it.archive.put(objects.claim_name("owner", 7, 1), b"")
    it.record.save_owner("owner", is_lost=True)
    it.record.save_former_owners(former_owners, spares=True)
    await it.start()
    assert (it.record.is_shared, it.record.wary_seconds) == (is_shared, WARY_SECONDS)


@in_virtual_time
async def test_a_directory_that_has_archived_nothing_is_no_copy_and_asks_nothing_to_take_over():
    it = ScriptedArchive(owner="")
    requests, claims = requests_to(it.archive), it.shared.claims
    for claims.home in (Home("here", "s3"), Home("copy", "s3")):
        claims.check_unshared()
    await claims.take_over()
    assert (requests, it.record.home, it.record.wary_seconds) == ([], None, 0)
