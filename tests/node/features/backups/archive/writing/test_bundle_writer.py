"""A bundle's writer is told that it is stored only when it is, and a copy of a folder is found."""

import asyncio

import pytest

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.features.backups.archive import bundles, objects
from stator_core.features.backups.archive.bundles import Part
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.writing import bundle_writer
from stator_node.features.backups.archive.writing.bundle_writer import BundleWriter
from stator_node.memory import MemoryItemStore
from support.backups.archived_table import away
from support.backups.memory_store import MemoryBucket, at_once, requests_to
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


@in_virtual_time
async def test_parts_that_do_not_fit_go_into_further_bundles_though_one_waits_no_more(monkeypatch):
    monkeypatch.setattr(bundle_writer, "BUNDLE_BYTES", 2 * len(b"change"))
    writer = writer_on(archive := MemoryBucket(), MemoryItemStore())
    waiting = [writer.add(LINE, each, has_changes=True) for each in [None] * 6 + [PART] * 5]
    waiting[0].cancel()
    assert not await writer.flush(may_write=False) and await writer.flush(may_write=True)
    assert list(map(len, parts_in(archive))) == [2, 2, 1] and all(it.done() for it in waiting)


@in_virtual_time
async def test_each_cover_of_a_fed_timeline_is_stored_once_even_if_it_comes_during_a_write():
    writer = writer_on(archive := MemoryBucket(), MemoryItemStore())
    first, newer = Part(LINE, PART.cover), Part(LINE, PART.cover._replace(until=9))
    writer.add_covers([first, Part("owner/ended", PART.cover)])
    archive.before = lambda *_: asyncio.sleep(0, writer.add_covers([newer]))
    await writer.flush(may_write=True)
    archive.before = at_once
    assert await writer.flush(may_write=True) and not await writer.flush(may_write=True)
    assert parts_in(archive) == [[first], [newer]]


@pytest.mark.parametrize("has_changes, bundled", [(True, [[PART]]), (False, [[PART], []])])
@in_virtual_time
async def test_its_own_bundle_whose_answer_was_lost_is_no_sign_of_a_copy(has_changes, bundled):
    writer = writer_on(archive := MemoryBucket(), MemoryItemStore())
    archive.after, stored = away, writer.add(LINE, PART, has_changes=True)
    with pytest.raises(StoreFailed) as failure:
        await writer.flush(may_write=True)
    assert stored.exception() is failure.value
    archive.after = at_once
    await write(writer, has_changes=has_changes)
    assert parts_in(archive) == bundled


@pytest.mark.parametrize("fate, lost", [("whole", [LINE]), ("damaged", [LINE]), ("compacted", [])])
@in_virtual_time
async def test_a_copy_knows_itself_by_a_later_bundle_before_it_writes(fate, lost):
    async def meddle(verb, name):
        if verb == "get" and fate == "damaged":
            archive.objects[name] += b"!"
        elif verb == "get" and fate == "compacted":
            del archive.objects[name]

    archive, folder, fed = MemoryBucket(), MemoryItemStore(), [LINE]
    await (original := writer_on(archive, folder)).flush(may_write=False)
    copy = BundleWriter(archive, copy_of(folder), lambda _: asyncio.sleep(0), lambda: fed)
    await write(original)
    archive.before = meddle
    await copy.flush(may_write=False)
    assert list(copy.lost) == lost

    fed = ["owner/next"]
    await copy.flush(may_write=False)
    assert not copy.lost


@in_virtual_time
async def test_a_bundle_takes_one_request_under_its_owner_and_a_name_that_is_hard_to_draw_twice():
    archive = MemoryBucket()
    requests = requests_to(archive)
    await write(writer_on(archive, MemoryItemStore()))
    ((verb, name),) = requests
    assert verb == "create" and name.startswith("bundles/owner/")
    assert objects.numbers_in([name])[0][0] > 2**24
