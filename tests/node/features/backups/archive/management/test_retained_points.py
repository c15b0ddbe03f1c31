"""A retained point is whole only after a reader has found it so, and the store has its copy."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint
from stator_core.model.formats.object_format import NotRestorable
from stator_node.engine.object_store.bucket import KeyMissing, StoreFailed
from stator_node.features.backups.archive.management import retained_points
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
from stator_node.features.backups.archive.management.retained_points import RetainedPoints
from stator_node.memory import MemoryItemStore
from support.backups.archived_table import away
from support.backups.memory_store import MemoryBucket, requests_to
from support.engine.scripted_links import music
from support.virtual_hosts import in_virtual_time

POINT = RetainedPoint("backup", Moment("owner/line", 50), 50, music())


@pytest.fixture
def it(monkeypatch):
    """A point that waits. `in_segments` and `in_bundles` say where a reader finds its changes."""
    made = SimpleNamespace(archive=MemoryBucket(), in_segments=True, in_bundles=True, alone=True)

    def reader(_archive, *, by_watermarks, cache):
        async def check_complete(_moment):
            made.meanwhile()
            if not (made.in_segments or (made.in_bundles and by_watermarks)):
                raise NotRestorable("a segment is lacking")
            return 60

        return SimpleNamespace(check_complete=check_complete)

    async def is_alone():
        return made.alone

    monkeypatch.setattr(retained_points, "Reader", reader)
    made.record, made.meanwhile = ArchiveRecord(MemoryItemStore()), lambda: None
    claims = SimpleNamespace(is_alone=is_alone, sightings=0)
    made.points = RetainedPoints(made.record, made.archive, claims)
    made.record.save_owner("owner")
    made.record.save_timeline(TimelineRecord("owner/line", POINT.table))
    made.points.add(POINT)
    return made


@in_virtual_time
async def test_a_point_whose_changes_are_only_in_bundles_is_not_whole(it):
    it.in_segments = False

    assert not await it.points.verify(POINT)

    with pytest.raises(NotRestorable, match="lacking"):
        await it.points.until_whole("backup")


@in_virtual_time
async def test_a_point_is_not_whole_before_the_store_has_its_copy(it):
    it.archive.before = away

    with pytest.raises(StoreFailed):
        await it.points.verify(POINT)

    assert it.record.retained_points["backup"].whole_at == 0


@in_virtual_time
async def test_a_whole_points_new_owner_reaches_its_copy(it):
    await it.points.verify(POINT)
    it.points.are_found = True

    it.points.give(POINT.name, "red")
    await it.points.sweep(1)

    name = objects.retained_point_name(POINT)
    copy = objects.read_retained_point(name, await it.archive.get(name))
    assert (copy.table.owner, copy) == ("red", it.record.retained_points[POINT.name])


@in_virtual_time
async def test_a_point_that_is_released_while_it_is_checked_does_not_come_back(it):
    it.meanwhile = lambda: it.points.remove("backup")

    await it.points.verify(POINT)

    assert (it.record.retained_points, it.archive.objects) == ({}, {})


@in_virtual_time
async def test_the_copy_of_a_released_point_stays_while_another_manager_may_need_it(it):
    await it.points.verify(POINT)
    assert (await it.points.until_whole("backup")).whole_at == 60
    it.points.remove("backup")

    it.alone = False
    assert not await it.points.sweep(0) and it.archive.objects
    it.alone = True
    assert await it.points.sweep(0) and not it.archive.objects


@in_virtual_time
async def test_a_failure_concerns_only_the_point_that_waits_and_goes_with_it(it):
    it.points.fail(replace(POINT), "an earlier point of that name")
    assert (it.points.waiting_on("owner/line"), it.points.waiting_on("other")) == ([POINT], [])
    it.points.fail(POINT, "why")
    it.points.remove("backup")
    with pytest.raises(NotRestorable, match="no longer kept"):
        await it.points.until_whole("backup")


@in_virtual_time
async def test_a_key_that_has_not_come_yet_fails_no_point(it):
    def lack_the_key():
        raise NotRestorable("no key") from KeyMissing()

    it.meanwhile = lack_the_key
    with pytest.raises(KeyMissing):
        await it.points.verify(POINT)
    it.meanwhile = lambda: None
    assert await it.points.verify(POINT) and it.points.failure_of("backup") is None


@in_virtual_time
async def test_the_stores_points_are_read_at_the_start_and_after_another_manager_has_gone(it):
    claims = SimpleNamespace(is_alone=lambda: asyncio.sleep(0, it.alone))
    points, requests = RetainedPoints(it.record, it.archive, claims), requests_to(it.archive)
    steps = [(False, 1, 1), (False, 1, 1), (True, 1, 2), (True, 1, 2), (False, 2, 2), (True, 2, 3)]
    for it.alone, claims.sightings, reads in steps:
        await points.sweep(0)
        assert len(requests) == reads


@in_virtual_time
async def test_a_copy_is_rewritten_only_once_and_not_beside_another_manager(it):
    await it.points.verify(POINT)
    it.points.give(POINT.name, "red")
    requests = requests_to(it.archive)
    for it.alone, puts in ((False, 0), (True, 1), (True, 1)):
        await it.points.sweep(1)
        assert sum(verb == "put" for verb, _ in requests) == puts


@in_virtual_time
async def test_a_waiting_point_gets_its_copy_only_when_it_is_whole_and_with_its_new_owner(it):
    it.points.give(POINT.name, "red")
    await it.points.sweep(1)
    assert not it.archive.objects
    await it.points.verify(*it.points.waiting_on("owner/line"))
    assert (await it.points.until_whole("backup")).table.owner == "red" and it.archive.objects


@in_virtual_time
async def test_a_new_note_reaches_the_record_and_the_copy(it):
    await it.points.verify(POINT)
    await it.points.change_note(it.record.retained_points["backup"], {"new": 1})
    copy = objects.read_retained_point(*it.archive.objects.popitem())
    assert copy.note == it.record.retained_points["backup"].note == {"new": 1}


@in_virtual_time
async def test_a_second_check_fails_only_whole_backups_and_none_for_a_missing_key(it):
    def lack_the_key():
        raise NotRestorable("no key") from KeyMissing()

    for name, note, whole_at in (("whole", {"backup": {}}, 55), ("job", {}, 55)):
        it.record.save_retained_point(replace(POINT, name=name, note=note, whole_at=whole_at))
    it.points.add(replace(POINT, note={"backup": {}}))
    for it.meanwhile, it.in_segments, whole_at in ((lack_the_key, True, 55), (int, False, 0)):
        await it.points.check_backups()
        found = {name: each.whole_at for name, each in it.record.retained_points.items()}
        assert found == {"backup": 0, "whole": whole_at, "job": 55}
    assert [name for name in found if it.points.failure_of(name)] == ["whole"]


@in_virtual_time
async def test_backups_are_checked_from_the_newest_to_the_oldest(it):
    for stamp in (2, 3, 1):
        moment = Moment("owner/line", stamp)
        it.record.save_retained_point(
            RetainedPoint(f"{stamp}", moment, 1, music(), {"backup": {}}, 9)
        )
    await it.points.check_backups()
    assert list(it.archive.objects) == [f"pins/owner/{stamp}" for stamp in (3, 2, 1)]


@in_virtual_time
async def test_a_point_that_the_record_has_found_whole_ends_the_wait_and_a_failed_one_stays_so(it):
    it.points.add(failed := replace(POINT, name="failed"))
    it.points.fail(failed, "why")
    waiting = asyncio.create_task(it.points.until_whole("backup"))
    await asyncio.sleep(0)
    it.record.save_retained_point(replace(POINT, whole_at=60))
    it.points.follow_record()
    assert (await asyncio.wait_for(waiting, 1)).whole_at == 60 and not it.points.waiting


@in_virtual_time
async def test_a_released_copy_stays_while_its_owner_is_spared_or_the_record_is_incomplete(it):
    await it.points.verify(POINT)
    it.record.save_owner("heir")
    it.record.save_former_owners(["owner"], spares=True)
    it.points.remove("backup")
    assert await it.points.sweep(0) and it.archive.objects

    it.record.save_former_owners(["owner"], spares=False)
    it.record.save_owner("heir", is_lost=True)
    assert not await it.points.sweep(0) and it.archive.objects
    it.record.save_owner("heir")
    assert await it.points.sweep(0) and not it.archive.objects and not it.record.unpinned
