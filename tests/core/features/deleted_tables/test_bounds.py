"""Which kept tables are too many."""

from dataclasses import replace

from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.deleted_tables.bounds import SETTLE_SECONDS, beyond_limit
from support.deleted_tables.kept_sizes import GIB, KIB, MIB, in_turn

MUCH_LATER = 1e6


def evicted(kept, now=MUCH_LATER):
    return set(beyond_limit(kept, now))


@given(st.lists(st.integers(0, 100 * GIB), min_size=1, max_size=5))
def test_a_thousand_tables_stay_whatever_their_sizes(sizes):
    assert not evicted(in_turn((sizes * 1_000)[:1_000]))


def test_empty_namesakes_go_before_the_older_originals():
    originals, namesakes = in_turn([KIB] * 600), in_turn([0] * 600, first=601)
    assert evicted(originals + namesakes) == set(namesakes[:200])


def test_without_empty_tables_the_oldest_go():
    kept = in_turn([MIB] * 999 + [0] + [KIB] * 3)
    assert evicted(kept) == {kept[999], kept[0], kept[1]}


def test_the_teams_that_keep_most_give_way():
    few = in_turn([KIB] * 40, "few")
    many = [
        replace(kept, table=kept.table.changed(owner=team))
        for team in "uvwxy"
        for kept in in_turn([MIB] * 200, "few", first=50)
    ]
    gone = evicted(few + many)
    assert sorted(each.table.owner for each in gone) == sorted("uvwxy" * 8)


def test_a_table_of_unknown_size_stays():
    kept = in_turn([None] + [KIB] * 1_001)
    assert evicted(kept) == {kept[1]}


def test_a_table_is_not_taken_for_empty_before_its_last_writes_are_counted():
    kept = in_turn([KIB] * 1_000) + in_turn([0], first=2_000)
    assert not evicted(kept, now=2_000 + SETTLE_SECONDS - 1)
    assert evicted(kept, now=2_000 + SETTLE_SECONDS) == {kept[-1]}
