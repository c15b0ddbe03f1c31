"""Tables are created once and deleted wholly, and strays are told from needed data."""

from __future__ import annotations

from dataclasses import replace

import pytest

from stator_core.engine.partitions.descriptor import HashRange, Replica, merge, split, with_learner
from stator_core.engine.placement.planner import decide
from stator_core.engine.placement.tables import even_ranges
from stator_core.engine.placement.types import (
    Action,
    CreatePartition,
    DeletePartition,
    DeleteStray,
    MarkTableActive,
    MarkTableDeleted,
    RemoveNode,
    TableSpecification,
)
from stator_core.model.keys.key_format import HASH_SPACE
from support.engine.member_changes import without_replica as without
from support.engine.placement_world import Machine, PlannedCluster
from support.engine.plans import explain, plan

THREE = {"a1": "a", "b1": "b", "c1": "c"}


def planned(world: PlannedCluster) -> tuple[Action, ...]:
    return plan(world.specification(), world.observation(), world.now)


def texts(world: PlannedCluster) -> list[str]:
    return [r.text for r in explain(world.specification(), world.observation(), world.now)]


def creating(machines: dict[str, str], partitions: int = 1) -> PlannedCluster:
    world = PlannedCluster(machines)
    world.tables[1] = TableSpecification("Music", 1, "CREATING", partitions_on_creation=partitions)
    return world


def test_even_ranges_hold_every_hash_once() -> None:
    ranges = even_ranges(3)

    assert ranges[0].start == 0
    assert ranges[-1].end == HASH_SPACE
    assert [one.end for one in ranges[:-1]] == [other.start for other in ranges[1:]]


def test_a_new_table_gets_its_partitions_a_replica_in_each_zone() -> None:
    world = creating({**THREE, "a2": "a"}, partitions=2)
    actions = planned(world)

    assert all(isinstance(action, CreatePartition) for action in actions)
    assert [action.descriptor.range for action in actions] == even_ranges(2)
    assert [action.descriptor.partition_id for action in actions] == [1, 2]
    nodes = [{r.node_id for r in action.descriptor.replicas} for action in actions]
    assert nodes == [{"a1", "b1", "c1"}, {"a2", "b1", "c1"}]


@pytest.mark.parametrize("more, third", [({}, "c1"), ({"c2": "c"}, "c2"), ({"d1": "d"}, "d1")])
def test_a_draining_node_gets_a_new_replica_only_if_it_would_otherwise_be_missing(more, third):
    world = PlannedCluster(THREE | more)
    world.table("a1 b1 c1")
    world.tables[2] = TableSpecification("New", 2, "CREATING", partitions_on_creation=1)
    world.machines["c1"].is_draining = True

    (created,) = (each for each in planned(world) if isinstance(each, CreatePartition))

    assert created.descriptor.node_ids == {"a1", "b1", third}


def test_a_draining_node_comes_before_a_silent_one_whose_zone_has_a_replica():
    world = PlannedCluster(THREE | {"b2": "b"})
    world.table("a1 b1 c1")
    world.tables[2] = TableSpecification("New", 2, "CREATING", partitions_on_creation=1)
    world.machines["c1"].is_draining = True
    world.fail("b2", seconds_ago=20)

    (created,) = (each for each in planned(world) if isinstance(each, CreatePartition))

    assert created.descriptor.node_ids == {"a1", "b1", "c1"}


def test_a_table_is_active_when_every_hash_has_a_leader() -> None:
    world = creating(THREE, partitions=2)
    first, _ = planned(world)
    world.run((first,))
    assert not any(isinstance(action, MarkTableActive) for action in planned(world))

    world.run(planned(world))
    assert planned(world) == (MarkTableActive(1),)
    world.run(planned(world))
    assert world.tables[1].status == "ACTIVE"


@pytest.mark.parametrize("rebuilding, is_active", [({3}, True), ({2, 3}, False)])
def test_a_table_is_not_active_while_only_a_leader_has_its_partition(rebuilding, is_active):
    world = creating(THREE)
    (first,) = planned(world)
    world.run((first,))
    world.groups[first.partition_id].rebuilding = rebuilding

    assert (MarkTableActive(1) in planned(world)) is is_active


def test_nothing_is_made_twice_while_the_first_is_in_flight() -> None:
    world = creating(THREE)
    world.start(planned(world))

    assert planned(world) == ()


def test_a_recorded_partition_is_asked_for_again_in_the_same_words() -> None:
    world = creating(THREE)
    (first,) = planned(world)
    assert isinstance(first, CreatePartition)
    world.tables[1] = replace(world.tables[1], recorded=(first.descriptor,))
    world.next_partition_id = 99

    assert planned(world) == (first,)


def test_a_partition_is_asked_for_again_if_its_only_created_replica_is_lost() -> None:
    world = creating(THREE)
    (first,) = planned(world)
    world.create(first)
    world.tables[1] = replace(world.tables[1], recorded=(first.descriptor,))
    group = world.groups[first.partition_id]
    world.fail(first.descriptor.replicas[0].node_id, seconds_ago=20)
    group.leader, group.rebuilding = None, {2, 3}

    assert first in planned(world)


