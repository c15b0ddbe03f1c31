"""An archiver claims no more than the store has, and moves its cursor only past segments."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.clock import stamp_at
from stator_core.engine.partitions.archive_spans import Span
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.schedule import (
    SEGMENT_BYTES,
    ArchivedLoad,
    requests_per_day,
)
from stator_core.model.formats.change_format import PARTITION_BYTES, stamp_of
from stator_node.engine.feeds.sources import LAST_STAMP
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.partitions import Checkpoint, CheckpointRequest, Progress
from stator_node.features.backups.archive.problems import Problems
from stator_node.features.backups.archive.writing import archiver
from stator_node.features.backups.archive.writing.archiver import (
    LATE_SECONDS,
    WAITING_SECONDS_MAX,
    Archiver,
)
from stator_node.features.backups.archive.writing.segment_memory import SegmentMemory
from stator_node.interfaces import StorageDamaged
from support.backups.archived_table import away
from support.backups.memory_store import MemoryBucket, at_once
from support.engine.scripted_links import LoopClock
from support.virtual_hosts import in_virtual_time

LINE = "owner/line"


class Feed:
    """A `TimelineFeed` of the hashes [0, 10), with its reader and archiver, at the stamp `time`."""

    def __init__(self, *stamps, archive=None, value=b"change"):
        self.timeline, self.partition_id, self.reader = LINE, 1, self
        self.stamps, self.value, self.time = list(stamps), value, 100
        self.delivered, self.epoch, self.parts, self.locks = 0, 1, [], {}
        self.source = SimpleNamespace(
            commit=SimpleNamespace(open=self),
            owed_spans=lambda: (Span(0, 10),),
        )
        self.archive = archive or MemoryBucket()
        parts = LoopClock(), Problems(), SegmentMemory(), lambda: None
        self.archiver = Archiver(self, self.archive, *parts)
        self.held, self.cursor = lambda: (0, 10, self.epoch), lambda: self.delivered
        self.now = lambda: self.time

    async def checkpoint(self, _above):
        return Checkpoint(self.time, self.time)

    async def advance(self, cursor):
        self.delivered = cursor

    def first_stamp(self, after):
        return min((each for each in self.stamps if each > after), default=0)

    def last_stamp(self, after, until):
        return max([after, *(each for each in self.stamps if each <= until)])

    async def changes(self, after, limit, until):
        found = [each for each in self.stamps if after < each <= until]
        taken = found[: int(min(len(found), limit.entries, limit.size / len(self.value)))]
        records = [(bytes(PARTITION_BYTES) + each.to_bytes(8), self.value) for each in taken]
        take_all = lambda _: asyncio.sleep(0, (records, len(records) * len(self.value)))
        return SimpleNamespace(take_all=take_all, is_all=taken == found)

    async def turn(self, *stamps, time=None):
        async def join(part, _has_changes):
            await self.archive.before("create", "bundle")
            self.parts += filter(None, [part])

        self.stamps += stamps
        self.time = time or self.time
        await self.archiver.take_turn(join)
        return self.progress()

    def progress(self, at_once=0):
        return self.archiver.progress(CheckpointRequest(0, at_once), is_too_large=False)

    def segments(self):
        """Of each: after, until, its watermark, and its changes' stamps."""
        found = (objects.read_segment(*each) for each in sorted(self.archive.objects.items()))
        return [(*cover[2:], [stamp_of(key) for key, _ in records]) for (cover,), records in found]


@in_virtual_time
async def test_changes_that_only_a_bundle_has_stay_in_the_feed_until_a_segment_has_them():
    feed = Feed(10)
    await feed.turn()

    told = await feed.turn(110, time=200)
    assert [each.cover[2:] for each in feed.parts] == [(100, 200, 200)]
    assert (feed.delivered, told.watermark, told.latest) == (100, 100, 200)

    feed.progress(at_once=200)
    assert (await feed.turn()).watermark == 200
    assert feed.segments() == [(0, 100, 100, [10]), (100, 200, 200, [110])]


@in_virtual_time
async def test_the_oldest_waiting_change_is_looked_up_once_for_each_turn():
    feed, looks = Feed(), []
    await feed.turn()
    feed.first_stamp = lambda after: looks.append(after) or Feed.first_stamp(feed, after)
    feed.stamps.append(110)
    for _ in range(5):
        assert feed.archiver.has_work() and feed.archiver.awaits_bundle() and feed.progress()
    await feed.turn(time=200)
    assert looks == [100, 110] and not feed.archiver.has_work()


