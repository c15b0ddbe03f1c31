"""Which ranges of a large column are compacted, and when each zone may begin."""

import pytest

from stator_core.engine import housekeeping
from stator_core.engine.housekeeping import MIB, Column, Mode, TableFile, WriteBuffer

ZONES = ("a", "b", "c")


def key(number):
    return number.to_bytes(2, "big")


def file(level, first, last, size, values=0, tombstones=0, ranges=()):
    def share_below(at):
        return (int.from_bytes(at[:2], "big") - first) / (last + 1 - first)

    ranges, name = [(key(start), key(end)) for start, end in ranges], f"{level}{first:05}.sst"
    return TableFile(
        name, level, key(first), key(last), size, values, tombstones, ranges, share_below
    )


def large_column(*newer, **buffer):
    """A hundred files of 64 MiB, each with a hundred of the numbers that stand for keys."""
    oldest = [file(6, first, first + 99, 64 * MIB, 60_000) for first in range(0, 10_000, 100)]
    return Column([*oldest, *newer], WriteBuffer(**buffer))


@pytest.mark.parametrize("mode", Mode)
def test_a_column_without_garbage_is_left_alone(mode):
    assert large_column().steps(mode) == []


def test_only_the_files_of_a_deleted_table_are_compacted_a_few_at_a_time():
    column = large_column(file(0, 0, 9_999, MIB, ranges=[(1_000, 2_000)]))

    steps = column.steps(Mode.BUSY)

    assert [each.last for each in steps] == [key(1_399), key(1_799), key(1_999)]
    assert steps[0].first > key(999)
    assert column.garbage_bytes == 640 * MIB


def test_what_was_written_after_a_range_deletion_is_not_garbage():
    files = [file(5, 0, 99, 1_000, ranges=[(0, 100)]), file(0, 0, 99, 64 * MIB, 60_000)]

    assert Column(files, WriteBuffer()).garbage_bytes == 0


@pytest.mark.parametrize("last, steps", [(9_999, 0), (99, 1)])
def test_tombstones_are_compacted_where_they_are_dense(last, steps):
    column = large_column(file(0, 0, last, MIB, tombstones=50_000))

    assert len(column.steps(Mode.CALM)) == steps


@pytest.mark.parametrize("end, is_flushed", [(1, False), (100, True)])
def test_a_buffer_is_flushed_for_a_deletion_that_frees_much(end, is_flushed):
    assert large_column(deleted_ranges=[(key(0), key(end))]).needs_flush(Mode.BUSY) == is_flushed


@pytest.mark.parametrize("lost_seconds, steps", [(0.05, 0), (2, 1)])
def test_reads_cause_a_compaction_once_they_have_lost_what_it_costs(lost_seconds, steps):
    assert len(large_column().steps_for_reads(key(10), key(20), lost_seconds)) == steps


def test_no_two_zones_may_begin_a_step_at_once_and_none_waits_long():
    for now in (1_800_000_000 + eighth / 8 for eighth in range(100)):
        waits = {zone: housekeeping.seconds_until_slot(now, zone, ZONES) for zone in ZONES}

        assert list(waits.values()).count(0) <= 1
        for zone, wait in waits.items():
            assert wait < 5
            assert housekeeping.seconds_until_slot(now + wait, zone, ZONES) == 0
        assert housekeeping.seconds_until_slot(now, "a", []) == 0


@pytest.mark.parametrize("megabytes", [1, 64, 65, 300])
def test_a_step_ends_before_the_third_zone_begins_it_on_a_disk_of_25_mb_a_second(megabytes):
    for now in (1_800_000_000 + eighth / 8 for eighth in range(300)):
        waits = [housekeeping.seconds_until_slot(now, it, ZONES, megabytes << 20) for it in ZONES]

        assert min(waits) + megabytes / 25 < max(waits)
