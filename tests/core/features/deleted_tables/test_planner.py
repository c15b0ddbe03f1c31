"""Which kept tables give their room to a short disk, or to a replica."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.engine.placement.types import Unplaced
from stator_core.features.deleted_tables.disks import Disk
from stator_core.features.deleted_tables.planner import Observed, early_purges
from support.deleted_tables.kept_sizes import GIB, KIB, MIB, in_turn

LIVING = 999
LEAVING = Disk("z", 10 * GIB, GIB, is_draining=True)


def lacking(size, node="a"):
    return Disk(node, 2 * GIB - size, GIB)


def purged(kept, *disks, **more):
    plan = early_purges(Observed(kept, 0, disks, **more))
    return {kept.index(each): type(why).__name__ for each, why in plan.items()}


def waiting(purpose, identifier=LIVING, **lacks):
    nodes = tuple((node, 2 * GIB + size) for node, size in lacks.items())
    return [Unplaced(identifier, purpose, nodes)]


def test_the_tables_beyond_the_limit_go():
    assert len(early_purges(Observed(in_turn([KIB] * 1_009), 2_000))) == 9


def test_the_oldest_on_the_short_disk_go():
    kept = in_turn([MIB], nodes="b") + in_turn([2 * MIB, MIB, 3 * MIB], first=2)
    assert purged(kept, lacking(3 * MIB), lacking(0, "b")) == {1: "DiskShort", 2: "DiskShort"}


def test_small_tables_that_have_filled_the_disk_go_before_an_older_large_one():
    assert set(purged(in_turn([GIB, MIB, MIB, MIB]), lacking(2 * MIB))) == {1, 2}


@given(st.lists(st.integers(1, GIB // 16), min_size=1, max_size=12), st.data())
def test_enough_go_and_none_without_need(sizes, data):
    lack, coming = (data.draw(st.integers(0, sum(sizes))) for _ in range(2))
    disks = [lacking(lack, node) for node in "abc"]
    plan = purged(in_turn(sizes, nodes="abc"), *disks, coming_bytes=dict.fromkeys("abc", coming))
    gone = [sizes[each] for each in plan]
    assert sum(gone) + coming >= lack
    assert all(sum(gone) + coming - each < lack for each in gone)


@pytest.mark.parametrize("lack, gone", [(GIB // 2, {2}), (GIB, {1, 2})])
def test_where_nothing_is_enough_those_stay_that_make_no_difference(lack, gone):
    assert set(purged(in_turn([KIB, MIB, 100 * MIB]), lacking(lack))) == gone


def test_a_draining_disk_gets_its_room_by_the_drain():
    assert not purged(in_turn([GIB]), replace(lacking(MIB), is_draining=True))


@pytest.mark.parametrize(
    "purpose, why", [("creation", "DiskShort"), ("repair", "DiskShort"), ("drain", "PoolShrinks")]
)
def test_a_replica_gets_room_on_one_node_where_purges_can_make_it(purpose, why):
    kept = in_turn([MIB]) + in_turn([GIB] * 2, first=2, nodes="b")
    disks = lacking(0), lacking(0, "b"), LEAVING
    assert purged(kept, *disks, unplaced=waiting(purpose, a=2 * MIB, b=GIB)) == {1: why}
    assert not purged(kept, *disks, unplaced=waiting(purpose, a=2 * MIB, b=3 * GIB))


def test_a_kept_table_that_fits_nowhere_goes_only_for_a_drain():
    kept, drain = in_turn([GIB], nodes="z"), waiting("drain", 1, a=MIB)
    assert purged(kept, lacking(0), LEAVING, unplaced=drain) == {0: "PoolShrinks"}
    assert not purged(kept, lacking(0), LEAVING, unplaced=drain, coming_bytes={"a": MIB})
    assert not purged(kept, lacking(0), unplaced=drain)
    assert not purged(kept, LEAVING, unplaced=drain)
    assert not purged(kept, lacking(0), LEAVING, unplaced=waiting("repair", 1, a=MIB))
