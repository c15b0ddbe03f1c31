"""Whatever the archive manager has recorded is there after a loss of power."""

from dataclasses import replace

import pytest

from stator_core.features.backups.archive.timelines import Moment, RetainedPoint
from stator_core.features.backups.archive.unsure_times import Unsure
from stator_core.model.formats import item_format
from stator_node.features.backups.archive.management.record import (
    UNKNOWN_HOME,
    ArchiveRecord,
    Home,
    TimelineRecord,
)
from stator_node.interfaces import StorageFailed
from stator_node.memory import MemoryItemStore
from support.engine.scripted_links import music

LINE, COPY = "owner/line", "pins/owner/backup"
POINT = RetainedPoint("backup", Moment(LINE, 50), 40, music(), {"a": 1}, 60)


@pytest.fixture
def disk():
    return MemoryItemStore()


def after_a_crash(disk):
    disk.lose_power()
    return ArchiveRecord(disk)


def test_every_part_of_the_record_is_durable(disk):
    record, spans = ArchiveRecord(disk), (Unsure(1, 2, 3),)
    assert (record.owner, record.is_lost, record.wary_seconds) == ("", False, 0)
    record.save_owner("owner", is_lost=True)
    record.save_claims([(7, 8)], 9.0)
    record.save_timeline(TimelineRecord(LINE, POINT.table))
    record.change_timeline(LINE, days=3)
    record.change_timeline(LINE, unsure=spans)
    record.save_retained_point(POINT)
    record.save_retained_point(replace(POINT, name="a"))
    record.remove_retained_point("a")

    for it in (record, after_a_crash(disk)):
        assert (it.owner, it.is_lost, it.claims, it.wary_seconds) == ("owner", True, [(7, 8)], 9)
        assert (it.timelines[LINE].days, it.unsure_of(LINE)[0].until) == (3, spans[0].until)
        assert (it.retained_points, it.unpinned) == ({"backup": POINT}, {"pins/owner/a": "a"})
        assert it.retained_points["backup"].moment.stamp == 50

    record.remove_timeline(LINE)
    record.forget_copy("pins/owner/a")
    for it in (record, after_a_crash(disk)):
        assert it.timelines == it.unpinned == {}


@pytest.mark.parametrize("timeline, to_delete", [(LINE, []), ("other/line", [COPY])])
def test_a_point_that_takes_a_released_ones_name_does_not_go_with_its_copy(
    disk, timeline, to_delete
):
    record, again = ArchiveRecord(disk), replace(POINT, moment=Moment(timeline, 70))
    record.save_owner("owner")
    record.save_retained_point(POINT)
    record.remove_retained_point("backup")
    record.save_retained_point(again)
    assert list(record.unpinned) == to_delete

    record.forget_copy(COPY)
    assert after_a_crash(disk).retained_points == {"backup": again}


def test_a_pool_without_an_owner_has_no_copy_to_delete(disk):
    record = ArchiveRecord(disk)
    record.save_retained_point(POINT)
    record.remove_retained_point("backup")
    assert record.unpinned == after_a_crash(disk).unpinned == {}


def test_a_change_that_the_disk_refuses_is_not_kept_in_memory(disk):
    record = ArchiveRecord(disk)
    record.save_timeline(TimelineRecord(LINE, POINT.table))
    disk.fail_with = "full"
    record.change_timeline(LINE, days=0)
    with pytest.raises(StorageFailed):
        record.change_timeline(LINE, days=1)
    assert record.timelines[LINE].days == 0


def test_a_record_of_another_version_is_refused(disk):
    key = b"archive/owner"
    disk.write([("meta", key, item_format.encode(key, b'{"version":2}', 13, 0))], sync=True)
    with pytest.raises(ValueError, match="not of version 1"):
        ArchiveRecord(disk)


def test_former_owners_sharing_and_stores_are_durable_and_no_change_undoes_another(disk):
    record, home = ArchiveRecord(disk), Home("here", "s3", has_archive=True)
    assert (record.owners, record.stores, record.home, record.is_shared) == ((), [], None, False)
    record.save_owner("owner")
    record.save_claims([], 0)
    for it in (record, after_a_crash(disk)):
        assert (it.owners, it.is_lost, it.spares_former) == (("owner",), False, False)
        assert (it.home, it.is_shared) == (None, False)

    record.save_former_owners(["former"], spares=True)
    record.save_owner("owner", is_lost=True)
    record.save_sharing(9.0, home, is_shared=True)
    record.save_claims([(7, 8)], 5.0)
    record.save_stores(["store"])
    for it in (record, after_a_crash(disk)):
        assert (it.owners, it.spared_owners) == (("owner", "former"), ("former",))
        assert (it.home, it.is_shared, it.stores) == (home, True, ["store"])

    record.save_former_owners(["former"], spares=False)
    for it in (record, after_a_crash(disk)):
        assert (it.former_owners, it.spared_owners, it.is_lost) == (("former",), (), True)


def test_an_inherited_points_copy_is_deleted_under_its_former_owner(disk):
    record = ArchiveRecord(disk)
    record.save_owner("heir")
    record.save_former_owners(["owner"], spares=True)
    record.save_retained_point(POINT)
    record.remove_retained_point("backup")
    assert after_a_crash(disk).unpinned == {COPY: "backup"}


def test_a_forgotten_point_leaves_no_trace(disk):
    record = ArchiveRecord(disk)
    record.save_retained_point(POINT)
    record.forget_retained_point("backup")
    for it in (record, after_a_crash(disk)):
        assert it.retained_points == it.unpinned == {}


def test_a_tables_new_revision_is_recorded_though_nothing_else_has_changed(disk):
    record = ArchiveRecord(disk)
    record.save_timeline(TimelineRecord(LINE, POINT.table))
    record.change_timeline(LINE, table=POINT.table.changed(revision=9))
    assert after_a_crash(disk).timelines[LINE].table.revision == 9


@pytest.mark.parametrize(
    "last, has_archive, may_share",
    [
        (None, False, False),
        (Home("there", "other"), False, False),
        (Home("there", "s3"), False, True),
        (UNKNOWN_HOME, False, True),
        (UNKNOWN_HOME, True, False),
    ],
)
def test_a_directory_that_has_run_elsewhere_may_share_its_archive(last, has_archive, may_share):
    assert Home("here", "s3", has_archive).may_share_with(last) is may_share
