"""Every moment of a random history is read from its archive."""

from __future__ import annotations

import random
import shutil
from collections import Counter
from types import SimpleNamespace

import pytest

from stator_core.clock import stamp_at
from stator_core.engine.full_disk import RESERVE_BYTES_MAX, SPARED_MEBIBYTES
from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.archive import objects, pool_objects, retention
from stator_core.features.backups.archive.bundles import Part
from stator_core.features.backups.archive.timelines import Moment, Timeline
from stator_core.features.backups.archive.unsure_times import Unsure
from stator_core.model.formats import change_format, item_format, object_format
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.keys.key_format import HASH_SPACE, hash_of
from stator_node.features.backups.archive.management.removal import remove_unneeded
from stator_node.features.backups.archive.reading.reader import Reader
from support.backups.memory_store import MemoryBucket, requests_to
from support.backups.scripted_archive import cover, keeping, store_base, store_bundle, store_segment
from support.engine.scripted_links import music
from support.virtual_hosts import in_virtual_time
from support.virtual_time import run

LINE, END, MIDDLE = "owner/Music", 60, HASH_SPACE // 2
KEYS = [place_key(1, number * HASH_SPACE // 6) + b"k" for number in range(6)]
HALVES = ((0, MIDDLE), (MIDDLE, HASH_SPACE))


class History:
    """One change at each stamp, some committed earlier. Its partition splits at 20."""

    def __init__(self, seed):
        chance, self.store, self.changes = random.Random(seed), MemoryBucket(), []
        last = dict.fromkeys(KEYS, (0, b""))
        for stamp in range(1, END + 1):
            key, after = chance.choice(KEYS), chance.choice([b"", b"%d" % stamp])
            time = chance.randint(max(last[key][0] + 1, stamp - 7), stamp)
            self.changes.append(change_format.Change(stamp, 0, key, last[key][1], after, time))
            last[key] = stamp, after
        for after in range(5, END, 5):
            for partition, held in enumerate(HALVES if after >= 20 else [(0, HASH_SPACE)]):
                self._segment(partition, *held, after, after + 5)
        for began, ended in ((6, 18), (30, 38)):
            name = objects.base_name(LINE, began, ended)
            slices = [self._slice(began, held, chance.randint(began, ended)) for held in HALVES]
            self.store.objects[name] = objects.encode_base(name, slices)

    def at(self, time, by="commit_time"):
        items = {c.item_key: c.after for c in self.changes if getattr(c, by) <= time}
        return sorted((key, item) for key, item in items.items() if item)

    def _segment(self, partition, start, end, after, until):
        own = [c for c in self.changes if start <= hash_of(c.item_key) < end and c.stamp > after]
        watermark = min([until, *(c.commit_time - 1 for c in own if c.stamp > until)])
        keyed = [(change_format.change_key(partition, c.stamp), c) for c in own if c.stamp <= until]
        records = [(key, change_format.encode(key, *c[1:])) for key, c in keyed]
        name, cover = (
            objects.segment_name(LINE, partition, after),
            Cover(start, end, after, until, watermark),
        )
        self.store.objects[name] = objects.encode_segment(name, [cover], records)

    def _slice(self, began, held, stamp):
        name = objects.slices_of(LINE, began) + str(held[0])
        start, end = (place_key(1, each) for each in held)
        items = [
            (k, item_format.encode(k, v, 1, 1))
            for k, v in self.at(stamp, "stamp")
            if start <= k < end
        ]
        self.store.objects[name] = objects.encode_slice(name, [object_format.pack(items)])
        return objects.Slice(name, start, end, len(items), 0)

    async def read(self, time, scratch=None):
        found = []
        for share in range(3):
            async with Reader(self.store, scratch).state(Moment(LINE, time), share, 3) as state:
                found += [item[:2] async for batch in state.items() for item in batch]
        return found

    def numbers(self, prefix):
        return objects.numbers_in(each for each in self.store.objects if each.startswith(prefix))


@pytest.mark.parametrize("seed", [0, *(pytest.param(n, marks=pytest.mark.long) for n in (1, 2))])
def test_every_moment_is_as_it_was_and_stays_so_while_it_is_retained(seed):
    async def story():
        history = History(seed)
        whole = history.store.objects
        for time in range(6, END + 1):
            history.store.objects = dict(whole)
            assert await history.read(time) == history.at(time)

            kept = [(time, await Reader(history.store).whole_at(Moment(LINE, time)))]
            segments = history.numbers(objects.segments_of(LINE))
            await remove_unneeded(history.store, keeping(LINE, *kept), retention.LAST_STAMP)
            assert history.numbers(objects.segments_of(LINE)) != segments
            assert await history.read(time) == history.at(time)

    run(story())


def test_what_changed_between_two_moments(tmp_path):
    history = History(1)
    old, new = dict(history.at(15)), dict(history.at(45))

    async def story():
        async with Reader(history.store, tmp_path).changes(15, Moment(LINE, 45)) as changed:
            return [each[:3] for each in changed]

    assert run(story()) == [(key, old.get(key, b""), new.get(key, b"")) for key in KEYS]
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("committed", [b"transaction", b""])
@pytest.mark.parametrize("border", range(11, 19))
@in_virtual_time
async def test_periods_add_up_although_replicated_writes_lost_to_a_transaction(border, committed):
    """The transaction commits at 12 and writes at 16. Two replicated writes pass its lock."""
    store, arrived = MemoryBucket(), change_format.ChangeFlag.ARRIVED
    changes = [
        (13, arrived, KEYS[0], b"first", b"loser", 0),
        (14, arrived, KEYS[0], b"loser", b"other loser", 0),
        (15, arrived, KEYS[1], b"first", b"loser", 0),
        (16, 0, KEYS[0], b"other loser", committed, 12),
        (17, 0, KEYS[1], b"loser", committed, 12),
        (18, arrived, KEYS[1], committed, b"winner", 0),
    ]
    keyed = [(change_format.change_key(1, stamp), rest) for stamp, *rest in changes]
    records = [(key, change_format.encode(key, *rest)) for key, rest in keyed]
    name = objects.segment_name(LINE, 1, 10)
    store.objects[name] = objects.encode_segment(name, [cover(10, 20)], records)

    table, old_images_fit = dict.fromkeys(KEYS[:2], b"first"), True
    for since, until in ((10, border), (border, 20)):
        async with Reader(store).changes(since, Moment(LINE, until)) as changed:
            for each in changed:
                old_images_fit &= each.old == table[each.key]
                table[each.key] = each.new

    assert table == {KEYS[0]: committed, KEYS[1]: b"winner"}
    assert old_images_fit


def test_a_damaged_segment_and_a_missing_one_are_named_and_end_the_window():
    history, name = History(1), objects.segment_name(LINE, 1, 50)
    reader, timeline = Reader(history.store), Timeline(LINE, music(), 6, 35)
    assert run(reader.window(timeline)).latest == END

    history.store.objects[name] += b"x"
    with pytest.raises(NotRestorable, match=f"{name} is damaged"):
        run(history.read(END))
    del history.store.objects[name]
    with pytest.raises(NotRestorable, match=f"lacks the segment after {50:016x}"):
        run(history.read(END))
    with pytest.raises(NotRestorable, match="no base for that time"):
        run(history.read(5))

    latest = run(reader.window(timeline)).latest
    assert 42 < latest <= 50
    assert run(history.read(latest)) == history.at(latest)


def test_a_share_reads_each_object_once_and_of_other_hashes_only_the_first_segment():
    history, moment = History(1), Moment(LINE, END)
    reader, requests = Reader(history.store), requests_to(history.store)

    async def partitions_read(share):
        requests.clear()
        async with reader.state(moment, share, 2) as state:
            items = [item[:2] async for batch in state.items() for item in batch]
        assert items == [it for it in history.at(END) if (hash_of(it[0]) >= MIDDLE) == share]
        names = [name for verb, name in requests if verb == "get"]
        assert len(set(names)) == len(names)
        return Counter(of for of, _ in objects.numbers_in(n for n in names if "/changes/" in n))

    assert run(partitions_read(0))[1] <= 2
    assert run(partitions_read(1)) == {1: 7}


def test_a_share_follows_a_merge_to_the_partition_that_it_had_left():
    history = History(1)
    for after in (50, 55):
        del history.store.objects[objects.segment_name(LINE, 1, after)]
        history._segment(0, 0, HASH_SPACE, after, after + 5)

    assert run(history.read(END)) == history.at(END)


def test_a_scratch_folder_is_made_with_its_parents(tmp_path):
    with Reader(MemoryBucket(), tmp_path / "jobs" / "scratch").scratch_file() as file:
        assert file.write(b"x")


def short_history(*stamps, until=20):
    """A base from 5 to 10, and one segment."""
    store = MemoryBucket()
    store_base(
        store,
        5,
        10,
        objects.Slice("a", b"", b"", 1, 10),
        objects.Slice("b", b"", b"", 2, 20),
        timeline=LINE,
    )
    store_segment(store, cover(0, until), *stamps, timeline=LINE)
    return store


@pytest.mark.parametrize("until, earliest, latest", [(10, 10, 10), (9, 5, None), (10, 11, None)])
@in_virtual_time
async def test_there_is_a_window_once_segments_reach_its_beginning_and_a_bases_end(
    until, earliest, latest
):
    timeline = Timeline(LINE, music(), earliest, 1)
    window = await Reader(short_history(until=until)).dated_window(timeline, 1)
    assert window == (latest and timeline.window_until(latest))


@in_virtual_time
async def test_stamps_from_the_future_make_a_window_unsure_after_the_last_sound_change():
    now, future = stamp_at(1_000), stamp_at(9_000)
    reader = Reader(short_history(7, 12, future, until=future))
    window = await reader.dated_window(Timeline(LINE, music(), 5, 1), 1)
    assert ([each.since for each in window.unsure], window.present) == ([12], now)

    found = await reader.with_beginnings(LINE, (Unsure(3, 9, 8), Unsure(0, 9, 4), Unsure(0, 9, 5)))
    assert [each.since for each in found] == [3, 1, 5]


@in_virtual_time
async def test_a_damaged_bundle_is_an_error_only_if_it_leaves_a_gap():
    store, timeline = short_history(), Timeline(LINE, music(), 5, 1)
    store_bundle(store, 3, Part(LINE, cover(30, 40)))
    assert (await Reader(store).window(timeline)).latest == 20
    store.objects[store_bundle(store, 2)] += b"!"
    with pytest.raises(NotRestorable, match="damaged"):
        await Reader(store).window(timeline)
    with pytest.raises(NotRestorable, match="damaged"):
        await Reader(store).whole_at(Moment(LINE, 40))

    store_bundle(store, 1, Part(LINE, cover(20, 30)))
    assert (await Reader(store).window(timeline)).latest == 40
    assert (await Reader(store).of(store).window(timeline)).latest == 20


@in_virtual_time
async def test_a_base_tells_its_size_and_what_cannot_be_read_is_named():
    store, moment = short_history(), Moment(LINE, 20)
    store.objects["pins/owner/odd"] = b"odd"
    assert await Reader(store).base_size(moment) == (3, 30)
    with pytest.raises(NotRestorable, match="a is not in the store"):
        await Reader(store).check(moment)
    points, (error,) = await Reader(store).retained_points("owner/")
    assert points == [] and "pins/owner/odd" in error


@in_virtual_time
async def test_changes_count_by_commit_time_after_the_first_moment_and_up_to_the_second():
    history = History(1)
    for time in range(21, 30):
        async with Reader(history.store).changes(time - 1, Moment(LINE, time)) as changed:
            assert {it.stamp for it in changed} == {
                it.stamp for it in history.changes if it.commit_time == time
            }


@in_virtual_time
async def test_changes_go_through_the_cipher_exactly_if_they_are_sorted_on_disk(tmp_path):
    encrypted = []
    cipher = SimpleNamespace(encrypt=lambda it: encrypted.append(it) or it, decrypt=bytes)
    for scratch in (None, tmp_path / "jobs" / "scratch"):
        async with Reader(short_history(7), scratch, cipher).changes(5, Moment(LINE, 20)):
            assert (b"{}" in encrypted) is bool(scratch)


def test_scratch_files_leave_the_tables_their_reserve(tmp_path, monkeypatch):
    free = 100 + RESERVE_BYTES_MAX + (SPARED_MEBIBYTES << 20)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=free))
    on_disk, in_memory = Reader(MemoryBucket(), tmp_path), Reader(MemoryBucket())
    assert on_disk.has_scratch_room(100) and not on_disk.has_scratch_room(101)
    with on_disk.scratch_file() as file, in_memory.scratch_file():
        assert file.fileno() and in_memory.has_scratch_room(101)


