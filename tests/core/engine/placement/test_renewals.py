"""Only the lost ranges of the tokens' home begin anew, and only their replicas are abandoned."""

from dataclasses import replace

import pytest

from stator_core.engine.partitions.descriptor import HashRange, merge, split
from stator_core.engine.placement.planner import decide
from stator_core.engine.placement.renewals import is_abandoned, lost_ranges, renewal_of
from stator_core.engine.placement.types import DeleteStray
from stator_core.engine.system_partition.records import TOKENS_START, first_state
from stator_core.model.keys.key_format import HASH_SPACE
from support.engine.placement_world import PlannedCluster

WHOLE = first_state(("a1", "b1", "c1")).descriptor
SYSTEM, HOME = split(WHOLE, TOKENS_START, 5)
LEFT, RIGHT = split(HOME, 3 << 62, 6)


def renewed(descriptor):
    return renewal_of(descriptor.range, 9, SYSTEM, [SYSTEM, HOME])


@pytest.mark.parametrize(
    "reported, given_up, lost",
    [
        ([WHOLE], [], []),
        ([SYSTEM, LEFT, RIGHT], [], []),
        ([SYSTEM, LEFT, RIGHT], [0], []),
        ([SYSTEM, LEFT, RIGHT], [6], [RIGHT]),
        ([SYSTEM, LEFT, RIGHT], [5, 6], [HOME]),
        pytest.param([SYSTEM, LEFT], [], [RIGHT], id="no survivor"),
        pytest.param([SYSTEM, WHOLE], [], [HOME], id="a system replica has missed the split"),
        pytest.param([SYSTEM, HOME, RIGHT], [5], [LEFT], id="the survivor has missed a split"),
        pytest.param([SYSTEM, HOME, LEFT], [], [RIGHT], id="a healthy replica has missed one"),
    ],
)
def test_what_is_given_up_or_unreported_is_lost(reported, given_up, lost):
    assert lost_ranges(reported[0], reported, [], given_up) == [each.range for each in lost]


def test_a_renewal_is_repeated_only_while_no_node_reports_it():
    renewal = renewed(HOME)

    assert lost_ranges(SYSTEM, [SYSTEM, HOME, renewal], [renewal], [5]) == []
    assert lost_ranges(SYSTEM, [SYSTEM, LEFT, RIGHT], [renewal], []) == [HOME.range]


def test_only_older_replicas_that_begin_within_a_renewal_are_abandoned():
    renewal = renewed(RIGHT)
    unknown_child = split(RIGHT, 7 << 61, 7)[1]
    new_child = split(renewal, 7 << 61, 10)[1]
    living = WHOLE, SYSTEM, HOME, LEFT, renewal, new_child, merge(LEFT, renewal)

    assert all(is_abandoned(each, [renewal]) for each in (RIGHT, unknown_child))
    assert not any(is_abandoned(each, [renewal]) for each in living)


def test_the_planner_destroys_abandoned_replicas_even_while_they_have_a_leader():
    world = PlannedCluster({"a1": "a", "b1": "b", "c1": "c"})
    system, home = world.table("a1 b1 c1", "b1 c1 a1", identifier=0, tokens_start=TOKENS_START)
    hashes = HashRange(TOKENS_START, HASH_SPACE)
    renewal = renewal_of(hashes, 3, system.descriptor, [home.descriptor])
    world.tables[0] = replace(world.tables[0], recorded=(renewal,))

    actions = decide(world.specification(), world.observation(), world.now).actions

    assert actions == (DeleteStray(2, 0, "a1", 3, is_abandoned=True),)
