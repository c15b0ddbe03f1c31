"""Restores and removal find what a whole listing would, and list only about what they need."""

from __future__ import annotations

import random
from bisect import bisect_right
from itertools import islice

import pytest

from stator_core.clock import stamp_at
from stator_core.engine.partitions.archive_coverage import Cover, Covers, reach
from stator_core.features.backups.archive import objects, retention
from stator_core.features.backups.archive.timelines import Moment
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.object_store.bucket import Page
from stator_node.features.backups.archive.management.removal import remove_unneeded
from stator_node.features.backups.archive.reading import listing
from stator_node.features.backups.archive.reading.listing import Names, SegmentsInTime
from stator_node.features.backups.archive.reading.reader import Reader
from support.backups.memory_store import MemoryBucket, requests_to
from support.backups.scripted_archive import keeping
from support.virtual_hosts import in_virtual_time
from support.virtual_time import run

LINE, MIDDLE = "owner/line", HASH_SPACE // 2
STEP, HOUR, DAY = (stamp_at(seconds * 1000) for seconds in (2, 3600, 86_400))


class LongLine(MemoryBucket):
    """Three million segments, made up when asked for. Partition 3 follows 2 on the tenth day."""

    def __init__(self, began):
        super().__init__()
        self.objects[objects.base_name(LINE, began, began)] = b""
        days = {1: (0, 35), 2: (0, 10), 3: (10, 35)}
        self.stamps = {p: range(first * DAY, end * DAY, STEP) for p, (first, end) in days.items()}
        self.names_listed, self.deleted = 0, set()

    async def page(self, folder, after):
        names = list(islice(self._after(after), 1000)) if folder.endswith("changes/") else []
        self.names_listed += len(names)
        assert self.names_listed <= 25_000
        return Page(names, len(names) < 1000)

    def _after(self, name):
        place = objects.numbers_in([name])
        for partition, stamps in self.stamps.items():
            at = bisect_right(stamps, place, key=lambda stamp, of=partition: [(of, stamp)])
            yield from (objects.segment_name(LINE, partition, each) for each in stamps[at:])

    async def get(self, name):
        [(partition, after)] = objects.numbers_in([name])
        held = (0, MIDDLE) if partition == 1 else (MIDDLE, HASH_SPACE)
        return objects.encode_segment(name, [Cover(*held, after, after + STEP, after + STEP)], [])

    async def delete(self, names):
        self.deleted.update(objects.numbers_in(names))


@pytest.mark.parametrize("day", [1, 34])
def test_a_moment_of_a_long_timeline_lists_a_few_pages(day):
    store, stamp = LongLine(day * DAY), day * DAY + 30 * STEP
    assert run(Reader(store, by_watermarks=False).whole_at(Moment(LINE, stamp))) == stamp


def test_removing_an_hour_of_a_long_timeline_lists_little_more_than_that_hour():
    store = LongLine(HOUR + 1)
    run(remove_unneeded(store, keeping(LINE, (HOUR + 1, retention.FOREVER)), HOUR))
    assert store.deleted == {(p, stamp) for p in (1, 2) for stamp in range(0, HOUR, STEP)}
    assert store.names_listed == 5000


def between(segments, first, last):
    return {
        (partition, begins)
        for partition, begins in segments
        if begins <= last and not any(p == partition and begins < s < first for p, s in segments)
    }


