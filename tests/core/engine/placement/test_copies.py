"""A pool in fewer zones has a copy in each, and a large pool's system partition has five."""

from __future__ import annotations

import random
from collections import Counter
from itertools import combinations

import pytest

from stator_core.engine.placement.planner import decide
from stator_core.engine.placement.types import (
    AddLearner,
    CreatePartition,
    Decision,
    TableSpecification,
)
from support.engine.placement_world import Group, Machine, PlannedCluster

NINE = "a1 a2 a3 b1 b2 b3 c1 c2 c3"


def pool(nodes: str, *system: str) -> tuple[PlannedCluster, Group]:
    """Further placements than the first are those of the tokens' own partitions."""
    world = PlannedCluster({name: name[0] for name in nodes.split()})
    return world, world.table(*system, identifier=0, tokens_start=1 << 63)[0]


def decided(world: PlannedCluster) -> Decision:
    return decide(world.specification(), world.observation(), world.now)


def settle(world: PlannedCluster, watch=lambda: None) -> Decision:
    for _ in range(60):
        if not (decision := decided(world)).actions:
            return decision
        world.run(decision.actions)
        world.tick()
        watch()
    raise AssertionError(f"it does not come to rest: {decision}")


def join(world: PlannedCluster, nodes: str) -> None:
    world.machines |= {name: Machine(name[0]) for name in nodes.split()}


def voters(group: Group) -> list[str]:
    return sorted(voter.node_id for voter in group.descriptor.voters)


def zones(group: Group) -> str:
    return "".join(name[0] for name in voters(group))


def spread(group: Group) -> list[int]:
    return sorted(Counter(zones(group)).values())


def large() -> tuple[PlannedCluster, Group]:
    return pool(NINE, "a1 a2 b1 b2 c1")


@pytest.mark.parametrize(
    "nodes, system, first",
    [
        ("a1", "a1", "a"),
        ("a1 a2 a3", "a1", "a"),
        ("a1 b1", "a1 b1", "ab"),
        ("a1 a2 b1", "a1 b1", "ab"),
    ],
)
def test_a_pool_born_in_fewer_zones_has_a_copy_in_each_and_grows_to_three(nodes, system, first):
    world, _ = pool(nodes, system)
    world.tables[1] = TableSpecification("Music", 1, "CREATING", partitions_on_creation=8)

    assert settle(world).lacks_copies
    assert world.tables[1].status == "ACTIVE"
    assert {zones(group) for group in world.groups.values()} == {first}

    join(world, "b2 c1")

    assert not settle(world).lacks_copies
    assert {zones(group) for group in world.groups.values()} == {"abc"}


def test_moving_the_system_partition_of_a_pool_in_two_zones_adds_no_copies():
    world, system = pool("a1 a2 b1", "a1 b1")
    (other,) = world.table("a2 b1")
    world.machines["a1"].is_draining = True
    for _ in range(8):
        world.start(decided(world).actions)
        for flight in list(world.pending):
            world.finish(flight)
        assert other.descriptor.node_ids == {"a2", "b1"}
        assert not any(
            isinstance(it, AddLearner) for it in decided(world).actions if system.descriptor.joint
        )
        world.tick()
        world.replicate(system)

    assert voters(system) == ["a2", "b1"]


def test_a_silent_zone_of_a_pool_in_two_zones_makes_no_partition_of_one_voter():
    world, _ = pool("a1 b1", "a1 b1")
    world.tables[1] = TableSpecification("Music", 1, "CREATING")
    world.fail("b1", seconds_ago=3_600)

    assert not any(isinstance(action, CreatePartition) for action in decided(world).actions)


def test_a_pool_that_has_had_three_copies_keeps_them_when_a_zone_is_given_up():
    world, system = pool("a1 a2 b1 c1", "a1 b1 c1")
    world.fail("c1", seconds_ago=20)
    world.machines["c1"].replace_now = True
    settle(world)

    assert voters(system) == ["a1", "a2", "b1"]


