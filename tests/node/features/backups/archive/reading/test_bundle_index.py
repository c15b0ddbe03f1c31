"""Bundles are read once for their covers, and again for whoever wants their changes."""

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.features.backups.archive import bundles
from stator_core.features.backups.archive.bundles import Bundle, Part
from stator_node.features.backups.archive.reading.bundle_index import BundleIndex
from support.memory_store import MemoryBucket, requests_to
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