@pytest.mark.long
def test_pages_of_any_size_give_what_a_whole_listing_does():
    async def story(chance):
        store, stamps = MemoryBucket(), range(0, 40 * (unit := chance.choice([1, HOUR])), unit)
        store.page_names = chance.randint(1, 9)
        segments = {(p, s) for p in range(3) for s in chance.sample(stamps, chance.randrange(20))}
        firsts = chance.sample(stamps, 3)
        kept = [(at, at + chance.choice([0, unit, 9 * unit, retention.FOREVER])) for at in firsts]
        staying = {objects.segment_name(LINE, 1, at) + ".copy" for at in firsts}
        staying |= {objects.base_name(LINE, at, at) for at in firsts}
        slices = {f"{objects.slices_of(LINE, at)}{n}": at for at in stamps for n in range(2)}
        names = [objects.segment_name(LINE, *each) for each in segments]
        store.objects = dict.fromkeys([*staying, *slices, *names], b"")

        in_time = SegmentsInTime(store, LINE)
        await in_time.begin(firsts[0])
        expected = sorted(between(segments, firsts[0], retention.FOREVER), key=lambda s: s[::-1])
        assert await in_time.take(100, retention.FOREVER) == expected

        await remove_unneeded(store, keeping(LINE, *kept), 35 * unit)
        staying |= {objects.segment_name(LINE, *s) for k in kept for s in between(segments, *k)}
        spared = [*kept, (35 * unit, retention.FOREVER)]
        staying |= {name for name, at in slices.items() for k in spared if k[0] <= at <= k[1]}
        assert set(store.objects) == staying

    for seed in range(60):
        run(story(random.Random(seed)))


def test_covers_are_joined_but_not_over_a_hole():
    covers = Covers()
    for after in (0, 1, 2, 4, 5):
        covers.add(Cover(0, HASH_SPACE, after, after + 1, after % 2 * after))
    assert len(covers.joined) == 2
    assert [reach(covers.joined, since) for since in (0, 4)] == [(3, 1), (6, 5)]


@in_virtual_time
async def test_names_are_answered_from_the_last_page_while_it_has_some():
    store = MemoryBucket()
    store.objects = dict.fromkeys((f"f/{number}" for number in range(9)), b"")
    names, requests = Names(store, "f/"), requests_to(store)

    found = [(await names.after(each)).names[:1] for each in ("", "f/3", "f/6", "f/8")]

    assert (found, len(requests)) == ([["f/0"], ["f/4"], ["f/7"], []], 2)


@pytest.mark.parametrize("page_names, at_once, unit", [(1, 9, 1), (2, 9, HOUR), (50, 2, 1)])
@in_virtual_time
async def test_segments_come_in_time_from_the_last_before_the_stamp(
    monkeypatch, page_names, at_once, unit
):
    monkeypatch.setattr(listing, "NAMES_AT_ONCE", at_once)
    stamps = {1: (0, 1, 2, 3, 4, 8, 9), 2: (5,), 3: (1, 6, 7)}
    segments = [(partition, each * unit) for partition, its in stamps.items() for each in its]
    store, names = MemoryBucket(), [objects.segment_name(LINE, *each) for each in segments]
    store.objects = dict.fromkeys([*names, *(f"{names[2]}.{n}" for n in range(3))], b"")
    store.page_names = page_names

    for stamp in range(0, 11 * unit, unit):
        in_time = SegmentsInTime(store, LINE)
        await in_time.begin(stamp)
        first, *later = sorted(between(segments, stamp, retention.FOREVER), key=lambda s: s[::-1])
        assert await in_time.take(9, first[1]) == []
        assert await in_time.take(1, retention.FOREVER) == [first]
        in_time.leave([2])
        assert await in_time.take(99, retention.FOREVER) == [it for it in later if it[0] != 2]


@pytest.mark.parametrize("page_names", [7, 50])
@in_virtual_time
async def test_the_segments_of_one_page_take_no_further_request_and_stay_in_order(page_names):
    store, segments = MemoryBucket(), [(1, 1), (2, 5), (3, 3), (4, 6), (5, 7), (6, 4), (7, 99)]
    store.objects = {objects.segment_name(LINE, *each): b"" for each in segments}
    store.page_names, in_time, requests = (
        page_names,
        SegmentsInTime(store, LINE),
        requests_to(store),
    )
    await in_time.begin(50)
    in_time.leave([1])
    assert [stamp for _, stamp in await in_time.take(9, 100)] == [3, 4, 5, 6, 7, 99]
    assert len(requests) == (2 if page_names == len(segments) else 1)