def test_a_gap_in_an_active_table_is_told_and_never_filled() -> None:
    world = PlannedCluster(THREE)
    world.table("a1 b1 c1")
    for machine in world.machines.values():
        machine.held.clear()

    assert planned(world) == ()
    assert texts(world) == ["no leader is known for 1 ranges of hashes"]


@pytest.mark.parametrize("seconds", [3, 20])
def test_a_table_is_made_at_once_while_a_zone_is_silent_and_is_led_elsewhere(seconds: int) -> None:
    world = creating(THREE, partitions=3)
    world.fail("a1", seconds_ago=seconds)
    actions = planned(world)

    assert [action.descriptor.replicas[-1].node_id for action in actions] == ["a1"] * 3
    world.run(actions)
    assert MarkTableActive(1) in planned(world)


def test_a_silent_node_gets_no_new_replica_that_another_of_its_zone_can_take() -> None:
    world = creating({**THREE, "a2": "a"}, partitions=2)
    world.fail("a1", seconds_ago=3)

    assert all("a2" in action.descriptor.node_ids for action in planned(world))


def test_a_table_without_room_names_the_nodes_and_what_they_must_have_free() -> None:
    world = creating(THREE)
    world.machines["b1"].ballast_bytes = world.machines["c1"].ballast_bytes = 760 << 30

    (replica,) = decide(world.specification(), world.observation(), world.now).unplaced
    assert replica.free_bytes_by_node == (("b1", 250 << 30), ("c1", 250 << 30))


def test_a_table_waits_while_two_zones_are_silent() -> None:
    world = creating(THREE)
    world.fail("b1", seconds_ago=20)
    world.fail("c1", seconds_ago=20)

    assert planned(world) == ()
    assert texts(world) == ["waits for nodes: 1 of 3 replicas are placed"]


def test_a_node_that_is_given_up_gets_no_new_replica() -> None:
    world = creating(THREE)
    world.fail("c1", seconds_ago=20)
    world.tick(600)
    (action,) = planned(world)
    assert isinstance(action, CreatePartition)
    assert action.descriptor.node_ids == {"a1", "b1"}


def test_one_node_is_too_few_for_three_replicas() -> None:
    assert planned(creating({"a1": "a"})) == ()


def test_a_deleted_tables_partitions_go_then_the_table() -> None:
    world = PlannedCluster(THREE)
    world.table("a1 b1 c1", "a1 b1 c1", status="DELETING")
    actions = planned(world)

    assert actions == (
        DeletePartition(1, 1, ("a1", "b1", "c1")),
        DeletePartition(2, 1, ("a1", "b1", "c1")),
    )
    world.run(actions)
    assert planned(world) == (MarkTableDeleted(1),)
    world.run(planned(world))
    assert world.tables == {}


def test_a_node_that_comes_back_with_a_deleted_table_is_cleared() -> None:
    world = PlannedCluster(THREE)
    world.table("a1 b1 c1", status="DELETING")
    world.fail("c1")
    world.run(planned(world))
    world.run(planned(world))
    world.machines["c1"].is_up = True

    assert planned(world) == (DeletePartition(1, 1, ("c1",)),)


def test_an_unknown_tables_partitions_are_left_alone() -> None:
    world = PlannedCluster(THREE)
    world.table("a1 b1 c1")
    world.tables.clear()

    assert planned(world) == ()
    assert texts(world) == ["its table is unknown: it is left alone"]


def stray_on_d1(world: PlannedCluster) -> None:
    """A node that held a replica of partition 1 comes back after its group removed it."""
    group = world.groups[1]
    learning = with_learner(group.descriptor, "d1")
    world.machines["d1"] = Machine("a", held={1: (4, learning)})
    group.descriptor = without(learning, 4)


def test_a_replica_that_its_group_removed_is_thrown_away() -> None:
    world = PlannedCluster(THREE)
    world.table("a1 b1 c1")
    stray_on_d1(world)

    assert planned(world) == (DeleteStray(1, 1, "d1", 4),)
    world.run(planned(world))
    assert planned(world) == ()


def test_a_leader_that_has_applied_its_own_removal_is_thrown_away() -> None:
    """It knows as much as the group that lives on without it."""
    world = PlannedCluster(THREE)
    (group,) = world.table("a1 b1 c1")
    stray_on_d1(world)
    world.machines["d1"].held[1] = (4, group.descriptor)

    assert planned(world) == (DeleteStray(1, 1, "d1", 4),)


def test_a_leftover_stays_while_good_copies_are_few() -> None:
    world = PlannedCluster(THREE)
    (group,) = world.table("a1 b1 c1")
    stray_on_d1(world)
    group.last_index += 5_000
    group.applied[1] = group.last_index

    assert planned(world) == ()
    assert texts(world) == ["a leftover on d1 stays: too few good copies of its hashes"]


