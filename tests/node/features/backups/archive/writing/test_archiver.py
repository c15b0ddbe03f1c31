"""An archiver claims no more than the store has, and moves its cursor only past segments."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.archive_spans import Span
from stator_core.features.backups.archive import objects
from stator_core.model.formats.change_format import PARTITION_BYTES, stamp_of
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.partitions import Checkpoint, CheckpointRequest
from stator_node.features.backups.archive.problems import Problems
from stator_node.features.backups.archive.writing import archiver
from stator_node.features.backups.archive.writing.archiver import Archiver
from support.archived_table import away
from support.memory_store import MemoryBucket
from support.scripted_links import LoopClock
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
            note_bundled=lambda _: None,
        )
        self.archive = archive or MemoryBucket()
        parts = LoopClock(), Problems(), asyncio.Semaphore(), lambda: None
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