def test_at_nine_nodes_the_system_partition_and_the_tokens_get_five_voters_and_tables_do_not():
    world, system = pool(NINE.removesuffix(" c3"), "a1 b1 c1", "a1 b1 c1")
    (table,) = world.table("a1 b1 c1")
    settle(world)
    assert zones(system) == "abc"

    join(world, "c3")
    decision = settle(world)

    assert [spread(group) for group in world.groups.values()] == [[1, 2, 2], [1, 2, 2], [1, 1, 1]]
    assert (decision.reasons, decision.lacks_copies) == ((), False)
    assert zones(table) == "abc"


def test_nine_nodes_that_cannot_spread_five_voters_keep_three():
    world, system = pool("a1 a2 a3 a4 a5 a6 a7 b1 c1", "a1 b1 c1")

    assert not settle(world).lacks_copies
    assert zones(system) == "abc"


@pytest.mark.parametrize("lost", list(combinations(["a1", "a2", "b1", "b2", "c1"], 2)))
def test_two_of_five_voters_that_are_given_up_are_replaced_and_it_stays_at_five(lost):
    world, system = large()
    for name in lost:
        world.fail(name, seconds_ago=20)
        world.machines[name].replace_now = True
    counts = set()
    decision = settle(world, lambda: counts.add(len(voters(system))))

    assert counts == {5}
    assert spread(system) == [1, 2, 2]
    assert not decision.lacks_copies
    assert all(world.machines[name].is_removed for name in lost)


def test_a_silent_voter_of_five_is_awaited_and_counts_as_a_lacking_copy():
    world, _ = large()
    world.fail("a2", seconds_ago=20)
    decision = decided(world)

    assert (decision.actions, decision.lacks_copies) == ((), True)


@pytest.mark.parametrize("zone", "ac")
def test_five_voters_move_out_of_a_dead_zone_and_spread_again_when_it_returns(zone):
    world, system = large()
    names = [f"{zone}{number}" for number in (1, 2, 3)]
    for name in names:
        world.fail(name, seconds_ago=3_600)
    settle(world)
    assert spread(system) == [2, 3]
    assert zone not in zones(system)

    for name in names:
        world.machines[name].is_up = True
    settle(world)

    assert spread(system) == [1, 2, 2]


@pytest.mark.parametrize("drained", ["c1", "a2", "a1 b1 c1", "a1 b3 c3"])
def test_a_drain_below_nine_nodes_takes_it_back_to_three_for_good(drained):
    world, system = large()
    for name in drained.split():
        world.machines[name].is_draining = True
    decision = settle(world)

    assert zones(system) == "abc"
    assert not decision.lacks_copies
    assert all(world.machines[name].is_removed for name in drained.split())


def test_a_drained_node_that_falls_silent_does_not_count_towards_nine():
    world, system = pool(NINE, "a1 b1 c1")
    world.machines["c3"].is_draining = True
    world.fail("c3")
    settle(world)

    assert zones(system) == "abc"


@pytest.mark.parametrize("drained", ["a1", "c1"])
def test_a_drain_that_leaves_nine_nodes_keeps_five_voters(drained):
    world, system = large()
    join(world, "c4")
    world.machines[drained].is_draining = True
    counts = set()
    settle(world, lambda: counts.add(len(voters(system))))

    assert counts == {5}
    assert spread(system) == [1, 2, 2]
    assert drained not in voters(system)


@pytest.mark.parametrize("seed", range(20))
def test_whatever_is_lost_added_or_drained_no_zone_is_left_with_a_majority(seed):
    chance = random.Random(seed)
    world, system = pool(NINE, "a1 b1 c1", "a1 b1 c1")
    world.table(*["a1 b1 c1"] * chance.randrange(1, 8))
    for number in range(4, 12):
        settle(world)
        assert spread(system) in ([1, 1, 1], [1, 2, 2])
        staying = [name for name, machine in world.machines.items() if not machine.is_removed]
        assert len(voters(system)) == 5 or len(staying) < 9
        name = chance.choice(staying)
        if chance.random() < 0.7 or sum(each[0] == name[0] for each in staying) == 1:
            join(world, f"{name[0]}{number}")
        if chance.random() < 0.5:
            world.machines[name].is_draining = True
        else:
            world.fail(name, seconds_ago=20)
            world.machines[name].replace_now = True
