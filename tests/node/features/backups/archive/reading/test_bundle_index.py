"""Bundles are read once for their covers, and again for whoever wants their changes."""

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.features.backups.archive import bundles
from stator_core.features.backups.archive.bundles import Bundle, Part
from stator_node.features.backups.archive.reading.bundle_index import BundleIndex
from support.backups.memory_store import MemoryBucket, requests_to
from support.backups.scripted_archive import store_bundle
from support.virtual_hosts import in_virtual_time

LINE, NAME = "owner/line", bundles.bundle_name("owner", 1, 1)
PART = Part(LINE, Cover(0, 10, 0, 5, 5), 1, 0, ((b"key", b"change"),))


@in_virtual_time
async def test_a_cover_counts_only_while_its_changes_can_be_had():
    archive, taken = MemoryBucket(), []
    archive.objects[NAME] = bundles.encode_bundle(NAME, Bundle(1, True, [PART]))
    index, requests = BundleIndex(archive, "owner"), requests_to(archive)

    async def take(_name, part):
        taken.append(part)

    for _ in range(2):
        assert (await index.read(LINE)).covers == [PART.cover]
    assert requests.count(("get", NAME)) == 1
    await index.read(LINE, take)
    assert taken == [PART]

    archive.objects.clear()
    assert (await index.read(LINE)).covers == []


@in_virtual_time
async def test_only_wanted_changes_are_taken_and_a_bundle_that_is_damaged_later_counts_no_more():
    archive, taken = MemoryBucket(), []
    idle, unwanted = Part(LINE, Cover(0, 10, 5, 9, 9), 1), PART._replace(partition_id=2)
    store_bundle(archive, 1, PART, idle, unwanted, PART._replace(timeline="owner/other"))
    second = store_bundle(archive, 2, unwanted)
    index, requests = BundleIndex(archive, "owner"), requests_to(archive)

    async def take(_name, part):
        taken.append(part)

    for _ in range(2):
        found = await index.read(LINE, take, lambda source: source.partition_id == 1)
    assert (taken, found.sizes, found.idle.joined) == ([PART] * 2, {1: 6, 2: 12}, [idle.cover])
    assert requests.count(("get", second)) == 1

    archive.objects[NAME] += b"!"
    assert (await index.read(LINE, take)).sizes == {2: 6} and len(index.damaged) == 1
