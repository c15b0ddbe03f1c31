"""The formula of docs/backups/cost.md."""

import itertools

import pytest

from stator_core.features.backups.archive.schedule import (
    ArchivedLoad,
    days_between_bases,
    kept_bytes,
    probes_per_day,
    requests_per_day,
)

SLOW, IDLE = ArchivedLoad(100, 0.5), ArchivedLoad(5_000, 0)
BASE_SECONDS, CHANGE_SECONDS = 1, 5  # to restore a gigabyte


def test_idle_tables_add_nothing():
    assert requests_per_day([IDLE], 100) == 2_000
    assert requests_per_day([SLOW, IDLE], 3) == requests_per_day([SLOW], 3) == 146_976


def test_nodes_count_only_as_far_as_writes_keep_them_busy():
    assert requests_per_day([SLOW], 100) == requests_per_day([SLOW], 3)
    assert requests_per_day([ArchivedLoad(1, 0.5)], 3) == 46_122
    assert 100 * 43_200 < requests_per_day([ArchivedLoad(1_000, 500)], 100) < 106 * 43_200


def test_partitions_that_are_often_idle_take_a_bundle_every_four_seconds():
    assert requests_per_day([SLOW], 3, 5) == requests_per_day([SLOW], 3, 4) == 82_176


def test_only_a_clusters_nodes_probe_the_store():
    assert (probes_per_day(1), probes_per_day(3)) == (0, 8_640)


@pytest.mark.parametrize("interval", [2, 5])
def test_requests_grow_about_as_the_writes_do(interval):
    """Up to 900 writes a second at each leader."""
    loads = (ArchivedLoad(128, 128 * 1.25**step) for step in range(25))
    requests = [requests_per_day([each], 30, interval) for each in loads]
    assert all(more <= 1.25 * fewer for fewer, more in itertools.pairwise(requests))


def test_a_terabyte_with_5000_writes_a_second():
    table = ArchivedLoad(128, 5_000, 2_375, 1e12)
    assert requests_per_day([table], 30, 5) < 800_000 < 1_500_000 < requests_per_day([table], 30)
    assert [round(each / 1e12) for each in kept_bytes(table)] == [17, 37]
    assert kept_bytes(table._replace(write_units_per_second=0)) == (1e12, 0)


@pytest.mark.parametrize("base", [0, 1e6, 1e9, 1e12])
@pytest.mark.parametrize("daily", [1e3, 1e7, 1e9, 1e11, 1e12, 1e14])
def test_no_restore_takes_over_twice_as_long_as_from_a_daily_base(base, daily):
    def seconds(changes):
        return BASE_SECONDS * base + CHANGE_SECONDS * changes

    after_a_day = min(daily, max(base, 64 << 20))
    assert seconds(days_between_bases(base, daily, 35) * daily) <= 2.001 * seconds(after_a_day)


@pytest.mark.parametrize("base, window", [(1e12, 4), (1e12, 7), (1e13, 35)])
def test_a_deleted_item_leaves_in_time_though_a_large_base_takes_days(base, window):
    """The item is deleted as one base begins, so it stays a window after the next has ended."""
    writing_days = base / 10e6 / 86_400
    assert 2 * writing_days + days_between_bases(base, base / 100, window) < window
