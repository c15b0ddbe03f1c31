"""Timelines, windows, retained points, bases and removal, in one process."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.clock import stamp_at
from stator_core.errors import DynamoDBError, ServiceUnavailable
from stator_core.features.backups.archive.timelines import Moment, Window
from stator_core.model.formats.object_format import NotRestorable
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.management.archive_manager import (
    ANSWER_SECONDS,
    BEING_FOUND,
    HURRIED_SECONDS,
    IDLE_SECONDS,
    NO_ANSWER,
    ROUND_SECONDS,
)
from stator_node.features.backups.archive.management.record import TimelineRecord
from stator_node.features.backups.archive.management.timeline_maintenance import DAY
from stator_node.features.backups.archive.partitions import Checkpoint, Progress
from stator_node.features.backups.archive.writing import archiver
from stator_node.memory import MemoryItemStore
from support.backups.archived_node import copy_of, hours_pass, music, restart
from support.backups.archived_table import away
from support.backups.memory_store import at_once, requests_to
from support.backups.scripted_archive import LINE, ScriptedArchive, cover, store_base, store_segment
from support.deleted_tables.kept_tables import deleting
from support.virtual_hosts import in_virtual_time
from support.virtual_time import run


def unclaimed(it):
    return {name: each for name, each in it.archive.objects.items() if "claims/" not in name}


def feed(it):
    it.process.streams.keep()
    return list(it.process.store.cursor("changes", b"", b"\xff"))


def test_every_moment_comes_back_over_a_restart():
    async def story():
        it = await music()
        earliest = it.window.earliest
        await it.put("ad", "second")
        await it.check_history()
        await it.put("be", "third")
        await restart(it)
        await it.put("a", "fourth")
        await it.check_history()
        await hours_pass(0.25)
        assert (it.window.earliest, feed(it)) == (earliest, [])

    run(story())


def test_an_idle_table_writes_only_its_claim_and_its_window_follows_the_clock():
    async def story():
        it = await music()
        await asyncio.sleep(5)
        before = unclaimed(it)
        await asyncio.sleep(120)
        assert unclaimed(it) == before
        assert it.now() - it.window.latest <= stamp_at(1000)
        it.archive_manager.retain("p", it.table, Moment(it.window.timeline, it.window.latest), {})
        assert await it.restored((await it.archive_manager.until_whole("p")).moment) == it.items

    run(story())


def test_a_backup_without_recovery_ends_its_timeline_and_leaves_nothing_when_it_goes():
    async def story():
        it = await music(days=0)
        foreign = it.archive.objects["pins/other/b"] = b"theirs"
        it.store_is_away()
        point = await it.archive_manager.retain_now("b", it.table, {"n": 1})
        await it.put("az", "later")
        await restart(it)
        it.store_is_away(False)
        assert (await it.backup("b")).note == {"n": 1}
        await asyncio.sleep(2)
        assert await it.restored(point.moment) == dict.fromkeys("abc", "first")
        assert (it.table.is_plain, it.window, feed(it)) == (True, None, [])
        it.archive_manager.release("b")
        await restart(it)
        await asyncio.sleep(1)
        assert unclaimed(it) == {"pins/other/b": foreign}
        await hours_pass(1)
        assert not list(it.process.store.cursor("meta", b"archive/l", b"archive/m"))

    run(story())


def test_large_feeds_and_tables_are_cut_into_several_objects_though_answers_get_lost(monkeypatch):
    monkeypatch.setattr(archiver, "SEGMENT_BYTES", 4 << 20)
    monkeypatch.setattr(archiver, "PART_BYTES", 1 << 20)

    async def story():
        it, seen = await music(days=0), set()

        async def lose_the_first(verb, name):
            if verb == "create" and name not in seen:
                seen.add(name)
                raise StoreFailed("timed out")

        await it.put("abcdefghijkl", "x" * 390_000)
        it.archive.after = lose_the_first
        await it.archive_manager.set_recovery(it.table, 1)
        await it.put("abcdefgh", "y" * 390_000)
        await it.put("a", "small")
        await asyncio.sleep(4)
        await it.put("b", "small")
        await asyncio.sleep(10)
        it.archive.after = at_once
        await it.check_history()
        assert len(it.names("/slices/")) == 2
        assert max(map(len, it.archive.objects.values())) < 5 << 20

    run(story())


def test_a_store_that_is_away_for_longer_than_a_stream_lasts_leaves_no_gap():
    async def story():
        it = await music(StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        await asyncio.sleep(3)
        it.store_is_away()
        await it.put("ad", "second")
        await hours_pass(25)
        status = it.archive_manager.status()
        assert status["trouble"] == {"reason": "StoreAway", "message": "the store does not answer"}
        assert status["tables"]["Music"]["lag_seconds"] > 25 * 3600
        assert it.window.latest < it.history[0][0].stamp
        assert len(feed(it)) == 2
        it.store_is_away(False)
        await it.check_history()
        await hours_pass(0.25)
        assert feed(it) == []

    run(story())


@pytest.mark.parametrize("hours, free_bytes", [(73, 1 << 30), (0.01, 100)])
def test_a_feed_past_its_bound_is_given_up_and_the_window_says_so(hours, free_bytes):
    async def story():
        it = await music()
        await it.put("d", "stored")
        await it.check_history()
        it.store_is_away()
        it.process.free_bytes = free_bytes
        await it.put("ae", "not stored")
        lost, _ = it.history.pop()
        await it.archive_manager.retain_now("b", it.table, {})
        await hours_pass(hours)
        with pytest.raises(NotRestorable, match="could not be kept"):
            await it.archive_manager.until_whole("b")
        assert it.window.earliest > lost.stamp
        assert feed(it) == []
        it.store_is_away(False)
        await it.put("f", "begins again")
        await it.check_history()
        it.archive_manager.release("b")
        await hours_pass(36 * 24)
        assert it.names(lost.timeline) == []

    run(story())


def test_what_has_left_the_window_goes_unless_a_retained_point_needs_it():
    async def story():
        it = await music(days=1)
        point = await it.backup("b")
        for step in range(8):
            await it.put("ab", str(step))
            await hours_pass(13)
        gone = it.history[1][0]
        it.history = [each for each in it.history if each[0].stamp >= it.now() - DAY]
        await it.check_history()
        assert (await it.restored(Moment(gone.timeline, it.window.earliest)))["a"] == "6"
        assert await it.restored(point.moment) == dict.fromkeys("abc", "first")
        with pytest.raises(NotRestorable):
            await it.restored(gone)
        first = it.names("/bases/")[0]
        it.archive_manager.release("b")
        await asyncio.sleep(1)
        assert first not in it.archive.objects
        assert len(it.names("/slices/")) == len(it.names("/bases/")) == 2

    run(story())


def test_a_clock_that_jumps_a_year_and_back_wipes_nothing():
    async def story():
        it = await music(days=1)
        earliest = it.window.earliest
        await it.put("a", "second")
        for _ in range(4):
            it.process.clock.ahead += 100 * 86_400
            await it.put("b", str(it.now()))
            await hours_pass(1)
        it.process.clock.ahead = 0
        await it.put("c", "back")
        it.history.pop()  # Stamps do not go back.
        await it.check_history()
        assert it.window.earliest == earliest
        assert await it.restored((await it.backup("b")).moment) == it.items

    run(story())


def test_a_damaged_segment_fails_the_backup_by_name_and_the_next_has_a_new_base():
    async def story():
        it = await music()
        await it.put("a", "second")
        await hours_pass(0.25)
        name = it.names("/changes/")[-1]
        it.archive.objects[name] += b"!"
        with pytest.raises(NotRestorable, match=name):
            await it.backup("b")
        await asyncio.sleep(3)
        assert await it.restored((await it.backup("c")).moment) == it.items

    run(story())


def test_switching_off_and_on_begins_a_new_window():
    async def story():
        it = await music()
        await it.put("a", "second")
        await it.archive_manager.set_recovery(it.table, 0)
        assert it.window is None
        await it.archive_manager.set_recovery(it.table, 7)
        assert it.window.earliest > it.history[0][0].stamp
        await asyncio.sleep(3)
        await it.archive_manager.set_recovery(it.table, 0)
        await asyncio.sleep(8)
        assert unclaimed(it) == {}

    run(story())


@pytest.mark.parametrize("hours", [0, 30])
def test_a_folder_put_back_from_a_copy_keeps_later_backups_and_mixes_no_histories(hours):
    async def story():
        it = await music(days=1)
        await asyncio.sleep(5)
        start_copy, items = copy_of(it), dict(it.items)
        for step in range(4):
            await it.put("az", str(step))
            await hours_pass(hours)
        point, retained = await it.backup("b"), it.items
        await it.process.crash()
        it = start_copy()
        await asyncio.sleep(8)
        assert it.window.earliest > point.moment.stamp
        assert await it.restored((await it.backup("c")).moment) == items
        await hours_pass(50)
        assert await it.restored(it.archive_manager.retained_points["b"].moment) == retained

    run(story())


def test_an_archive_that_is_empty_at_the_start_gets_a_new_timeline():
    async def story():
        it = await music()
        await asyncio.sleep(3)
        it.archive.objects.clear()
        await restart(it)
        await it.put("a", "second")
        await it.check_history()

    run(story())


@pytest.mark.parametrize(
    "view, images", [("KEYS_ONLY", []), ("NEW_IMAGE", ["NewImage"]), ("OLD_IMAGE", ["OldImage"])]
)
def test_a_stream_shows_only_its_view_though_the_feed_has_both_images(view, images):
    async def story():
        it = await music(StreamSpecification={"StreamEnabled": True, "StreamViewType": view})
        await it.put("a", "FIRST")
        await it.check_history()
        await it.archive_manager.set_recovery(it.table, 0)
        await asyncio.sleep(3)
        assert it.table.archive_timeline is None
        await it.put("a", "first")
        call = it.process.call
        arn = (await call("DescribeTable", TableName="Music"))["Table"]["LatestStreamArn"]
        (shard,) = (await call("DescribeStream", StreamArn=arn))["StreamDescription"]["Shards"]
        start = {"ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        page = await call("GetRecords", **await call("GetShardIterator", StreamArn=arn, **start))
        with_timeline, without = (each["dynamodb"] for each in page["Records"][3:])
        assert [name for name in with_timeline if name.endswith("Image")] == images
        assert (with_timeline["Keys"], with_timeline["SizeBytes"]) == (
            without["Keys"],
            without["SizeBytes"],
        )

    run(story())


def test_a_table_is_collected_only_after_its_backup_is_whole():
    async def story():
        it = await music(days=0)
        await it.archive_manager.retain_now("last", it.table, {})

        await it.process.call("DeleteTable", TableName="Music")
        while it.process.catalog.tables or it.process.catalog.kept():  # noqa: ASYNC110
            await asyncio.sleep(0.01)

        assert it.archive_manager.retained_points["last"].whole_at

    run(story())


def test_idle_partitions_follow_by_segments_only_while_a_copy_is_suspected():
    async def story():
        it = await music()
        await it.put("a", "second")
        await asyncio.sleep(5)
        shared, asked = it.archive_manager.shared, []
        progress = shared.partitions.progress
        shared.partitions.progress = lambda *given: (
            asked.extend(given[1].values()) or progress(*given)
        )

        for wary_seconds in (0, 3_600):
            shared.record.save_claims(shared.record.claims, wary_seconds)
            await asyncio.sleep(3)
            assert bool(asked[-1].soon) is bool(wary_seconds)

    run(story())


@in_virtual_time
async def test_a_backups_moment_waits_for_open_locks_and_is_then_told_to_every_partition():
    it, asked = await ScriptedArchive().start(days=1), []
    answers = iter([(100, 40), (110, 99), (120, 100), (130, 130)])

    async def checkpoint(_table, above):
        asked.append(above)
        return Checkpoint(*next(answers))

    it.checkpoint, began = checkpoint, it.clock.monotonic()
    point = await it.manager.retain_now("b", it.table, {})

    assert (point.moment.stamp, point.since, asked) == (120, 120, [0, 100, 100, 120])
    assert it.clock.monotonic() - began == pytest.approx(HURRIED_SECONDS, abs=0.01)
    assert await it.manager.retain_now("b", it.table, {}) is point
    assert it.manager.retain("b", it.table, Moment(LINE, 7), {}) is point
    assert it.manager.retain("c", it.table, point.moment, {}, since=90).since == 90


@in_virtual_time
async def test_a_window_is_as_long_as_its_days_and_keeps_its_beginning_when_they_change():
    it = await ScriptedArchive().start(days=5)
    line, earliest = it.manager.window(it.table)[:2]
    it.checkpoint = None
    await it.manager.set_recovery(it.table, 2)
    await asyncio.sleep(0.01)
    assert (it.manager.window(it.table).earliest, it.record.timelines[line].days) == (earliest, 2)

    it.clock.ahead = 3 * 86_400
    stale = it.manager.window(it.table)
    assert stale.earliest == stale.latest < earliest + DAY
    await asyncio.sleep(1)
    window = it.manager.window(it.table)
    whole_second = stamp_at(int(it.clock.now()) * 1000)
    assert (window.earliest, *window[3:]) == (whole_second - 2 * DAY, 2, (), 0)


@in_virtual_time
async def test_after_the_clock_is_set_back_a_window_ends_at_the_newest_stamp_and_is_unsure():
    it = await ScriptedArchive().start(days=1)
    now = it.shared.now()
    it.reported = {"latest": now, "moved": now + 9}
    await asyncio.sleep(1)
    assert it.manager.window(it.table).latest == now

    it.clock.ahead = -60
    window = it.manager.window(it.table)
    assert (window.latest, window.present, len(window.unsure)) == (now + 9, it.shared.now(), 1)


@in_virtual_time
async def test_a_window_is_one_moment_until_partitions_have_reported():
    it = ScriptedArchive()
    now = it.shared.now()
    it.save(it.table.changed(archive_timeline=LINE, recovery_days=1))
    assert it.manager.window(it.table) == Window(LINE, now, now, 1)
    it.record.save_timeline(TimelineRecord(LINE, it.table))
    assert it.manager.window(it.table) == Window(LINE, now, now, 1)
    it.record.change_timeline(LINE, began=now, earliest=now)
    assert it.manager.window(it.table) == Window(LINE, now, now, 1)


@in_virtual_time
async def test_a_deleted_table_is_not_taken_for_a_new_one_of_its_name():
    it = await ScriptedArchive().start(days=1)
    for gone in (it.table.changed(identifier=9), it.table.changed(name="Gone")):
        with pytest.raises(DynamoDBError, match="not found"):
            await it.manager.set_recovery(gone, 0)
        assert it.manager.window(gone) is None and it.manager.window(it.table)


@in_virtual_time
async def test_a_last_backup_keeps_the_timeline_until_it_is_whole():
    it = await ScriptedArchive().start(days=1)
    line, checkpoint = it.table.archive_timeline, it.checkpoint

    async def slowly(*given):
        await asyncio.sleep(0.5)
        return await checkpoint(*given)

    it.checkpoint, it.reported = slowly, {"gives_up": True}
    it.save(deleting(it.table))
    await asyncio.sleep(1)
    await it.manager.retain_now("b", it.table, {})
    assert not it.manager.end_feed(it.table)

    assert (await it.manager.until_whole("b")).moment.timeline == line
    assert it.manager.end_feed(it.table) and it.table.archive_timeline is None


@in_virtual_time
async def test_a_new_timeline_lasts_while_its_request_waits_and_ends_when_that_times_out():
    it = await ScriptedArchive().start()
    it.checkpoint = lambda *_: asyncio.sleep(60)
    asking = asyncio.create_task(it.manager.retain_now("b", it.table, {}))
    it.shared.news.set()
    await asyncio.sleep(ANSWER_SECONDS - 0.1)
    assert it.table.archive_timeline

    with pytest.raises(ServiceUnavailable, match=NO_ANSWER):
        await asking
    await asyncio.sleep(0.01)
    assert it.table.archive_timeline is None


@pytest.mark.parametrize("witness", ["the table", "the nodes"])
@in_virtual_time
async def test_a_lost_record_is_read_from_the_store_before_anything_is_retained(witness):
    it = await ScriptedArchive().start(days=1)
    await it.manager.retain_now("b", it.table, {})
    point = await asyncio.wait_for(it.manager.until_whole("b"), 0.2)
    await it.halt()
    assert it.is_stopped and len(asyncio.all_tasks()) == 1
    it.disk = MemoryItemStore()
    it.load()
    if witness == "the nodes":
        it.nodes_owner, it.tables["Music"] = "owner", it.table.unarchived()

    for refused in (it.manager.owner, lambda: it.manager.retain("c", it.table, point.moment, {})):
        with pytest.raises(ServiceUnavailable, match=BEING_FOUND):
            refused()
    with pytest.raises(ServiceUnavailable, match=BEING_FOUND):
        await it.manager.retain_now("c", it.table, {})
    assert it.shared.news.is_set() and not it.record.timelines

    await it.start()
    assert (it.manager.owner(), it.manager.retained_points) == ("owner", {"b": point})
    assert bool(it.record.timelines[point.moment.timeline].ended) is (witness == "the nodes")


@in_virtual_time
async def test_no_owner_is_picked_and_no_timeline_opened_while_a_node_is_silent():
    new, known = await ScriptedArchive(owner="").start(), ScriptedArchive()
    new.is_unable = known.is_unable = True
    with pytest.raises(ServiceUnavailable):
        new.manager.owner()
    with pytest.raises(ServiceUnavailable):
        await known.manager.set_recovery(known.table, 1)
    assert (new.asked, new.manager.status()["awaited"]) == ([], "a node is silent")

    new.is_unable = False
    assert new.manager.owner() == new.manager.owner() != ""
    await asyncio.sleep(IDLE_SECONDS - 1)
    assert new.asked == [{}]


@pytest.mark.parametrize("by_request", [True, False])
@in_virtual_time
async def test_a_table_whose_timeline_is_not_on_record_gets_a_new_one(by_request):
    it = ScriptedArchive()
    it.save(it.table.changed(archive_timeline=LINE, recovery_days=1))
    await (it.manager.retain_now("b", it.table, {}) if by_request else it.start())
    assert list(it.record.timelines) == [it.table.archive_timeline] != [LINE]


@in_virtual_time
async def test_another_owners_point_is_checked_in_the_store_also_after_a_restart():
    it, line = await ScriptedArchive().start(), "other/line"
    store_base(it.archive, 1, 2, timeline=line)
    store_segment(it.archive, cover(0, 9), timeline=line)
    it.archive.before = away
    for name, stamp in (("covered", 9), ("beyond", 10), ("failed", 9)):
        point = it.manager.retain(name, it.table, Moment(line, stamp), {})
    await it.halt()
    it.load()
    await it.start()
    it.manager.fail(it.manager.retained_points[point.name], "why")
    await asyncio.sleep(1)
    it.archive.before = at_once
    await asyncio.sleep(5)

    assert it.manager.retained_points["covered"].whole_at == 9 and not it.names("pins/")
    assert "lacks the segment" in it.manager.failure_of("beyond")
    assert (it.manager.failure_of("failed"), it.manager.status()["trouble"]) == ("why", None)
    assert it.shared.retained_points.are_found


@pytest.mark.parametrize("trouble, rounds", [(None, 20), ({"reason": "StoreAway"}, 1)])
@in_virtual_time
async def test_rounds_hurry_for_a_retained_point_unless_a_partition_has_trouble(trouble, rounds):
    it = await ScriptedArchive().start(days=1)
    it.reported, it.asked = {"watermark": 0, "trouble": trouble}, []
    it.manager.retain("b", it.table, Moment(it.table.archive_timeline, it.shared.now()), {})
    await asyncio.sleep(ROUND_SECONDS - 0.01)
    assert (len(it.asked), it.manager.status()["trouble"]) == (rounds, trouble)


@pytest.mark.parametrize("partitions, rounds", [(1, 1), (2, 2)])
@in_virtual_time
async def test_beside_a_copy_one_extra_round_tells_partitions_of_a_siblings_change(
    partitions, rounds
):
    it = await ScriptedArchive().start(days=1)
    progress, it.asked, it.manager.compaction.has_changes = it.progress, [], False

    async def ever_moving(*given):
        it.reported = {"moved": it.shared.now()}
        return await progress(*given) * partitions

    it.progress = ever_moving
    it.record.save_claims(it.record.claims, 3_600)
    it.shared.news.set()
    await asyncio.sleep(ROUND_SECONDS - 0.01)
    assert len(it.asked) == rounds and it.manager.compaction.has_changes


@pytest.mark.parametrize("cause", ["a partition gives up", "the store has lost it"])
@in_virtual_time
async def test_a_timeline_that_cannot_go_on_is_replaced(cause):
    it = await ScriptedArchive().start(days=1)
    line = it.table.archive_timeline
    await it.halt()
    if cause == "a partition gives up":
        it.progress = lambda *_: asyncio.sleep(0, [Progress.of_lost(line)])
    else:
        it.archive.objects.clear()
    it.load()
    await it.start()
    await asyncio.sleep(ROUND_SECONDS)
    assert it.table.archive_timeline != line and it.record.timelines[line].ended


@in_virtual_time
async def test_a_released_points_copy_is_removed_at_once_and_its_timeline_with_it():
    it = await ScriptedArchive().start()
    await it.manager.retain_now("b", it.table, {})
    await asyncio.sleep(0.3)
    assert it.names("pins/") and it.table.archive_timeline is None
    it.manager.release("b")
    await asyncio.sleep(0.01)
    assert it.names("pins/") == it.names("data/") == []
    for _ in range(2):
        await hours_pass(1)
    assert (it.archive.objects, it.manager.status()["trouble"]) == ({}, None)


@in_virtual_time
async def test_idle_covers_are_asked_for_after_a_change_and_nothing_at_rest():
    it, asked = await ScriptedArchive().start(days=1), []
    it.store_idle_covers = lambda _, above: asked.append(above) or asyncio.sleep(0, [])
    requests, it.reported = requests_to(it.archive), {"moved": 7}
    await asyncio.sleep(10)
    assert (asked, requests) == ([7, 7], [])
    assert it.asked[-1][it.table.archive_timeline].soon == 0
