"""A bundle's writer is told that it is stored only when it is, and a copy of a folder is found."""

import asyncio

import pytest

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.features.backups.archive import bundles
from stator_core.features.backups.archive.bundles import Part
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.writing.bundle_writer import BundleWriter
from stator_node.memory import MemoryItemStore
from support.archived_table import away
from support.memory_store import MemoryBucket, at_once
from support.virtual_hosts import in_virtual_time

LINE = "owner/line"
PART = Part(LINE, Cover(0, 10, 0, 5, 5), 1, 0, ((b"key", b"change"),))


def writer_on(archive, folder):
    async def save(operation):
        folder.write([operation], sync=True)

    return BundleWriter(archive, folder, save, lambda: [LINE])


def copy_of(folder):
    copy = MemoryItemStore()
    copy.write([("meta", *each) for each in folder.cursor("meta", b"", b"\xff")], sync=True)
    return copy


async def write(writer, *, has_changes=True):
    stored = writer.add(LINE, PART if has_changes else None, has_changes=has_changes)
    await asyncio.gather(writer.flush(may_write=True), stored)


def parts_in(archive):
    return [list(bundles.read_bundle(*each).parts) for each in sorted(archive.objects.items())]


@in_virtual_time
async def test_a_restart_goes_on_and_a_failed_bundle_leaves_no_free_name():
    archive, folder = MemoryBucket(), MemoryItemStore()
    await write(writer_on(archive, folder))
    writer = writer_on(archive, folder)
    await writer.flush(may_write=False)

    archive.before = away
    with pytest.raises(StoreFailed):
        await write(writer)
    archive.before = at_once
    await write(writer)

    assert [int(name[-16:], 16) for name in sorted(archive.objects)] == [1, 2]
    assert parts_in(archive) == [[PART]] * 2 and not writer.lost


@pytest.mark.parametrize("starts_first", [True, False])
@in_virtual_time
async def test_a_copy_that_meets_its_originals_changes_adds_none_of_its_own(starts_first):
    archive, folder = MemoryBucket(), MemoryItemStore()
    await write(original := writer_on(archive, folder))
    copy = writer_on(archive, copied := copy_of(folder))
    if starts_first:
        await copy.flush(may_write=False)
    await write(original)

    with pytest.raises(NotLeading):
        await write(copy)

    assert [part for parts in parts_in(archive) for part in parts] == [PART] * 2
    await (restarted := writer_on(archive, copied)).flush(may_write=False)
    assert list(restarted.lost) == [LINE]


@in_virtual_time
async def test_a_bundle_without_changes_is_no_sign_of_another_history():
    archive, folder = MemoryBucket(), MemoryItemStore()
    await write(original := writer_on(archive, folder))
    copy = writer_on(archive, copy_of(folder))
    await write(original, has_changes=False)

    await write(copy)

    assert parts_in(archive) == [[PART], [], [PART]]


@in_virtual_time
async def test_a_process_that_knows_no_timeline_writes_nothing():
    writer = BundleWriter(MemoryBucket(), MemoryItemStore(), None, list)

    assert not await writer.flush(may_write=True) and writer.is_checked
