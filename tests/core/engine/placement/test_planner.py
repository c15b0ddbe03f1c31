"""The planner as a whole: the same answer to the same question, the urgent first, ids used once."""

from __future__ import annotations

from dataclasses import replace

from stator_core.engine.placement.planner import decide
from stator_core.engine.placement.types import (
    AddLearner,
    Configuration,
    CreatePartition,
    SplitPartition,
    TableSpecification,
    TransferLeader,
)
from support.engine.placement_world import GIB, PlannedCluster
from support.engine.plans import explain, plan

SIX = {"a1": "a", "a2": "a", "b1": "b", "b2": "b", "c1": "c", "c2": "c"}


def busy_world() -> PlannedCluster:
    """A table to make, one that lost a replica and is too big, one that is led unevenly."""
    world = PlannedCluster(SIX)
    world.tables[1] = TableSpecification("Table1", 1, "CREATING", partitions_on_creation=2)
    (group,) = world.table("a1 b1 c1", identifier=2)
    group.size_bytes = 20 * GIB
    world.table("a1 b1 c2", identifier=3)
    world.table("a1 b1 c2", identifier=4)
    world.fail("c1", seconds_ago=700)
    return world


def test_an_empty_world_needs_nothing() -> None:
    world = PlannedCluster({})

    assert plan(world.specification(), world.observation(), world.now) == ()
    assert explain(world.specification(), world.observation(), world.now) == ()


def test_the_same_world_in_any_order_gets_the_same_plan() -> None:
    world = busy_world()
    specification, observation = world.specification(), world.observation()
    mirrored = replace(
        observation, nodes=observation.nodes[::-1], replicas=observation.replicas[::-1]
    )

    assert decide(specification, observation, world.now) == decide(
        replace(specification, tables=specification.tables[::-1]), mirrored, world.now
    )


def test_a_lost_replica_comes_before_a_split() -> None:
    world = busy_world()
    actions = plan(world.specification(), world.observation(), world.now)
    of_table_2 = [a for a in actions if getattr(a, "table_identifier", None) == 2]

    assert [type(action) for action in of_table_2] == [AddLearner]


def test_tables_do_not_wait_for_each_other() -> None:
    world = busy_world()
    actions = plan(world.specification(), world.observation(), world.now)

    assert {type(action) for action in actions} >= {CreatePartition, AddLearner, TransferLeader}


def test_new_ids_are_above_all_that_is_seen_in_flight_or_on_record() -> None:
    world = PlannedCluster(SIX)
    first, second = world.table("a1 b1 c1", identifier=1), world.table("a2 b2 c2", identifier=2)
    for group in (*first, *second):
        group.size_bytes = 20 * GIB
    observation = replace(world.observation(), next_partition_id=1)
    actions = plan(world.specification(), observation, world.now)
    assert sorted(a.child_id for a in actions if isinstance(a, SplitPartition)) == [3, 4]

    in_flight = tuple(a for a in actions if isinstance(a, SplitPartition) and a.child_id == 4)
    world.start(in_flight)
    observation = replace(world.observation(), next_partition_id=1)
    (other,) = plan(world.specification(), observation, world.now)
    assert isinstance(other, SplitPartition)
    assert other.child_id == 5


def test_what_is_not_done_is_explained() -> None:
    world = busy_world()
    reasons = explain(world.specification(), world.observation(), world.now)

    assert ("partition 1 of Table2", "waits: one change of a partition at a time") in [
        (reason.subject, reason.text) for reason in reasons
    ]


def test_a_plan_tells_whether_any_partition_lacks_a_good_copy() -> None:
    def lacks() -> bool:
        return decide(world.specification(), world.observation(), world.now).lacks_copies

    world = PlannedCluster(SIX)
    (group,) = world.table("a1 b1 c1")
    world.tables[2] = TableSpecification("New", 2, "CREATING")
    world.fail("c2")
    assert not lacks()

    group.rebuilding.add(3)
    assert lacks()
    group.rebuilding.clear()
    world.fail("c1")
    assert lacks()
    world.fail("b1")
    assert lacks(), "without a leader too"


def test_a_living_table_is_repaired_before_a_kept_one() -> None:
    world = PlannedCluster(SIX)
    world.table("a1 b1", is_deleted=True)
    world.table("a1 b1", identifier=2)

    actions = plan(world.specification(), world.observation(), world.now)

    assert [each.table_identifier for each in actions if isinstance(each, AddLearner)] == [2, 1]


def without_key(world: PlannedCluster, identifier: int):
    """Return the decision while this deleted table lacks its key."""
    others = tuple(each for key, each in world.tables.items() if key != identifier)
    wanted = replace(world.specification(), tables=others, keyless_tables=frozenset({identifier}))
    return decide(wanted, world.observation(), world.now)


def test_the_leader_of_a_keyless_table_holds_up_no_other_tables_drain() -> None:
    world = PlannedCluster(SIX)
    world.table("a1 b1 c1")
    world.table("b1 a1 c1", identifier=2)
    world.machines["a1"].is_draining = True

    decision = without_key(world, 1)

    assert [(type(it), it.table_identifier) for it in decision.actions] == [(AddLearner, 2)]
    assert any("stator purge" in each.text for each in decision.reasons)


def test_the_unfinished_copy_of_a_keyless_table_holds_up_no_repair() -> None:
    world = PlannedCluster(SIX, Configuration(moves_per_node_max=1))
    world.table("a1 b1")
    (copy,) = plan(world.specification(), world.observation(), world.now)
    world.add(copy)
    world.table("a1 b1", identifier=2)

    actions = without_key(world, 1).actions

    assert [each.table_identifier for each in actions if isinstance(each, AddLearner)] == [2]


def test_a_kept_table_without_a_majority_says_how_to_end_the_wait() -> None:
    world = PlannedCluster(SIX)
    world.table("a1 b1 c1", is_deleted=True)
    world.table("a1 b1 c1", identifier=2)
    world.fail("a1", seconds_ago=60)
    world.fail("b1", seconds_ago=60)

    reasons = explain(world.specification(), world.observation(), world.now)

    assert [it.subject for it in reasons if "stator purge" in it.text] == ["partition 1 of Table1"]
