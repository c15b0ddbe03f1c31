"""The formula of docs/backups/cost.md."""

from stator_core.features.backups.archive.schedule import ArchivedLoad, requests_per_day

SLOW, IDLE = ArchivedLoad(100, 0.5), ArchivedLoad(5_000, 0)


def test_idle_tables_add_nothing():
    assert requests_per_day([IDLE], 100) == 2_000
    assert requests_per_day([SLOW, IDLE], 3) == requests_per_day([SLOW], 3) == 147_010


def test_nodes_count_only_as_far_as_writes_keep_them_busy():
    assert requests_per_day([SLOW], 100) == requests_per_day([SLOW], 3)
    assert requests_per_day([ArchivedLoad(1, 0.5)], 3) == 46_156
    assert 100 * 43_200 < requests_per_day([ArchivedLoad(1_000, 500)], 100) < 106 * 43_200


def test_a_hot_partition_writes_a_segment_in_each_round():
    cool, hot = (requests_per_day([ArchivedLoad(1, units)], 1) for units in (64, 65))
    assert 43_000 < hot - cool < 43_400
