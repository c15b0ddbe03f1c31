"""A walk hands over every change that its goal needs, and reads little else."""

import asyncio

import pytest

from stator_core.engine.partitions.archive_coverage import Cover, Reach
from stator_core.features.backups.archive import pool_objects
from stator_core.features.backups.archive.bundles import Part
from stator_core.model.formats import change_format
from stator_node.features.backups.archive.reading import bundle_index, walk
from stator_node.features.backups.archive.reading.walk import Known, Walk
from support.backups.memory_store import MemoryBucket, requests_to
from support.backups.scripted_archive import LINE, change, cover, store_bundle, store_segment
from support.virtual_hosts import in_virtual_time


def store_watermark(archive, covered):
    archive.objects["watermarks/owner"] = pool_objects.encode_watermark("owner", {LINE: [covered]})


async def walked(archive, after, goal, *, by_watermarks=True, **options):
    """Return the stamps of each batch, or None if the goal was not reached."""
    batches = []
    it = Walk(Known(archive), LINE, after, Reach(goal, goal), batches.append, **options)
    await it.run(by_watermarks=by_watermarks)
    return [[each.stamp for each in batch] for batch in batches] if it.is_enough() else None


@pytest.mark.parametrize(
    "limit, value", [("BATCH_ITEMS", 2), ("BATCH_BYTES", 2 * len(change(1)[1]))]
)
@in_virtual_time
async def test_later_changes_come_in_batches_and_nothing_beyond_the_goal_is_read(
    monkeypatch, limit, value
):
    monkeypatch.setattr(walk, limit, value)
    archive = MemoryBucket()
    store_segment(archive, cover(0, 10), 1, 2, 3, 4, 5)
    store_watermark(archive, cover(10, 20))
    store_segment(archive, cover(20, 30), 25)
    store_bundle(archive, 1, Part(LINE, cover(30, 40), 1, 30, [change(35)]))

    assert await walked(archive, 1, 20) == [[2], [3, 4], [5]]
    assert await walked(archive, 1, 40) == [[2], [3, 4], [5], [25], [35]]
    assert await walked(archive, 30, 40, by_watermarks=False) is None


@in_virtual_time
async def test_segments_after_the_goal_are_read_until_its_locks_have_ended():
    archive = MemoryBucket()
    store_segment(archive, cover(0, 10)._replace(watermark=3), 5)
    for after in (10, 20):
        store_segment(archive, cover(after, after + 10), after + 5)
    assert await walked(archive, 0, 8) == [[5], [15]]


@in_virtual_time
async def test_a_compaction_between_the_segments_and_the_bundles_hides_nothing():
    async def compact(_verb, name):
        if name.startswith("bundles/"):
            store_segment(archive, cover(10, 20), 15)
            store_watermark(archive, cover(20, 30))

    archive = MemoryBucket()
    archive.before = compact
    store_segment(archive, cover(0, 10), 5)
    store_bundle(archive, 1, Part(LINE, cover(30, 40)))
    assert await walked(archive, 0, 40) == [[5], [15]]


@in_virtual_time
async def test_the_changes_of_neighbouring_hashes_are_left_out():
    archive, keys = MemoryBucket(), []
    for n in (1, 2, 3):
        store_segment(archive, Cover(n, n + 1, 0, 10, 10), n, partition=n)
        store_bundle(
            archive, n, Part(LINE, Cover(n, n + 1, 10, 20, 20), n, 10, [change(10 + n, n)])
        )
    assert await walked(archive, 0, 20, hashes=(2, 3)) == [[2], [12]]

    await Walk(Known(archive), LINE, 0, Reach(20, 20), None, (2, 3), keys.append).run(
        by_watermarks=True
    )
    assert list(map(change_format.stamp_of, keys)) == [2, 12]


@in_virtual_time
async def test_a_later_walk_remembers_few_first_segments_and_still_follows_a_merge(monkeypatch):
    monkeypatch.setattr(walk, "SEGMENTS_KNOWN_MAX", 2)
    known = Known(archive := MemoryBucket())
    names = [store_segment(archive, Cover(n, n + 1, 0, 10, 10), partition=n) for n in (1, 2, 3)]
    store_segment(archive, Cover(2, 4, 10, 20, 20), partition=3)
    await Walk(known, LINE, 0, Reach(20, 20)).run(by_watermarks=False)
    assert known.hashes.entries == {}
    await Walk(known, LINE, 0, Reach(20, 20), hashes=(2, 3)).run(by_watermarks=False)
    assert len(known.hashes.entries) == 2 and known.hashes.entries[names[2]] == (3, 4)

    monkeypatch.undo()
    await (later := Walk(known, LINE, 0, Reach(20, 20), hashes=(2, 3))).run(by_watermarks=False)
    assert later.is_enough()


@in_virtual_time
async def test_a_walk_that_has_skipped_nothing_lists_the_segments_once():
    requests = requests_to(archive := MemoryBucket())
    assert await walked(archive, 0, 10, by_watermarks=False) is None and len(requests) == 1


@pytest.mark.parametrize("is_large, most", [(True, 2), (False, 4)])
@pytest.mark.parametrize("is_bundled", [False, True])
@in_virtual_time
async def test_large_objects_are_read_two_at_a_time_from_the_start(
    monkeypatch, is_bundled, is_large, most
):
    archive, times = MemoryBucket(), []
    for at in range(6):
        if is_bundled:
            name = store_bundle(archive, at, Part(LINE, cover(at, at + 1), 1, 0, [change(at + 1)]))
        else:
            name = store_segment(archive, cover(at, at + 1), at + 1)
    if is_large:
        monkeypatch.setattr(walk, "LARGE_SEGMENT_BYTES", 1)
        monkeypatch.setattr(bundle_index, "BYTES_AT_ONCE", 2 * len(archive.objects[name]))

    archive.before = lambda *_: asyncio.sleep(1, times.append(asyncio.get_running_loop().time()))
    assert await walked(archive, 0, 6)
    assert max(map(times.count, times)) == most


@in_virtual_time
async def test_the_watermark_and_the_bundles_add_up():
    archive = MemoryBucket()
    store_watermark(archive, cover(0, 10))
    store_bundle(archive, 1, Part(LINE, cover(10, 20)))
    requests = requests_to(archive)
    assert await walked(archive, 0, 20) == []
    assert requests.count(("get", "watermarks/owner")) == 1
