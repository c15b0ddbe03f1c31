"""Whatever the archive manager has recorded is there after a loss of power."""

from dataclasses import replace

import pytest

from stator_core.features.backups.archive.timelines import Moment, RetainedPoint
from stator_core.features.backups.archive.unsure_times import Unsure
from stator_core.model.formats import item_format
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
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
