"""Which kept tables are too many, or too large together."""

from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.deleted_tables.bounds import beyond_bounds
from support.deleted_tables.kept_sizes import GIB, KIB, MIB, in_turn

CAPACITY = 100 * GIB
SIZES = st.integers(0, 36).flatmap(lambda bits: st.integers(1 << bits, 2 << bits))
CHURNS = st.builds(list.__mul__, st.lists(SIZES, min_size=1, max_size=5), st.integers(1, 55))


def evicted(kept, prefixes=()):
    return set(beyond_bounds(kept, prefixes, CAPACITY))


def test_a_table_goes_after_more_than_fifty_later_ones():
    kept = in_turn([KIB] * 54)
    assert evicted(kept) == set(kept[:3])


def test_a_table_goes_when_later_ones_take_a_tenth_of_the_pool():
    kept = in_turn([4 * GIB] * 5)
    assert evicted(kept) == set(kept[:2])


def test_a_table_of_half_the_pool_outlasts_one_successor():
    assert not evicted(in_turn([50 * GIB] * 2))


@given(CHURNS)
def test_tables_that_lived_together_are_all_kept(sizes):
    assert not evicted(in_turn(sizes[:200], created=0))


@given(CHURNS)
def test_a_churn_of_small_tables_never_evicts_a_large_one(sizes):
    kept = in_turn([16 * max(KIB, *sizes), *sizes])
    gone = evicted(kept)
    assert kept[0] not in gone
    assert len(kept) - len(gone) <= 200
    assert not evicted(set(kept) - gone)


@given(CHURNS)
def test_a_team_evicts_only_its_own(sizes):
    quiet, busy = in_turn(sizes[:1], "red.a"), in_turn(sizes, "blue.a", first=2)
    assert evicted(quiet + busy, ["blue."]) == evicted(busy)


def test_beyond_a_teams_count_the_smallest_go():
    kept = in_turn([MIB] * 199 + [KIB] * 3, created=0)
    assert evicted(kept) == set(kept[199:201])


def test_beyond_the_pools_count_the_teams_with_most_give_way():
    few = in_turn([KIB] * 40, "few", created=0)
    many = [it for name in "uvwxy" for it in in_turn([MIB] * 200, name, first=50, created=0)]
    gone = evicted(few + many, list("uvwxy"))
    assert sorted(each.table.name for each in gone) == sorted("uvwxy" * 8)


def test_a_table_of_unknown_size_stays():
    kept = in_turn([None] + [0] * 52)
    assert evicted(kept) == {kept[1]}