def test_a_merged_partitions_data_stays_on_members_that_still_have_to_merge() -> None:
    world = PlannedCluster(THREE)
    (group,) = world.table("a1 b1 c1")
    left, right = split(group.descriptor, 2**63, 2)
    group.descriptor = merge(left, right)
    world.machines["c1"].held[2] = (3, right)
    assert planned(world) == ()

    world.machines["d1"] = Machine("a", held={2: (4, with_learner(right, "d1"))})
    assert planned(world) == (DeleteStray(2, 1, "d1", 4),)


def test_what_missed_a_split_and_was_removed_goes_though_its_node_holds_the_child() -> None:
    world = PlannedCluster({**THREE, "c2": "c"})
    (group,) = world.table("a1 b1 c1")
    before = group.descriptor
    left, right = split(before, 2**63, 2)
    world.groups[2] = replace(group, descriptor=right, applied=dict(group.applied))
    world.tell_members(world.groups[2])
    group.descriptor = without(left, 3)
    world.machines["c1"].held[1] = (3, before)

    assert DeleteStray(1, 1, "c1", 3) in planned(world)


def test_what_missed_a_split_goes_if_the_child_needs_its_node_for_a_majority() -> None:
    world = PlannedCluster({**THREE, "c2": "c"})
    (group,) = world.table("a1 b1 c2")
    before = replace(group.descriptor, replicas=(*group.descriptor.replicas[:2], Replica(3, "c1")))
    left, right = split(before, 2**63, 2)
    world.groups[2] = replace(group, descriptor=right, applied=dict(group.applied))
    world.tell_members(world.groups[2])
    moved = (*left.replicas[:2], Replica(4, "c2"))
    group.descriptor = replace(left, replicas=moved, next_replica_id=5, members_epoch=4)
    group.applied[4] = group.last_index
    world.tell_members(group)
    world.fail("b1", seconds_ago=20)
    world.machines["c1"].held = {1: (3, before)}

    assert DeleteStray(1, 1, "c1", 3) in planned(world)


@pytest.mark.parametrize("behind, is_deleted", [(["b1"], True), (["b1", "c1"], False)])
def test_a_removed_replica_stays_until_most_voters_have_applied_its_removal(behind, is_deleted):
    world = PlannedCluster(THREE)
    world.table("a1 b1 c1")
    stray_on_d1(world)
    _, earlier = world.machines["d1"].held[1]
    seen = world.observation()
    reports = [
        replace(each, descriptor=earlier) if each.node_id in behind else each
        for each in seen.replicas
    ]

    actions = plan(world.specification(), replace(seen, replicas=tuple(reports)), world.now)

    assert actions == (DeleteStray(1, 1, "d1", 4),) * is_deleted


def test_what_missed_a_split_and_its_merge_goes_so_that_the_child_can_arrive() -> None:
    world = PlannedCluster({**THREE, "c2": "c"})
    (group,) = world.table("a1 b1 c1")
    left, before = split(group.descriptor, 2**63, 2)
    middle, child = split(before, 3 * 2**62, 3)
    world.groups[3] = replace(group, descriptor=child, applied=dict(group.applied))
    world.tell_members(world.groups[3])
    group.descriptor = merge(without(left, 3), without(middle, 3))
    world.machines["c1"].held = {1: (3, left), 2: (3, before)}
    assert DeleteStray(2, 1, "c1", 3) not in planned(world), "its left neighbour may take it over"

    world.machines["c1"].held = {2: (3, before)}
    assert DeleteStray(2, 1, "c1", 3) in planned(world)


def test_a_draining_node_leaves_only_when_it_holds_nothing() -> None:
    world = PlannedCluster(THREE)
    world.table("a1 b1 c1")
    world.machines["d1"] = Machine("a", is_draining=True)
    world.machines["c1"].is_draining = True

    assert planned(world) == (RemoveNode("d1"),)
    assert "leaves when it holds nothing; now 2" in texts(world)


def test_a_dead_node_is_forgotten_on_request_but_not_while_it_may_hold_the_last_copy() -> None:
    world = PlannedCluster({**THREE, "d1": "a"})
    world.table("a1 b1 c1")
    world.fail("d1", seconds_ago=20)
    assert planned(world) == ()
    world.machines["d1"].replace_now = True
    assert planned(world) == (RemoveNode("d1"),)

    for node_id in THREE:
        world.machines[node_id].held.clear()
    assert planned(world) == ()
    assert "stays: it may hold what nobody leads" in texts(world)


def test_ranges_that_are_recorded_are_not_made_again_beside() -> None:
    world = creating(THREE, partitions=2)
    first, _ = planned(world)
    assert isinstance(first, CreatePartition)
    world.run((first,))

    (second,) = planned(world)
    assert isinstance(second, CreatePartition)
    assert second.descriptor.range == HashRange(2**63, HASH_SPACE)


def test_of_many_new_tables_only_some_are_begun_at_a_time():
    world = PlannedCluster(THREE)
    for number in range(1, 101):
        world.tables[number] = TableSpecification(f"Table{number}", number, "CREATING")

    assert [each.table_identifier for each in planned(world)] == list(range(1, 49))
    assert texts(world).count("waits until other tables have their partitions") == 52
