"""A window reaches only as far as all partitions do, and nothing that it needs is removed."""

import asyncio
import contextlib
import itertools
from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.objects import Slice
from stator_core.features.backups.archive.retention import FOREVER
from stator_core.features.backups.archive.schedule import BASE_WEIGHT_MIN
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint
from stator_core.features.backups.archive.unsure_times import Unsure
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.management import removal, timeline_maintenance
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
from stator_node.features.backups.archive.management.timeline_maintenance import (
    AGING_RATE_MAX,
    DAY,
    RETRY_SECONDS,
    TIDY_SECONDS,
    TimelineContext,
    TimelineMaintenance,
)
from stator_node.features.backups.archive.partitions import Progress
from stator_node.memory import MemoryItemStore
from support.backups.archived_table import away
from support.backups.memory_store import MemoryBucket, requests_to
from support.deleted_tables.kept_tables import kept
from support.engine.scripted_links import music
from support.virtual_hosts import in_virtual_time

LINE, HALF = "owner/line", HASH_SPACE // 2
TABLE = music().changed(archive_timeline=LINE)
BEGAN = 1_000 * DAY


class Timeline:
    """A window of one day, with a base. It plays the clock, the partitions and the other parts."""

    def __init__(self, monkeypatch):
        self.days = self.jump = 0.0
        self.deleted = {}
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

    async def verify(self, point, cause):
        self.cause = cause
        self.whole.append(point.name)
        return True

    async def checkpoint(self, _table, above):
        return above + 1, above + 1

    async def write_slice(self, table, began, start):
        return Slice("slice", start, place_key(table.identifier, HASH_SPACE), 0, 0), began + 1

    async def _remove_unneeded(self, _archive, evidence, _taken_from):
        needed = list(evidence.kept)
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
async def test_a_window_keeps_all_of_its_first_second(it):
    await it.step(2 + 0.5 / 86_400, BEGAN + 2 * DAY)

    assert it.work.kept.earliest == BEGAN + DAY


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
    it.record.change_timeline(LINE, unsure=(Unsure(0, BEGAN + 5, BEGAN + 3),))
    it.days = 0.001

    await it.work._step()

    assert (it.work.watermark, it.work.unsure[0].since) == (BEGAN + 7, BEGAN + 1)


def report_of_all(**fields):
    return Progress(LINE, 0, HASH_SPACE - 1, BEGAN, BEGAN, 0, 0, 0, 0.0, False, None)._replace(
        **fields
    )


@pytest.mark.parametrize(
    "days, base_bytes, size, age, is_due",
    [
        (5, 100, 0, 9 * DAY, False),
        (5, 100, 1_000, 2 * DAY, False),
        (5, 100, 1_000, 3 * DAY, True),
        (5, 100, 4, 4 * DAY, False),
        (5, 100, 4, 4 * DAY + 1, True),
        (5, 100, BASE_WEIGHT_MIN, 0, False),
        (5, 100, BASE_WEIGHT_MIN + 100, 0, True),
        (5, 2 * BASE_WEIGHT_MIN, 2 * BASE_WEIGHT_MIN, 0, False),
        (0, 100, 2 * BASE_WEIGHT_MIN, 9 * DAY, False),
    ],
)
@in_virtual_time
async def test_a_new_base_is_taken_once_the_changes_are_heavy_or_old(
    it, days, base_bytes, size, age, is_due
):
    """The size is reported twice."""
    it.record.change_timeline(LINE, days=days, base_bytes=base_bytes)
    it.jump, keeping = age / DAY, asyncio.create_task(it.work.keep())
    for _ in range(2):
        it.work.receive([report_of_all(size=size, latest=BEGAN + age)])
    await asyncio.sleep(5)
    it.work.receive([report_of_all()])
    await asyncio.sleep(5)
    keeping.cancel()
    assert (it.work.kept.whole_from, it.work.kept.based) == (BEGAN, BEGAN + 2 * is_due)


