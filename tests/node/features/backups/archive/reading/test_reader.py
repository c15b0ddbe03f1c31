"""Every moment of a random history is read from its archive."""

from __future__ import annotations

import random
from collections import Counter

import pytest

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.archive import objects, retention
from stator_core.features.backups.archive.timelines import Moment, Timeline
from stator_core.model.formats import change_format, item_format, object_format
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.keys.key_format import HASH_SPACE, hash_of
from stator_node.features.backups.archive.management.removal import remove_unneeded
from stator_node.features.backups.archive.reading.reader import Reader
from support.memory_store import MemoryBucket, requests_to
from support.scripted_links import music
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
        for time in range(6, END + 1):
            history = History(seed)
            assert await history.read(time) == history.at(time)

            kept = [(time, await Reader(history.store).whole_at(Moment(LINE, time)))]
            segments = history.numbers(objects.segments_of(LINE))
            await remove_unneeded(history.store, LINE, kept, retention.LAST_STAMP)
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
