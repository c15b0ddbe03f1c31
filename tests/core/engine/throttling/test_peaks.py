"""Warm throughput follows the peak."""

import pytest

from stator_core.engine.throttling.peaks import warmed
from support.table_bodies import active, create_body, provisioned_body, with_two_indexes

TABLE = active(create_body())


@pytest.mark.parametrize("table,rate", [(TABLE, 2_000), (active(provisioned_body()), 9_000)])
def test_nothing_changes_below_half_of_it_or_for_a_provisioned_table(table, rate) -> None:
    assert warmed(table, {(None, True): rate}) is table


def test_it_becomes_twice_the_peak_and_never_falls() -> None:
    warm = warmed(TABLE, {(None, True): 3_000.2})

    assert warm.warm_throughput == (12_000, 6_001)
    assert warmed(warm, {(None, True): 1}) is warm


def test_it_doubles_at_most_and_ends_at_the_quota() -> None:
    table, seen = TABLE, []
    for _ in range(5):
        table = warmed(table, {(None, True): 1e9})
        seen.append(table.warm_throughput[1])

    assert seen == [8_000, 16_000, 32_000, 40_000, 40_000]


def test_an_index_has_its_own_peak() -> None:
    warm = warmed(with_two_indexes(), {("by-b", False): 10_000})

    assert [each.warm_throughput for each in (warm, *warm.indexes)] == [None, None, (20_000, 4_000)]