@pytest.mark.parametrize("moved, has_changed", [(BEGAN + 1, False), (BEGAN + 2, True)])
@in_virtual_time
async def test_a_base_resumes_after_its_last_slice_and_ends_at_their_greatest_stamp(
    it, moved, has_changed
):
    keys = [place_key(TABLE.identifier, each) for each in (0, 1, 2, HASH_SPACE)]
    stamps = iter([BEGAN + 9, None, BEGAN + 5, BEGAN + 6])

    async def write_slice(_table, _began, start):
        if (stamp := next(stamps)) is None:
            raise StoreFailed("the store does not answer")
        return Slice("slice", start, keys[keys.index(start) + 1], 1, 10), stamp

    it.write_slice = write_slice
    it.work.receive([report_of_all(moved=moved)])
    with pytest.raises(StoreFailed):
        await it.work._take_base(TABLE)
    await it.work._take_base(TABLE)

    record = it.work.kept
    assert [each.start for each in objects.read_base(*it.archive.objects.popitem())] == keys[:3]
    assert (record.based, record.base_bytes, record.weight) == (BEGAN + 9, 30, 0)
    assert record.has_changed is has_changed


@pytest.mark.parametrize("based, failures", [(0, ["damaged"]), (BEGAN, [])])
@in_virtual_time
async def test_a_damaged_item_fails_waiting_points_only_if_there_is_no_base(it, based, failures):
    async def write_slice(*_):
        raise NotRestorable("damaged")

    failed, it.write_slice = [], write_slice
    it.fail = lambda _point, why: failed.append(why)
    it.waiting = [RetainedPoint("backup", Moment(LINE, BEGAN), BEGAN, TABLE)]
    it.record.change_timeline(LINE, based=based, whole_from=based)
    it.work.receive([report_of_all(size=3 * BASE_WEIGHT_MIN)])
    keeping = asyncio.create_task(it.work.keep())
    await asyncio.sleep(1)
    assert (failed, it.work.latest, bool(it.whole)) == (failures, based, bool(based))
    assert it.work._shared.problems.present

    it.tables.clear()
    it.work.news.set()
    await asyncio.sleep(0.1)
    assert not it.work._shared.problems.present
    keeping.cancel()


def test_the_lag_is_the_worst_reported_or_the_time_since_all_partitions_reported(it):
    assert (it.work.watermark, it.work.lag_seconds, it.work.is_awaited()) == (0, 0, True)
    it.days = 1
    for lag, is_awaited in ((3.9, True), (4.0, False)):
        it.work.receive([report_of_all(watermark=1, lag_seconds=lag, moved=7)])
        assert (it.work.lag_seconds, it.work.is_awaited()) == (lag, is_awaited)
    it.days = 2
    it.work.receive([report_of_all(last=HASH_SPACE - 2, moved=7)])
    assert (it.work.lag_seconds, it.work.partitions, it.work.watermark) == (86_400, 1, 1)
    assert (it.work.moved, it.work.moved_at) == (7, 86_400)


@in_virtual_time
async def test_where_unsure_times_begin_is_read_only_once_the_store_has_had_time_for_them(it):
    steps = [(10, None, 0), (14, {"reason": "StoreAway"}, 0), (18, None, 0), (20, None, 1)]
    for seconds, trouble, since in steps:
        it.days = seconds / 86_400
        it.work.receive([report_of_all(moved=BEGAN + DAY, trouble=trouble)])
        await it.work._step()
        assert [each.since for each in it.work.unsure] == [since]


@in_virtual_time
async def test_a_broken_timeline_is_left_as_it_is_until_its_table_has_another(it):
    it.record.change_timeline(LINE, is_broken=True)
    await it.step(0, BEGAN)
    assert (it.archive.objects, it.needed) == ({}, [])
    it.tables["Music"] = TABLE.changed(archive_timeline="owner/next")
    await it.step(0, BEGAN)
    assert it.archive.objects and it.needed == [[(BEGAN, FOREVER)]]


@pytest.mark.parametrize("is_fed, alone", list(itertools.product([True, False], repeat=2)))
@in_virtual_time
async def test_an_ended_timelines_object_is_not_overwritten_beside_another_manager(
    it, is_fed, alone
):
    it.alone, it.tables, name = alone, it.tables if is_fed else {}, objects.TIMELINES + LINE
    for days in (1, 2):
        it.record.change_timeline(LINE, days=days)
        await it.step(0, BEGAN)
    assert objects.read_timeline(name, it.archive.objects[name]).days == (
        2 if is_fed or alone else 1
    )


@pytest.mark.parametrize("is_fed, days, repairs", [(True, 1, 0), (False, 1, 1), (False, 0, 0)])
@in_virtual_time
async def test_a_point_in_an_ended_window_gets_its_segments_from_bundles(
    it, monkeypatch, is_fed, days, repairs
):
    written = []
    monkeypatch.setattr(
        timeline_maintenance,
        "write_missing_segments",
        lambda *given: asyncio.sleep(0, written.append(given)),
    )
    it.tables = it.tables if is_fed else {}
    it.record.change_timeline(LINE, days=days)
    it.waiting = [RetainedPoint("backup", Moment(LINE, BEGAN + 9), BEGAN + 9, TABLE)]
    await it.step(0, BEGAN + 9 * is_fed)
    assert (it.whole, len(written)) == (["backup"], repairs)
    assert it.cause == ("" if is_fed else timeline_maintenance.CUT_OFF)


