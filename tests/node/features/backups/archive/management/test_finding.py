"""A record that is lost or outdated learns from the store what must be kept."""

import asyncio
from contextlib import nullcontext
from dataclasses import replace

import pytest

from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.bundles import Part
from stator_core.features.backups.archive.objects import Slice
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint, Timeline
from stator_core.features.backups.archive.unsure_times import Unsure
from stator_core.model.formats.object_format import NotRestorable
from stator_node.engine.object_store.bucket import KeyMissing
from stator_node.features.backups.archive.management.finding import (
    compare_timeline,
    find_all,
    find_retained_points,
    stored_end,
)
from stator_node.features.backups.archive.management.record import TimelineRecord
from support.backups.memory_store import requests_to
from support.backups.scripted_archive import (
    LINE,
    ScriptedArchive,
    cover,
    store_base,
    store_bundle,
    store_segment,
)
from support.engine.scripted_links import music
from support.virtual_hosts import in_virtual_time

TABLE, SPANS = music(), (Unsure(1, 2, 3),)


def store_timeline(it, earliest=10, days=7):
    timeline = Timeline(LINE, TABLE, earliest, days, SPANS)
    it.archive.objects[objects.TIMELINES + LINE] = objects.encode_timeline(timeline)


@pytest.mark.parametrize("ends, aged, first, last", [((20, 30), 30, 20, 30), ((), 10, 0, 0)])
@in_virtual_time
async def test_a_timeline_is_found_with_its_window_bases_and_unsure_times(ends, aged, first, last):
    it = ScriptedArchive()
    store_timeline(it)
    for ended in ends:
        store_base(it.archive, ended - 1, ended)
    await find_all(it.record, it.archive, 99)

    expected = TimelineRecord(LINE, TABLE, 7, 10, 10, aged, 99, first, last, has_changed=True)
    assert it.record.timelines == {LINE: replace(expected, unsure=SPANS)}


@in_virtual_time
async def test_a_point_is_found_with_its_timeline_unless_it_was_released_or_has_none():
    it = ScriptedArchive()
    store_timeline(it)
    for name, line in (("kept", LINE), ("late", "owner/removed"), ("released", LINE)):
        point = RetainedPoint(name, Moment(line, 50), 50, TABLE)
        await it.archive.put(
            objects.retained_point_name(point), objects.encode_retained_point(point)
        )
    it.record.save_retained_point(point)
    it.record.remove_retained_point("released")
    await find_retained_points(it.record, it.archive, 99)
    assert (list(it.record.retained_points), list(it.record.timelines)) == (["kept"], [LINE])


@pytest.mark.parametrize(
    "days, stored, is_broken",
    [
        (7, (10, 7), False),
        (7, (9, 0), False),
        (0, (10, 0), False),
        (7, (11, 7), True),
        (7, (10, 0), True),
    ],
)
@in_virtual_time
async def test_a_timeline_is_broken_if_the_store_has_less_of_its_window(days, stored, is_broken):
    it = ScriptedArchive()
    it.record.save_timeline(TimelineRecord(LINE, TABLE, days, earliest=10))
    store_timeline(it, *stored)
    await compare_timeline(it.record, it.archive, LINE)

    kept = it.record.timelines[LINE]
    assert (kept.is_broken, kept.earliest) == (is_broken, max(10, stored[0]))


@in_virtual_time
async def test_a_point_that_a_listing_lacked_does_not_count_as_released():
    it, point = ScriptedArchive(), RetainedPoint("b", Moment(LINE, 50), 50, TABLE, whole_at=50)
    store_timeline(it)
    it.record.save_retained_point(point)
    await find_all(it.record, it.archive, 99)
    assert not it.record.retained_points

    await it.archive.put(objects.retained_point_name(point), objects.encode_retained_point(point))
    await find_retained_points(it.record, it.archive, 99)

    assert list(it.record.retained_points) == ["b"]


@pytest.mark.parametrize(
    "harm, is_whole",
    [("none", True), ("key", True), ("slice", False), ("slice of a failed backup", False)],
)
@in_virtual_time
async def test_a_backup_that_differs_from_its_copy_is_whole_unless_it_lacks_data(harm, is_whole):
    it = await ScriptedArchive().start()
    await it.manager.retain_now("b", it.table, {"backup": {}})
    point = await it.manager.until_whole("b")
    await it.halt()
    line, copy = point.moment.timeline, objects.retained_point_name(point)
    [(began, ended)] = objects.numbers_in(it.names(objects.bases_of(line)))
    first, last = (Slice(objects.slices_of(line, began) + end, b"", b"", 0, 0) for end in "ab")
    base = store_base(it.archive, began, ended, first, last, timeline=line)
    it.archive.objects |= {each.name: b"" for each in (first, last)[: 2 if is_whole else 1]}
    if harm == "slice of a failed backup":
        it.record.save_retained_point(replace(point, whole_at=0))
    else:
        del it.archive.objects[copy]

    async def lack_the_key(_verb, name):
        if harm == "key" and name == base:
            raise KeyMissing("no key")

    it.archive.before = lack_the_key
    it.load()
    it.record.save_owner("owner", is_lost=True)
    await it.start()
    await asyncio.sleep(1)

    found = it.record.retained_points.get("b")
    assert (found is None) == (harm == "slice")  # Without a copy and data it was deleted.
    assert bool(found and found.whole_at) == is_whole
    assert (it.manager.failure_of("b") is None and copy in it.archive.objects) == is_whole
    await it.halt()


