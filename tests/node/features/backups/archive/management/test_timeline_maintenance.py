"""A window reaches only as far as all partitions do, and nothing that it needs is removed."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.objects import Slice
from stator_core.features.backups.archive.retention import FOREVER
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint
from stator_core.features.backups.archive.unsure_times import Unsure
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.features.backups.archive.management import removal, timeline_maintenance
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
from stator_node.features.backups.archive.management.timeline_maintenance import (
    AGING_RATE_MAX,
    DAY,
    TimelineContext,
    TimelineMaintenance,
)
from stator_node.features.backups.archive.partitions import Progress
from stator_node.memory import MemoryItemStore
from support.archived_table import away
from support.memory_store import MemoryBucket
from support.scripted_links import music
from support.virtual_hosts import in_virtual_time

LINE, HALF = "owner/line", HASH_SPACE // 2
TABLE = music().changed(archive_line=LINE)
BEGAN = 1_000 * DAY


class Timeline:
    """A window of one day, with a base. It plays the clock, the partitions and the other parts."""

    def __init__(self, monkeypatch):
        self.days = self.jump = 0.0
        self.tables, self.alone, self.waiting, self.whole = {"Music": TABLE}, True, [], []
        self.record, self.archive, self.needed = (
            ArchiveRecord(MemoryItemStore()),
            MemoryBucket(),
            [],
        )
        stamps = dict.fromkeys(("began", "earliest", "aged", "whole_from", "based"), BEGAN)
        self.record.save_timeline(TimelineRecord(LINE, TABLE, days=1, **stamps))
        shared = TimelineContext(self.record, self, self, self.archive, self, self, self)
        self.work = TimelineMaintenance(LINE, shared)
        for name in ("compare_timeline", "write_missing_segments"):
            monkeypatch.setattr(timeline_maintenance, name, lambda *_: asyncio.sleep(0))
        monkeypatch.setattr(removal, "remove_unneeded", self._remove_unneeded)

    def monotonic(self):
        return self.days * 86_400

    def now(self):
        return (1_000 + self.days + self.jump) * 86_400

    async def is_alone(self):
        return self.alone

    async def sweep(self, _now):
        return self.alone

    def waiting_on(self, _line):
        return self.waiting

    async def make_whole(self, point):
        self.whole.append(point.name)
        return True

    async def checkpoint(self, _table, above):
        return above + 1, above + 1

    async def write_slice(self, table, began, start):
        return Slice("slice", start, place_key(table.identifier, HASH_SPACE), 0, 0), began + 1

    async def _remove_unneeded(self, _archive, _line, needed, _taken_from):
        self.needed.append(needed)

    def report(self, *watermarks):
        """Those of the lower half of the hashes, and of the upper."""
        halves = zip((0, HALF), watermarks, strict=False)
        rest = 0, 0, 0, 0.0, False, None
        self.work.receive([Progress(LINE, at, at + HALF - 1, it, it, *rest) for at, it in halves])

    async def step(self, days, watermark):
        self.days = days
        self.report(watermark, watermark)
        await self.work._step()


@pytest.fixture
def it(monkeypatch):
    return Timeline(monkeypatch)


def test_a_timeline_is_as_far_as_its_slowest_partition_and_no_further_while_one_is_silent(it):
    it.report(BEGAN + 9, BEGAN + 5)
    it.report(BEGAN + 20)

    assert (it.work.watermark, it.work.latest) == (BEGAN + 5, BEGAN + 5)


@in_virtual_time
async def test_a_retained_point_is_checked_only_when_the_segments_have_reached_it(it):
    it.waiting = [RetainedPoint("backup", Moment(LINE, BEGAN + 9), BEGAN + 9, TABLE)]

    await it.step(0, BEGAN + 8)
    assert it.whole == [] and it.work.checkpoint().at_once == BEGAN + 9
    await it.step(0, BEGAN + 9)
    assert it.whole == ["backup"]


@in_virtual_time
async def test_a_window_never_begins_after_its_segments_end(it):
    await it.step(3, BEGAN + DAY)
    assert it.work.kept.earliest == BEGAN + DAY

    await it.step(4, BEGAN + 4 * DAY)
    assert it.work.kept.earliest == BEGAN + 3 * DAY


@in_virtual_time
async def test_a_window_follows_a_clock_that_has_jumped_only_slowly(it):
    it.jump = 300

    await it.step(2, BEGAN + 302 * DAY)

    assert (it.work.kept.earliest - BEGAN) / DAY == pytest.approx(2 * AGING_RATE_MAX - 1)


@in_virtual_time
async def test_nothing_ages_or_is_removed_while_there_are_signs_of_another_manager(it):
    it.alone = False
    it.record.save_claims([], 3_600)

    await it.step(3, BEGAN + 3 * DAY)

    assert (it.work.kept.earliest, it.needed) == (BEGAN, [])


@in_virtual_time
async def test_objects_are_removed_only_after_the_store_shows_the_shorter_window(it):
    points = {"whole": BEGAN + 7, "waiting": 0}
    for name, whole_at in points.items():
        point = RetainedPoint(name, Moment(LINE, BEGAN + 5), BEGAN + 1, TABLE, {}, whole_at)
        it.record.save_retained_point(point)
    before, it.archive.before = it.archive.before, away
    await asyncio.gather(it.step(3, BEGAN + 3 * DAY), return_exceptions=True)
    assert it.needed == []

    it.archive.before = before
    await it.step(3, BEGAN + 3 * DAY)

    assert objects.read_timeline(*it.archive.objects.popitem()).earliest == BEGAN + 2 * DAY
    assert it.needed == [[(BEGAN + 1, BEGAN + 7), (BEGAN + 1, FOREVER), (BEGAN + 2 * DAY, FOREVER)]]


@in_virtual_time
async def test_a_base_of_a_table_that_was_deleted_meanwhile_is_not_stored(it):
    it.tables.clear()

    await it.work._take_base(TABLE)

    assert (it.archive.objects, it.work.kept.based) == ({}, BEGAN)


@in_virtual_time
async def test_beside_another_manager_a_base_is_stored_only_once_its_own_segments_reach_it(it):
    it.alone = False
    taking = asyncio.create_task(it.work._take_base(TABLE))
    await asyncio.sleep(5)
    assert it.archive.objects == {}

    it.report(*[it.work.checkpoint().at_once] * 2)
    await asyncio.wait_for(taking, 5)

    assert list(it.archive.objects) == [objects.base_name(LINE, BEGAN + 1, BEGAN + 2)]


@in_virtual_time
async def test_a_silent_tables_window_and_unsure_times_are_read_from_its_segments(it, monkeypatch):
    def reader(_archive, *, by_watermarks=True):
        window = SimpleNamespace(latest=BEGAN + (99 if by_watermarks else 7))
        return SimpleNamespace(
            window=lambda _: asyncio.sleep(0, window),
            with_beginnings=lambda _, spans: asyncio.sleep(0, [spans[0]._replace(since=BEGAN + 1)]),
        )

    monkeypatch.setattr(timeline_maintenance, "Reader", reader)
    it.record.save_unsure(LINE, (Unsure(0, BEGAN + 5, BEGAN + 3),))
    it.days = 0.001

    await it.work._step()

    assert (it.work.watermark, it.work.unsure[0].since) == (BEGAN + 7, BEGAN + 1)