@in_virtual_time
async def test_a_segment_that_stops_short_of_its_checkpoint_has_no_watermark(monkeypatch):
    monkeypatch.setattr(archiver, "SEGMENT_BYTES", 3 * len(b"change"))
    feed = Feed(5, 10, 20, 30)
    create = feed.archive.create

    async def create_one(name, content):
        if feed.archive.objects:
            raise StoreFailed("the store does not answer")
        return await create(name, content)

    feed.archive.create = create_one

    assert (await feed.turn()).watermark == 0
    assert (feed.segments(), feed.delivered) == ([(0, 20, 0, [5, 10, 20])], 20)


@pytest.mark.parametrize("trouble", ["a change waits", "a lock is open", "the store is away"])
@in_virtual_time
async def test_the_archive_is_as_new_as_the_present_only_with_nothing_left_to_store(trouble):
    feed = Feed()
    await feed.turn()
    feed.time = 200
    assert feed.progress().latest == 200

    feed.progress(at_once=150)
    feed.time = 300
    if trouble == "a change waits":
        feed.stamps.append(250)
    elif trouble == "a lock is open":
        feed.locks[b"item"] = False
    else:
        feed.archive.before = away
        await feed.turn()

    assert feed.progress().latest == 200


@in_virtual_time
async def test_a_watermark_and_idle_covers_end_with_the_range_that_they_were_for():
    feed = Feed(10)
    assert await feed.archiver.idle_cover(0) is None
    await feed.turn()
    feed.time = 200
    assert await feed.archiver.idle_cover(0) == (0, 10, 100, 200, 200)

    feed.epoch += 1

    assert feed.progress().watermark == 0 and await feed.archiver.idle_cover(0) is None


@in_virtual_time
async def test_a_cover_is_settled_only_when_segments_have_every_change_before_it():
    feed = Feed()
    await feed.turn()
    await feed.turn(110, time=200)

    settling = asyncio.create_task(feed.archiver.settled_cover())
    await asyncio.sleep(0.2)
    assert not settling.done()
    await feed.turn()

    assert (await settling).after == 110 and feed.segments()[-1][-1] == [110]


@pytest.mark.parametrize("value, gives_up", [(b"change", False), (b"a copy's", True)])
@in_virtual_time
async def test_an_existing_segment_is_continued_only_if_it_has_this_feeds_changes(value, gives_up):
    earlier = Feed(10, value=value)
    await earlier.turn(time=50)
    feed = Feed(10, 60, archive=earlier.archive)

    told = await feed.turn()

    assert (told.gives_up, feed.delivered) == (gives_up, 0 if gives_up else 100)
    assert feed.segments()[1:] == ([] if gives_up else [(50, 100, 100, [60])])


@in_virtual_time
async def test_a_frozen_partition_does_not_take_a_segment_that_differs_for_a_copys():
    """It passes no checkpoint through its log, so it may be deposed, and its feed behind."""
    earlier = Feed(10, 20)
    await earlier.turn()
    feed = Feed(10, archive=earlier.archive)
    feed.checkpoint = lambda _: asyncio.sleep(0, Checkpoint(10, 0))

    assert not (await feed.turn()).gives_up and feed.delivered == 0


@in_virtual_time
async def test_a_report_tells_what_was_written_since_the_last_and_how_late_the_archive_is():
    feed = Feed(10, 20)
    assert feed.progress() == Progress(LINE, 0, 9, 0, 0, 100, 0, 0, 0, False, None)
    assert await feed.turn(time=150) == Progress(LINE, 0, 9, 150, 150, 150, 1, 12, 0, False, None)
    assert await feed.turn(time=200) == Progress(LINE, 0, 9, 150, 200, 150, 0, 0, 0, False, None)
    assert (await feed.turn(250, time=300)).moved == 300
    feed.epoch += 1
    assert (await feed.turn(time=400)).moved == 400

    feed.archive.before = away
    told = await feed.turn(stamp_at(1_000), time=stamp_at(3_500))
    assert (told.moved, told.lag_seconds, feed.archiver.lag_seconds()) == (400, 2.5, 2.5)
    feed.archive.before = at_once
    assert (await feed.turn()).lag_seconds == 0