@pytest.mark.parametrize("is_fed, days, spared", [(True, 0, BEGAN), (False, 1, FOREVER - 1)])
@in_virtual_time
async def test_a_removal_spares_a_growing_base_and_is_repeated_until_it_is_done(
    it, monkeypatch, is_fed, days, spared
):
    tries = []

    async def fail_once(_archive, evidence, taken_from):
        tries.append((list(evidence.kept), taken_from))
        if len(tries) == 1:
            raise StoreFailed("the store does not answer")

    monkeypatch.setattr(removal, "remove_unneeded", fail_once)
    it.tables = it.tables if is_fed else {}
    it.record.change_timeline(LINE, days=days)
    for it.alone in (False, True, True, True):
        with contextlib.suppress(StoreFailed):
            await it.step(0, BEGAN)
    assert tries == [([(BEGAN, FOREVER)], spared)] * 2


@in_virtual_time
async def test_an_ended_timeline_stays_for_its_days_and_is_then_removed_twice(it):
    it.tables.clear()
    it.record.change_timeline(LINE, ended=BEGAN + DAY)
    await it.step(2, BEGAN)
    assert it.archive.objects
    await asyncio.sleep(TIDY_SECONDS)
    for seconds, is_recorded in ((0, True), (TIDY_SECONDS / 2 - 1, True), (2, False)):
        await asyncio.sleep(seconds)
        await it.archive.put(objects.segment_name(LINE, 1, 1), b"of a partition that is late")
        await it.step(3, BEGAN)
        assert (it.archive.objects, LINE in it.record.timelines) == ({}, is_recorded)


@in_virtual_time
async def test_each_silence_of_the_partitions_cuts_the_window_back_to_the_store_once(it):
    requests = requests_to(it.archive)
    for day in (1, 2):
        it.work.receive([report_of_all(latest=BEGAN + 9)])
        await it.work._step()
        assert it.work.latest == BEGAN + 9
        it.days = day
        for _ in range(2):
            await it.work._step()
        assert (it.work.latest, requests.count(("list", objects.bases_of(LINE)))) == (BEGAN, day)


@in_virtual_time
async def test_a_window_ages_once_an_hour_by_the_time_since_it_last_did(it):
    it.jump = 300
    for days in (1, 2, 2.01):
        await it.step(days, BEGAN + 302 * DAY)
    assert (it.work.kept.aged - BEGAN) / DAY == pytest.approx(2 * AGING_RATE_MAX)


@in_virtual_time
async def test_a_first_base_begins_when_all_partitions_feed_it_and_waits_for_no_other_manager(it):
    it.alone = False
    it.record.change_timeline(LINE, began=0, based=0, whole_from=0)
    it.report()
    keeping = asyncio.create_task(it.work.keep())
    await asyncio.sleep(1)
    assert objects.base_name(LINE, 1, 2) in it.archive.objects and it.work._shared.news.is_set()
    keeping.cancel()
    await asyncio.sleep(1)
    assert len(asyncio.all_tasks()) == 1


@in_virtual_time
async def test_a_step_that_failed_is_soon_repeated(it):
    before, it.archive.before = it.archive.before, away
    keeping = asyncio.create_task(it.work.keep())
    await asyncio.sleep(1)
    it.archive.before = before
    await asyncio.sleep(RETRY_SECONDS)
    keeping.cancel()
    assert it.archive.objects


@in_virtual_time
async def test_silent_partitions_get_their_segments_written_and_keep_their_window_if_they_return(
    it, monkeypatch
):
    async def return_meanwhile(*_):
        it.work.receive([report_of_all(latest=BEGAN + 9)])

    monkeypatch.setattr(timeline_maintenance, "write_missing_segments", return_meanwhile)
    it.days = 1
    await it.work._step()
    assert it.work.latest == BEGAN + 9


@in_virtual_time
async def test_a_span_keeps_its_beginning_while_that_of_another_is_found(it):
    it.record.change_timeline(LINE, unsure=(Unsure(0, 5, 3), Unsure(7, 9, 8)))
    it.days = 0.001
    await it.work._step()
    assert [each.since for each in it.work.unsure] == [1, 7]