TWO_CHANGES = [(7, b"c", b"b"), (10, b"b", b"a")]


@pytest.mark.parametrize(
    "changes, moment, item",
    [
        (TWO_CHANGES, 6, b"c"),
        (TWO_CHANGES, 7, b"b"),
        (TWO_CHANGES, 10, b"a"),
        (TWO_CHANGES[1:], 9, b"b"),
    ],
)
@in_virtual_time
async def test_what_a_base_has_from_after_the_moment_is_undone(changes, moment, item):
    store, key = MemoryBucket(), place_key(1, 0)
    store_base(store, 5, 10, objects.Slice("slice", key, place_key(2, 0), 1, 1), timeline=LINE)
    await store.put(
        "slice",
        objects.encode_slice(
            "slice", [object_format.pack([(key, item_format.encode(key, b"a", 1, 10))])]
        ),
    )
    keyed = {change_format.change_key(1, stamp): images for stamp, *images in changes}
    records = [(at, change_format.encode(at, 0, key, *images, 0)) for at, images in keyed.items()]
    name = objects.segment_name(LINE, 1, 0)
    await store.put(name, objects.encode_segment(name, [cover(0, 20)], records))

    async with Reader(store).state(Moment(LINE, moment)) as state:
        assert [each[1] async for batch in state.items() for each in batch] == [item]


@in_virtual_time
async def test_a_moment_within_a_base_needs_the_changes_up_to_the_bases_end():
    with pytest.raises(NotRestorable, match="lacks the segment"):
        await Reader(short_history(until=9)).whole_at(Moment(LINE, 6))


@in_virtual_time
async def test_the_records_are_complete_as_far_as_a_bundle_says():
    store = MemoryBucket()
    assert await Reader(store).records_until("owner") == 0
    for number, until in enumerate((30, 40)):
        store_bundle(store, number, Part(pool_objects.records_line("owner"), cover(0, until)))
    assert await Reader(store).records_until("owner") == 40


@in_virtual_time
async def test_a_window_that_ends_at_the_present_is_not_ahead_of_it():
    reader = Reader(short_history(until=stamp_at(1_000)))
    assert (await reader.dated_window(Timeline(LINE, music(), 5, 1), 1)).present == 0


@in_virtual_time
async def test_a_moment_that_has_been_checked_is_read_without_fetching_its_segments_again():
    history = History(1)
    reader, moment = Reader(history.store), Moment(LINE, END)
    await reader.check(moment)
    requests = requests_to(history.store)
    await reader.whole_at(moment)
    assert not [name for verb, name in requests if verb == "get" and "/changes/" in name]