@in_virtual_time
async def test_while_a_lock_is_open_the_archive_is_as_new_as_its_last_watermark():
    feed = Feed(10, 60)
    feed.locks[b"item"], feed.delivered = False, 50
    feed.checkpoint = lambda _: asyncio.sleep(0, Checkpoint(feed.time, feed.time - 7))
    assert feed.progress().latest == 50
    assert (await feed.turn()).latest == 93
    assert (await feed.turn(110, time=200)).latest == 193


@in_virtual_time
async def test_an_archiver_has_work_and_hurries_only_for_what_segments_lack():
    feed, hurried = Feed(), []
    feed.archiver._hurry = lambda: hurried.append(True)
    assert feed.archiver.has_work()
    await feed.turn()
    feed.progress(at_once=100)
    feed.archiver.write_until(LAST_STAMP)
    await feed.turn(110, time=200)
    assert not feed.archiver.has_work() and not hurried

    feed.archiver.write_until(LAST_STAMP)
    assert feed.archiver.has_work() and len(hurried) == 1
    await feed.turn()
    for feed.archiver.is_busy in (False, True):
        feed.progress(at_once=201)
        assert feed.archiver.has_work() and len(hurried) == 2
    feed.archive.before, feed.archiver.is_busy = away, False
    await feed.turn(time=300)
    feed.progress(at_once=201)
    assert len(hurried) == 2


@in_virtual_time
async def test_changes_go_into_a_segment_if_they_are_many_or_would_fill_one(monkeypatch):
    monkeypatch.setattr(archiver, "PART_BYTES", 1_000)
    monkeypatch.setattr(archiver, "SEGMENT_BYTES", 3_500)
    feed = Feed(value=bytes(1_000))
    await feed.turn()
    for stamps in ([101, 102], [103], [104], [105], [106]):
        await feed.turn(*stamps, time=stamps[-1])
    assert [each[-1] for each in feed.segments()] == [[], [101, 102], [103], [104, 105]]
    assert [each.cover.until for each in feed.parts] == [104, 105, 106]


@pytest.mark.parametrize("changes", [2, 3, 6, 20, 40, 44, 100, 140])
@in_virtual_time
async def test_segments_grow_in_number_with_the_bytes_as_the_formula_says(changes, monkeypatch):
    """Each turn has so many changes of 128 KB. Only their sizes matter, so none is encoded."""
    monkeypatch.setattr(archiver, "packed_in_steps", lambda _: asyncio.sleep(0, []))
    feed, turns = Feed(value=bytes(128_000)), 40
    await feed.turn()
    for _ in range(turns):
        await feed.turn(*range(feed.time + 1, feed.time + changes + 1), time=feed.time + changes)

    segments, full = len(feed.archive.objects) - 1, turns * changes * 128_000 / SEGMENT_BYTES
    assert full - 1 <= segments <= 3 * full
    daily = requests_per_day([ArchivedLoad(1, changes / 5, 128_000)], 1, 5)
    daily -= 17_280 / 4  # No idle partition makes a bundle early here.
    assert abs(turns + segments - (daily - 2_914) / 17_280 * turns) <= 1


@in_virtual_time
async def test_a_frozen_partition_writes_segments_but_vouches_for_no_later_time():
    feed = Feed()
    await feed.turn()
    feed.checkpoint = lambda _: asyncio.sleep(0, Checkpoint(110, 0))
    assert (await feed.turn(110)).watermark == 100
    assert (feed.parts, feed.segments()[-1]) == ([], (100, 110, 0, [110]))
    assert await feed.archiver.idle_cover(0) is None


@pytest.mark.parametrize("stamps", [(), (10,)])
@in_virtual_time
async def test_a_bundle_goes_before_segments_and_says_whether_they_have_changes(stamps):
    feed, joined = Feed(*stamps), []

    async def join(*given):
        joined.append((*given, len(feed.segments())))

    await feed.archiver.take_turn(join)
    feed.stamps, feed.time = [110], 200
    await feed.archiver.take_turn(join)
    assert joined[0] == (None, bool(stamps), 0) and joined[1][1:] == (True, 1)


