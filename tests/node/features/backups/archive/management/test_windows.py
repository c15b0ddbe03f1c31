"""What the archive manager shows of a window, and what becomes of it when its table changes."""

import asyncio
from dataclasses import replace

import pytest

from stator_core.errors import ServiceUnavailable
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import Moment
from stator_core.model.formats.object_format import NotRestorable
from stator_node.features.backups.archive.management.archive_manager import (
    NO_ANSWER,
    NO_BASE,
    UNCONFIRMED,
)
from stator_node.features.backups.archive.management.record import TimelineRecord
from stator_node.features.backups.archive.management.timeline_maintenance import (
    CUT_OFF,
)
from stator_node.features.backups.archive.partitions import Progress
from support.backups.archived_table import away
from support.backups.scripted_archive import LINE, ScriptedArchive
from support.deleted_tables.kept_tables import deleting, kept, undeleted
from support.virtual_hosts import in_virtual_time

MOMENT = 0.01  # shorter than any round or retry


async def with_a_window():
    it = await ScriptedArchive().start(days=1)
    return it, it.table.archive_timeline


def delete(it):
    it.save_deleted(table := kept(it.tables.pop("Music")))
    return table


def stored_timeline(it, line):
    name = objects.TIMELINES + line
    return objects.read_timeline(name, it.archive.objects[name])


async def backed_up(it, name):
    await it.manager.retain_now(name, it.table, {"backup": {}})
    return await it.manager.until_whole(name)


@in_virtual_time
async def test_a_kept_tables_window_stays_as_long_as_the_table_and_then_goes_at_once():
    it, line = await with_a_window()
    table = delete(it)
    it.manager.end_windows()
    assert it.shared.is_of_kept(line) and not it.record.timelines[line].ended

    assert it.manager.end_feed(table)
    assert it.record.timelines[line].ended == it.shared.now()
    assert it.shared.fed_tables() == [] and not it.manager.end_feed(*it.kept())
    it.manager.end_windows()
    await asyncio.sleep(MOMENT)
    assert it.shared.is_of_kept(line) and stored_timeline(it, line).days == 1

    it.deleted.clear()
    it.manager.end_windows()
    await asyncio.sleep(MOMENT)
    assert it.names(line) == it.manager.tables_with_windows() == []


@in_virtual_time
async def test_the_window_of_a_table_that_goes_without_a_last_backup_stays_for_its_days():
    it, line = await with_a_window()
    table, ended = it.tables.pop("Music"), it.shared.now()
    for _ in range(2):
        it.manager.end_windows()
        await asyncio.sleep(1)
        assert (it.record.timelines[line].ended, stored_timeline(it, line).days) == (ended, 1)
    assert it.manager.tables_with_windows() == [table.unarchived()]
    assert not it.shared.is_of_kept(line) and not it.shared.is_of_kept("owner/unknown")


@in_virtual_time
async def test_no_window_is_closed_by_a_record_that_is_incomplete():
    it = ScriptedArchive()
    it.record.save_timeline(TimelineRecord("owner/closed", it.table))
    it.record.save_timeline(TimelineRecord(LINE, it.table, 1, ended=5, ends_with_table=True))
    for is_lost, days in ((True, 1), (False, 0)):
        it.record.save_owner("owner", is_lost=is_lost)
        it.manager.end_windows()
        assert it.record.timelines[LINE].days == days
    assert not it.record.timelines["owner/closed"].ended


@in_virtual_time
async def test_a_backup_whose_table_is_purged_too_soon_fails_at_once_and_says_why():
    it, _ = await with_a_window()
    it.is_silent = True
    await it.manager.retain_now("b", it.table, {})
    await asyncio.sleep(1)
    it.tables.clear()
    it.manager.end_windows()
    with pytest.raises(NotRestorable, match=f"^{CUT_OFF}"):
        await asyncio.wait_for(it.manager.until_whole("b"), MOMENT)


@in_virtual_time
async def test_a_kept_table_ends_its_feed_though_the_record_lacks_its_timeline():
    it = ScriptedArchive()
    it.save(it.table.changed(archive_timeline=LINE))
    assert it.manager.end_feed(delete(it))
    assert (it.shared.fed_tables(), it.record.timelines) == ([], {})