@in_virtual_time
async def test_the_end_that_an_earlier_release_gave_a_window_is_kept():
    it, name = ScriptedArchive(), objects.TIMELINES + LINE
    it.archive.objects[name] = objects.encode_timeline(Timeline(LINE, TABLE, 10, 7, left=20))
    now = it.shared.now()
    it.record.save_timeline(TimelineRecord(LINE, TABLE, 5, 10, 10, aged=now, ended=now))
    await it.start()
    await asyncio.sleep(1)

    stored = objects.read_timeline(name, it.archive.objects[name])
    assert (stored.days, stored.left) == (5, 20)
    await it.halt()


@pytest.mark.parametrize("is_known", [True, False])
@in_virtual_time
async def test_a_damaged_timeline_stops_the_search_unless_the_record_knows_it(is_known):
    it = ScriptedArchive()
    it.record.save_owner("owner", is_lost=True)
    it.archive.objects[objects.TIMELINES + LINE] = b"damaged"
    if is_known:
        it.record.save_timeline(TimelineRecord(LINE, TABLE))
    with nullcontext() if is_known else pytest.raises(NotRestorable):
        await find_all(it.record, it.archive, 99)
    assert it.record.is_lost is not is_known


@pytest.mark.parametrize(
    "newer_by, ended, expected", [(1, 50, ("Known", 50)), (-1, 0, ("Music", 99))]
)
@in_virtual_time
async def test_a_known_timeline_keeps_its_end_and_the_later_description(newer_by, ended, expected):
    it, table = ScriptedArchive(), TABLE.changed(name="Known", revision=TABLE.revision + newer_by)
    it.record.save_timeline(TimelineRecord(LINE, table, ended=ended))
    store_timeline(it)
    await find_all(it.record, it.archive, 99)
    found = it.record.timelines[LINE]
    assert (found.table.name, found.ended) == expected and found.days == 7


def with_data(point):
    """Return an archive that has the data of a recorded point, and no copy of it."""
    it = ScriptedArchive()
    store_timeline(it)
    store_base(it.archive, 10, 20)
    store_segment(it.archive, cover(0, 60))
    it.record.save_retained_point(point)
    return it


BACKUP = RetainedPoint("b", Moment(LINE, 50), 50, TABLE, {"backup": {}}, whole_at=55)


@pytest.mark.parametrize(
    "point, whole_at",
    [
        (BACKUP, 60),
        (replace(BACKUP, whole_at=0), 60),
        (replace(BACKUP, whole_at=0, note={}), 60),
        (replace(BACKUP, note={}), None),
        (replace(BACKUP, whole_at=0, moment=Moment(LINE, 61)), 0),
        (replace(BACKUP, moment=Moment("other/line", 50)), 55),
    ],
    ids=["whole", "waiting", "a job's", "released by its job", "without data", "another owner's"],
)
@in_virtual_time
async def test_a_point_without_a_copy_is_judged_by_its_data(point, whole_at):
    it = with_data(point)
    await find_all(it.record, it.archive, 99)
    found = it.record.retained_points.get("b")
    assert (found and found.whole_at) == whole_at


@in_virtual_time
async def test_a_backup_that_only_bundles_complete_is_not_found_whole():
    it = with_data(replace(BACKUP, whole_at=0, moment=Moment(LINE, 70)))
    store_bundle(it.archive, 1, Part(LINE, cover(60, 80)))
    await find_all(it.record, it.archive, 99)
    assert it.record.retained_points["b"].whole_at == 0


@in_virtual_time
async def test_a_backup_that_is_deleted_while_its_data_is_read_does_not_come_back():
    async def delete(_verb, name):
        if "/changes/" in name and it.record.retained_points:
            it.record.remove_retained_point("b")

    it = with_data(BACKUP)
    it.archive.before = delete
    await find_all(it.record, it.archive, 99)
    assert (it.record.retained_points, list(it.record.unpinned.values())) == ({}, ["b"])


@in_virtual_time
async def test_a_backup_that_the_record_and_its_copy_call_whole_is_not_read_again():
    it = with_data(BACKUP)
    await it.archive.put(objects.retained_point_name(BACKUP), objects.encode_retained_point(BACKUP))
    requests = requests_to(it.archive)
    await find_all(it.record, it.archive, 99)
    assert [name for verb, name in requests if verb == "get"] == [objects.TIMELINES + LINE]
    assert it.record.retained_points == {"b": BACKUP}


@pytest.mark.parametrize("has_base", [True, False])
@in_virtual_time
async def test_a_timeline_without_its_object_has_no_end_and_is_broken_only_without_a_base(has_base):
    it = ScriptedArchive()
    it.record.save_timeline(TimelineRecord(LINE, TABLE, 7))
    if has_base:
        store_base(it.archive, 10, 20)
    await compare_timeline(it.record, it.archive, LINE)
    assert it.record.timelines[LINE].is_broken is not has_base
    assert await stored_end(it.archive, LINE) == 0