@in_virtual_time
async def test_waiting_changes_are_counted_once_and_given_up_after_three_days(monkeypatch):
    monkeypatch.setattr(archiver, "SEGMENT_BYTES", 3 * len(b"change"))
    feed = Feed()
    await asyncio.sleep(WAITING_SECONDS_MAX + 1)
    assert feed.archiver.has_work()
    feed.archive.before, feed.stamps = away, [1, 2, 3, 4]
    for seconds, waiting, gives_up in (
        (1, 0, False),
        (LATE_SECONDS, 24, False),
        (WAITING_SECONDS_MAX, 24, True),
    ):
        await asyncio.sleep(seconds)
        assert ((await feed.turn()).gives_up, feed.archiver.waiting_bytes) == (gives_up, waiting)

    left = []
    feed.archive.before = lambda *_: asyncio.sleep(0, left.append(feed.archiver.waiting_bytes))
    told = await feed.turn()
    assert (left, feed.archiver.waiting_bytes, told.segments, told.size) == ([24, 24, 6], 0, 2, 24)
    feed.archive.before = away
    assert not (await feed.turn(110, time=200)).gives_up


@pytest.mark.parametrize("is_repaired", [True, False])
@in_virtual_time
async def test_a_damaged_feed_ends_the_timeline_unless_a_peer_repairs_it(is_repaired):
    def damaged(*_):
        raise StorageDamaged("a block")

    feed = Feed()
    await feed.turn()
    feed.changes, feed.source.repair = damaged, lambda _: is_repaired
    assert (await feed.turn(110, time=200)).gives_up is not is_repaired
    assert bool(await feed.archiver.idle_cover(0)) is is_repaired
    feed.first_stamp = damaged
    assert feed.archiver.has_work()


@in_virtual_time
async def test_nothing_is_stored_from_a_read_during_which_the_feed_was_trimmed():
    feed = Feed(10, 60)
    changes = feed.changes

    def trimmed(*given):
        feed.stamps, feed.delivered = [60], 50
        return changes(*given)

    feed.changes = trimmed
    await feed.turn()
    assert feed.segments() == []


@pytest.mark.parametrize("stamps, gives_up", [((10,), False), ((10, 20), True)])
@in_virtual_time
async def test_an_existing_segment_must_lack_no_change_and_lends_no_watermark(stamps, gives_up):
    earlier = Feed(10)
    earlier.checkpoint = lambda _: asyncio.sleep(0, Checkpoint(100, 5))
    await earlier.turn()
    told = await Feed(*stamps, archive=earlier.archive).turn()
    assert (told.watermark, told.gives_up) == (0, gives_up)


@in_virtual_time
async def test_only_changes_that_cannot_be_stored_or_that_fill_the_disk_end_a_timeline():
    idle, unasked = Feed(), Feed(10)
    idle.archive.before = away
    await asyncio.sleep(WAITING_SECONDS_MAX + 1)
    assert not (await idle.turn()).gives_up and not unasked.progress().gives_up
    assert unasked.archiver.progress(CheckpointRequest(), is_too_large=True).gives_up


@in_virtual_time
async def test_a_cover_is_settled_at_once_without_changes_and_not_at_all_while_the_store_fails():
    feed = Feed()
    await feed.turn()
    assert await asyncio.wait_for(feed.archiver.settled_cover(), 1)
    feed.archive.before = away
    await feed.turn(110, time=200)
    assert await asyncio.wait_for(feed.archiver.settled_cover(), 1) is None


@in_virtual_time
async def test_no_empty_segment_is_written_while_a_lock_holds_the_watermark_back():
    feed = Feed()
    feed.checkpoint = lambda _: asyncio.sleep(0, Checkpoint(feed.time, 50))
    feed.progress(at_once=90)
    for time in (100, 200):
        await feed.turn(time=time)
    assert feed.segments() == [(0, 100, 50, [])]


@in_virtual_time
async def test_a_read_that_stopped_short_is_not_bundled_as_if_it_were_whole(monkeypatch):
    monkeypatch.setattr(archiver, "PART_BYTES", 150)
    feed = Feed(value=bytes(100))
    await feed.turn()
    await feed.turn(110, 120, time=200)
    assert (feed.parts, feed.segments()[-1][-1]) == ([], [110, 120])