@in_virtual_time
async def test_a_table_that_is_undeleted_before_its_last_backup_keeps_its_window():
    it, line = await with_a_window()
    table = it.table
    delete(it)
    await asyncio.sleep(1)
    it.deleted.clear()
    it.tables = {"Other": table.changed(name="Other", identifier=9).unarchived()}
    it.save(undeleted(table))
    await asyncio.sleep(1)
    assert stored_timeline(it, line).table.name == "Back"
    assert it.manager.window(it.tables["Back"]).timeline == line


@in_virtual_time
async def test_only_a_kept_table_has_a_window_after_its_deletion():
    it, line = await with_a_window()
    table = delete(it)
    assert it.manager.window(table).timeline == line
    it.save_deleted(table.changed(deletion=replace(table.deletion, kept_until=None)))
    assert it.manager.window(table) is None


@in_virtual_time
async def test_a_deletion_that_has_begun_remembers_the_last_days_that_recovery_had():
    it, _ = await with_a_window()
    it.save(deleting(it.table))
    for days in (3, 0):
        await it.manager.set_recovery(it.table, days)
        assert (it.table.recovery_days, it.table.deletion.recovery_days) == (days, 3)


@in_virtual_time
async def test_a_tables_last_tags_reach_all_its_windows_and_no_others():
    it, line = await with_a_window()
    other = it.table.changed(table_id="other")
    for name, table, days in (("old", it.table, 1), ("closed", it.table, 0), ("other", other, 1)):
        it.record.save_timeline(TimelineRecord(name, table, days))
    last = it.table.changed(tags=(("team", "red"),), revision=9, deletion_protection=True)

    it.manager.keep_access(last)

    tables = {name: each.table for name, each in it.record.timelines.items()}
    assert {name for name, each in tables.items() if each.tags} == {line, "old"}
    assert (tables[line], tables["old"].revision) == (last.unarchived(), 9)


@in_virtual_time
async def test_a_new_owner_gets_the_windows_and_only_those_backups_that_had_no_owner():
    it, line = await with_a_window()
    point, other = await backed_up(it, "unowned"), it.table.changed(table_id="other")
    for name, table in (("owned", it.table.changed(owner="blue")), ("other", other)):
        it.record.save_retained_point(replace(point, name=name, table=table))
    it.record.save_timeline(TimelineRecord("owner/other", other))
    await asyncio.sleep(MOMENT)
    it.manager.follow_owner(it.table)
    assert it.manager.retained_points["unowned"] is point

    it.save(it.table.changed(owner="red"))
    it.manager.follow_owner(it.table)

    owners = {name: each.table.owner for name, each in it.manager.retained_points.items()}
    assert owners == {"unowned": "red", "owned": "blue", "other": None}
    owners = {name: each.table.owner for name, each in it.record.timelines.items()}
    assert owners == {line: "red", "owner/other": None}
    await asyncio.sleep(MOMENT)
    copy = objects.retained_point_name(point)
    assert objects.read_retained_point(copy, it.archive.objects[copy]).table.owner == "red"


@in_virtual_time
async def test_a_job_releases_its_own_point_but_no_backup():
    it, _ = await with_a_window()
    backup = await backed_up(it, "backup")
    it.manager.retain("job", it.table, backup.moment, {})
    for name in ("backup", "job", "unknown"):
        it.manager.release(name)
    assert it.manager.retained_points == {"backup": backup}


@in_virtual_time
async def test_no_moment_is_retained_on_a_timeline_that_has_not_begun():
    it = ScriptedArchive()
    table = it.manager.with_recovery(it.table, 3)
    assert table.recovery_days == 3 and it.shared.news.is_set()
    with pytest.raises(ServiceUnavailable, match=NO_ANSWER):
        it.manager.retain("b", table, Moment(table.archive_timeline, 5), {})
    assert not it.manager.retained_points and it.manager.newest_stamp() == 0


