"""Timelines, windows, retained points, bases and removal, in one process."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.clock import stamp_at
from stator_core.features.backups.archive.timelines import Moment
from stator_core.model.formats.object_format import NotRestorable
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.management.timeline_maintenance import DAY
from support.archived_node import copy_of, hours_pass, music, restart
from support.memory_store import at_once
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


def test_large_feeds_and_tables_are_cut_into_several_objects_though_answers_get_lost():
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
        await it.put("f", "anew")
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
        assert it.table.archive_line is None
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


def test_a_table_is_deleted_only_after_its_backup_is_whole():
    async def story():
        it = await music(days=0)
        await it.archive_manager.retain_now("last", it.table, {})

        await it.archive_manager.before_deletion(it.table)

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