@in_virtual_time
async def test_a_turn_that_leaves_an_owed_change_asks_for_the_next_at_once():
    feed, hurried = Feed(2**63), []
    feed.archiver.write_until(LAST_STAMP)
    feed.archiver._hurry = lambda: hurried.append(True)
    await feed.turn()
    assert hurried


@in_virtual_time
async def test_an_archiver_that_is_not_late_counts_no_waiting_bytes(monkeypatch):
    monkeypatch.setattr(archiver, "SEGMENT_BYTES", len(b"change"))
    feed, counted = Feed(10, 20), set()
    feed.archive.before = lambda *_: asyncio.sleep(0, counted.add(feed.archiver.waiting_bytes))
    await feed.turn()
    assert counted == {0}


@pytest.mark.parametrize("size, reads, parts", [(1_000, 4, 1), (1 << 20, 1, 0)])
@in_virtual_time
async def test_an_outage_has_only_a_small_backlog_read_at_every_try(size, reads, parts):
    feed, asked = Feed(value=bytes(size)), []
    await feed.turn()
    feed.changes = lambda *given: asked.append(given) or Feed.changes(feed, *given)
    feed.archive.before, feed.stamps = away, [110]
    for _ in range(4):
        await feed.turn(time=200)
    assert len(asked) == reads

    feed.archive.before = at_once
    await feed.turn()
    assert (len(feed.parts), feed.archiver.has_work()) == (parts, False)


@in_virtual_time
async def test_a_large_segment_is_whole_and_takes_many_iterations_of_the_loop():
    feed, iterations = Feed(*range(1, 30_000)), 0
    turn = asyncio.create_task(feed.turn(time=30_000))
    while not turn.done():
        iterations += await asyncio.sleep(0, 1)
    assert iterations > 30 and feed.segments()[0][-1] == feed.stamps


@in_virtual_time
async def test_changes_await_a_bundle_only_while_no_turn_runs_or_has_failed():
    feed = Feed(10)
    for feed.archiver.is_busy in (True, False):
        assert feed.archiver.awaits_bundle() is not feed.archiver.is_busy
    feed.archive.before = away
    await feed.turn()
    assert not feed.archiver.awaits_bundle()


@pytest.mark.parametrize("turn", ["stores", "has nothing to store", "meets damage"])
@in_virtual_time
async def test_the_log_says_that_archiving_goes_on_only_once_something_is_stored(turn, caplog):
    def damaged(*_):
        raise StorageDamaged("a block")

    caplog.set_level("INFO")
    feed = Feed()
    await feed.turn()
    feed.archive.before = away
    await feed.turn(110, time=200)
    feed.archive.before = at_once
    if turn == "has nothing to store":
        feed.stamps.clear()
    elif turn == "meets damage":
        feed.changes, feed.source.repair = damaged, lambda _: True
    await feed.turn()
    assert ("goes on" in caplog.text) is (turn == "stores")


@in_virtual_time
async def test_a_segment_that_differs_is_no_copys_if_another_leader_has_moved_the_cursor():
    earlier = Feed(10, 20)
    await earlier.turn()
    feed = Feed(10, 20, archive=earlier.archive)

    async def trim(verb, _name):
        if verb == "get":
            feed.stamps, feed.delivered = [20], 10

    feed.archive.before = trim
    assert not (await feed.turn()).gives_up


@in_virtual_time
async def test_a_wait_for_the_store_ends_with_the_bundle_or_with_a_failure():
    feed = Feed()
    await feed.turn()
    for feed.archive.before, stamp, is_stored in ((at_once, 110, True), (away, 210, False)):
        waiting = asyncio.create_task(feed.archiver.until_stored(stamp))
        await asyncio.sleep(1)
        assert not waiting.done()
        await feed.turn(stamp, time=stamp + 90)
        assert await asyncio.wait_for(waiting, 0.1) is is_stored


@in_virtual_time
async def test_a_slow_partition_goes_on_with_bundles_after_a_segment(monkeypatch):
    monkeypatch.setattr(archiver, "PART_BYTES", 1_500)
    feed = Feed(value=bytes(1_000))
    await feed.turn()
    for stamp in (101, 102):
        await feed.turn(stamp, time=stamp)
    feed.progress(at_once=103)
    for stamp in (103, 104):
        await feed.turn(stamp, time=stamp)
    assert [each.cover.until for each in feed.parts] == [101, 102, 104]