@in_virtual_time
async def test_the_shown_window_ends_where_the_store_is_known_to_end():
    it, line = await with_a_window()
    await asyncio.sleep(5)
    stored, window = it.manager.stored_window(it.table), it.manager.window(it.table)
    assert stored.earliest == window.earliest <= stored.latest < window.latest
    assert it.manager.newest_stamp() == window.latest

    asked = it.shared.now()
    await it.manager.refresh_windows([it.table, it.table.changed(name="Gone", identifier=9)])
    confirmed = it.manager.stored_window(it.table).latest
    assert it.manager.window(it.table).latest == confirmed >= asked

    it.record.change_timeline(line, is_broken=True)
    assert it.manager.stored_window(it.table) is None
    assert it.manager.stored_window(it.table.changed(identifier=9)) is None


@in_virtual_time
async def test_after_a_start_the_latest_time_is_refused_until_the_partitions_confirm_it():
    it, _ = await with_a_window()
    await it.halt()
    it.load()
    window = it.manager.window(it.table)
    assert it.manager.stored_window(it.table) is None
    assert it.manager.is_latest_forgotten(window) and it.manager.is_latest_expected(window)
    await it.start()
    await asyncio.sleep(1)
    assert it.manager.stored_window(it.table) is None and it.manager.is_latest_expected(window)
    with pytest.raises(ServiceUnavailable, match=rf"{UNCONFIRMED}\. Try again"):
        it.manager.check_latest_known(it.table, window)

    await asyncio.sleep(2)
    it.clock.ahead = 600
    it.manager.check_latest_known(it.table, window)
    assert it.manager.stored_window(it.table) and not it.manager.is_latest_expected(window)


@pytest.mark.parametrize("is_running", [False, True])
@in_virtual_time
async def test_the_latest_time_is_not_expected_soon_while_the_store_is_away(is_running):
    it, _ = await with_a_window()
    await it.halt()
    it.load()
    if is_running:
        await it.start()
    it.shared.problems.outage.set()
    assert not it.manager.is_latest_expected(it.manager.window(it.table))


@in_virtual_time
async def test_a_window_without_a_base_passes_for_the_latest_state_only_for_five_minutes():
    it = await ScriptedArchive().start()
    it.write_slice = lambda *_: away("put", "a slice")
    await it.manager.set_recovery(it.table, 1)
    await asyncio.sleep(1)
    window = it.manager.window(it.table)
    assert window.earliest == window.latest

    it.clock.ahead = 298
    it.manager.check_latest_known(it.table, window)
    it.clock.ahead = 300
    with pytest.raises(ServiceUnavailable, match=rf"{NO_BASE} \(the store does not answer\)"):
        it.manager.check_latest_known(it.table, window)


@pytest.mark.parametrize("is_lost", [True, False])
@in_virtual_time
async def test_a_table_that_is_being_deleted_gives_up_only_a_timeline_that_is_lost(is_lost):
    it, line = await with_a_window()
    it.save(deleting(it.table))
    it.reported = Progress.of_lost(line)._asdict() if is_lost else {"gives_up": True}
    await asyncio.sleep(1)
    assert (it.table.archive_timeline != line) is is_lost


@in_virtual_time
async def test_the_status_awaits_no_report_of_a_deleted_table():
    it, line = await with_a_window()
    await it.halt()
    living = it.table.changed(name="Films", identifier=9, table_id="films")
    delete(it)
    it.record.change_timeline(line, table=it.kept()[0].unarchived())
    it.load()
    it.save(it.manager.with_recovery(living, 1))
    progress = it.progress
    it.progress = lambda owner, asked, interval: progress(
        owner, {name: each for name, each in asked.items() if name != line}, interval
    )
    await it.start()
    assert it.manager.status()["awaited"] is None


@in_virtual_time
async def test_a_copy_is_named_in_the_status_from_the_start_and_until_the_take_over():
    it = ScriptedArchive()
    it.record.save_sharing(3_600, None, is_shared=True)
    await it.start()
    assert it.manager.status()["trouble"]["reason"] == "ArchiveShared"
    await it.manager.take_over()
    assert it.manager.status()["trouble"] is None


@in_virtual_time
async def test_a_failed_point_no_longer_holds_its_timeline():
    it = await ScriptedArchive().start()
    it.is_silent = True
    point = await it.manager.retain_now("b", it.table, {})
    await asyncio.sleep(5.5)
    assert it.manager.is_awaited(point.moment.timeline)
    it.manager.fail(point, "why")
    await asyncio.sleep(MOMENT)
    assert it.table.archive_timeline is None and not it.manager.is_awaited(point.moment.timeline)