@in_virtual_time
async def test_a_silent_timeline_that_has_not_begun_asks_nothing_of_the_store(
    it,
):
    it.record.change_timeline(LINE, began=0)
    it.days, requests = 0.001, requests_to(it.archive)
    await it.work._step()
    assert requests == []


@in_virtual_time
async def test_a_segment_that_is_written_during_a_base_calls_for_one_more_base(it):
    """Its changes may all precede the base, but it is kept with it, and so are their old images."""
    write_slice = it.write_slice

    def beside_a_segment(*given):
        it.work.receive([report_of_all(size=10)])
        return write_slice(*given)

    it.write_slice = beside_a_segment
    await it.work._take_base(TABLE)
    assert it.work.kept.has_changed


@pytest.mark.parametrize(
    "table, days, has_recovery, by_name",
    [
        (TABLE.changed(recovery_days=1), 1, True, True),
        (TABLE, 0, False, False),
        (kept(TABLE.changed(recovery_days=1)), 1, True, False),
        (TABLE.changed(recovery_days=1, archive_timeline="owner/next"), 1, False, False),
    ],
)
def test_a_restore_of_the_pool_needs_only_the_windows_that_living_tables_feed(
    it, table, days, has_recovery, by_name
):
    it.tables["Music"] = table
    it.record.change_timeline(LINE, days=days)
    assert (it.work.has_recovery(), it.work.has_recovery_by_name()) == (has_recovery, by_name)


@in_virtual_time
async def test_bases_count_as_finished_once_there_is_one_and_no_other_is_under_way(it):
    write_slice = it.write_slice
    it.record.change_timeline(LINE, based=0)
    for _ in range(2):
        it.write_slice = lambda *_: away("put", "a slice")
        assert it.work.has_finished_bases() is bool(it.work.kept.based)
        with pytest.raises(StoreFailed):
            await it.work._take_base(TABLE)
        assert not it.work.has_finished_bases()
        it.write_slice = write_slice
        await it.work._take_base(TABLE)


@in_virtual_time
async def test_only_changes_since_a_base_began_weigh_towards_the_next(it):
    it.work.receive([report_of_all(size=100)])
    await it.work._take_base(TABLE)
    it.work.receive([report_of_all(size=7)])
    await it.step(0.1, BEGAN)
    assert it.work.kept.weight == 7
    assert objects.read_timeline(*it.archive.objects.popitem()).left == 0


@in_virtual_time
async def test_an_inherited_window_neither_ages_nor_loses_objects_until_it_is_owned(it):
    for spares, earliest in ((True, BEGAN), (False, BEGAN + 3 * DAY)):
        it.record.save_former_owners(["owner"], spares=spares)
        await it.step(3 if spares else 4, BEGAN + 4 * DAY)
        assert it.work.kept.earliest == earliest
        assert it.needed == ([] if spares else [[(earliest, FOREVER)]])


@in_virtual_time
async def test_nothing_is_written_or_removed_while_the_record_is_incomplete(it):
    it.record.save_owner("owner", is_lost=True)
    step = asyncio.create_task(it.step(0, BEGAN))
    await asyncio.sleep(9)
    assert (it.archive.objects, it.needed) == ({}, [])
    it.record.save_owner("owner")
    await asyncio.wait_for(step, RETRY_SECONDS)
    assert it.archive.objects and it.needed


def test_a_timeline_that_a_table_feeds_again_has_no_end(it):
    it.work.follow(table := TABLE.changed(recovery_days=2))
    it.record.change_timeline(LINE, ended=BEGAN, ends_with_table=True)
    it.work.follow(table)
    assert (it.work.kept.days, it.work.kept.ended, it.work.kept.ends_with_table) == (2, 0, False)


@pytest.mark.parametrize(
    "days, earliest, watermark, has_beginning",
    [(1, 0, 0, True), (0, 0, 0, False), (1, 5, 4, False), (1, -5, -1, False)],
)
@in_virtual_time
async def test_a_window_has_its_beginning_once_the_store_lists_it_and_its_segments_reach_it(
    it, days, earliest, watermark, has_beginning
):
    it.record.change_timeline(LINE, days=days, earliest=BEGAN + earliest)
    it.report(*[BEGAN + watermark] * 2)
    assert not it.work.has_beginning()
    await it.work._step()
    assert it.work.has_beginning() is has_beginning
