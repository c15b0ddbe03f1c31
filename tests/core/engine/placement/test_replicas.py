"""Where replicas lie: what is lost is made anew, zones stay apart, nodes drain and even out."""

from __future__ import annotations

from dataclasses import replace

import pytest

from stator_core.engine.partitions.descriptor import with_learner
from stator_core.engine.placement.planner import decide
from stator_core.engine.placement.types import (
    Action,
    AddLearner,
    Configuration,
    PromoteLearner,
    RemoveReplica,
    TransferLeader,
    Unplaced,
)
from support.engine.member_changes import entering_joint
from support.engine.placement_world import GIB, PlannedCluster
from support.engine.plans import explain, plan

SIX = {"a1": "a", "a2": "a", "b1": "b", "b2": "b", "c1": "c", "c2": "c"}


def planned(world: PlannedCluster) -> tuple[Action, ...]:
    return plan(world.specification(), world.observation(), world.now)


def reasons(world: PlannedCluster) -> list[str]:
    found = explain(world.specification(), world.observation(), world.now)
    return [reason.text for reason in found]


def the_only(world: PlannedCluster) -> Action:
    (action,) = planned(world)
    return action


def test_a_whole_partition_is_left_alone() -> None:
    world = PlannedCluster(SIX)
    world.table("a1 b1 c1")

    assert planned(world) == ()
    assert reasons(world) == []


def test_a_dead_nodes_replica_is_replaced_in_its_zone_only_after_the_delay() -> None:
    world = PlannedCluster(SIX)
    world.table("a1 b1 c1")
    world.fail("c1", seconds_ago=599)
    assert planned(world) == ()

    world.tick(1)
    action = the_only(world)
    assert isinstance(action, AddLearner)
    assert action.node_id == "c2"


def test_a_person_may_ask_to_replace_a_dead_node_at_once() -> None:
    world = PlannedCluster(SIX)
    world.table("a1 b1 c1")
    world.fail("c1", seconds_ago=20)
    world.machines["c1"].replace_now = True

    assert isinstance(the_only(world), AddLearner)


def test_a_replacement_is_learner_then_joint_change_once_it_has_caught_up() -> None:
    world = PlannedCluster(SIX)
    (group,) = world.table("a1 b1 c1")
    world.fail("c1", seconds_ago=700)
    world.start(planned(world))
    world.finish(world.pending[0])
    world.tick()

    assert planned(world) == ()
    assert reasons(world) == ["the learner on c2 catches up; it replaces a lost replica"]

    world.replicate(group)
    action = the_only(world)
    assert isinstance(action, PromoteLearner)
    assert (action.replica_id, action.replaces) == (4, 3)
    world.run((action,))
    assert group.descriptor.node_ids == {"a1", "b1", "c2"}
    assert planned(world) == ()


def test_a_learner_goes_when_the_lost_replica_is_back() -> None:
    world = PlannedCluster(SIX)
    (group,) = world.table("a1 b1 c1")
    world.fail("c1", seconds_ago=700)
    world.run(planned(world))
    world.machines["c1"].is_up = True
    world.tick()
    world.replicate(group)

    action = the_only(world)
    assert isinstance(action, RemoveReplica)
    assert action.replica_id == 4


def test_a_learner_on_a_node_that_died_makes_way_for_another() -> None:
    world = PlannedCluster({**SIX, "c3": "c"})
    world.table("a1 b1 c1")
    world.fail("c1", seconds_ago=700)
    world.run(planned(world))
    world.fail("c2", seconds_ago=20)

    action = the_only(world)
    assert isinstance(action, RemoveReplica)
    world.run((action,))
    again = the_only(world)
    assert isinstance(again, AddLearner)
    assert again.node_id == "c3"


def test_zones_are_never_doubled_while_three_are_in_service() -> None:
    world = PlannedCluster({**SIX, "c2": "b"})
    world.table("a1 b1 c1")
    world.machines["c3"] = type(world.machines["c1"])("c")
    world.machines["c3"].ballast_bytes = 990 * GIB
    world.fail("c1", seconds_ago=700)

    assert planned(world) == ()
    assert reasons(world) == ["no node that replaces a lost replica has room in a free zone"]


def test_with_two_zones_left_a_lost_replica_goes_to_the_best_there_is() -> None:
    world = PlannedCluster({"a1": "a", "a2": "a", "b1": "b", "c1": "c"})
    world.table("a1 b1 c1")
    world.fail("c1", seconds_ago=700)

    action = the_only(world)
    assert isinstance(action, AddLearner)
    assert action.node_id == "a2"


def test_two_replicas_in_one_zone_part_when_a_third_zone_comes() -> None:
    world = PlannedCluster({"a1": "a", "a2": "a", "b1": "b"})
    (group,) = world.table("a1 a2 b1")
    assert planned(world) == ()

    world.machines["c1"] = type(world.machines["a1"])("c")
    world.run(planned(world))
    world.run(planned(world))
    assert group.descriptor.node_ids == {"a1", "b1", "c1"}


def test_two_replicas_never_share_a_node_whatever_is_lost() -> None:
    world = PlannedCluster({"a1": "a", "b1": "b", "c1": "c"})
    world.table("a1 b1 c1")
    world.fail("c1", seconds_ago=700)

    assert planned(world) == ()


def test_a_partition_without_a_leader_is_left_alone() -> None:
    world = PlannedCluster(SIX)
    world.table("a1 b1 c1")
    world.fail("c1", seconds_ago=700)
    world.fail("b1", seconds_ago=700)

    assert planned(world) == ()
    assert "no member says that it leads" in reasons(world)


def test_a_voter_leaves_only_if_good_copies_stay_in_the_majority() -> None:
    world = PlannedCluster(SIX)
    (group,) = world.table("a1 b1 c1")
    world.fail("c1", seconds_ago=700)
    world.run(planned(world))
    group.last_index += 5_000
    group.applied[1] = group.applied[4] = group.last_index

    assert planned(world) == ()
    assert reasons(world) == ["too few good copies to change its members"]


def test_a_joint_configuration_is_waited_for() -> None:
    world = PlannedCluster(SIX)
    (group,) = world.table("a1 b1 c1")
    learning = with_learner(group.descriptor, "c2")
    world.change(group, entering_joint(learning, 4, 3))
    world.replicate(group)

    assert planned(world) == ()
    assert reasons(world) == ["a joint configuration is being left"]


def test_a_drain_moves_leaders_then_replicas_then_lets_the_node_go() -> None:
    world = PlannedCluster({"a1": "a", "a2": "a", "b1": "b", "c1": "c"})
    world.table("a1 b1 c1", identifier=1)
    world.table("b1 a1 c1", identifier=2)
    world.machines["a1"].is_draining = True

    kinds = []
    for _ in range(6):
        actions = planned(world)
        kinds.append({type(action).__name__ for action in actions})
        world.run(actions)

    assert kinds == [
        {"TransferLeader"},
        {"AddLearner"},
        {"PromoteLearner"},
        {"RemoveNode"},
        set(),
        set(),
    ]


def test_a_leader_hands_over_before_its_replica_leaves() -> None:
    world = PlannedCluster(SIX)
    (group,) = world.table("a1 b1 c1")
    world.machines["a1"].is_draining = True
    world.run(planned(world))
    world.run(planned(world))
    group.leader, group.term = 1, group.term + 1

    assert isinstance(the_only(world), TransferLeader)


def test_a_lone_copy_moves_by_voting_together_for_a_moment() -> None:
    world = PlannedCluster({"a1": "a", "b1": "b"})
    (group,) = world.table("a1", replication=1)
    world.machines["a1"].is_draining = True
    kinds = []
    while actions := planned(world):
        kinds += [type(action).__name__ for action in actions]
        world.run(actions)

    moves = ["AddLearner", "PromoteLearner", "TransferLeader", "RemoveReplica", "RemoveNode"]
    assert kinds == moves
    assert group.descriptor.node_ids == {"b1"}


def test_a_voter_too_many_goes_the_lost_one_first() -> None:
    world = PlannedCluster(SIX)
    (group,) = world.table("a1 b1 c1 c2")
    world.fail("c1", seconds_ago=20)

    action = the_only(world)
    assert isinstance(action, RemoveReplica)
    world.run((action,))
    assert group.descriptor.node_ids == {"a1", "b1", "c2"}


def test_a_missing_voter_is_added_without_another_leaving() -> None:
    world = PlannedCluster(SIX)
    world.table("a1 b1")
    world.run(planned(world))

    action = the_only(world)
    assert isinstance(action, PromoteLearner)
    assert action.replaces is None


def test_a_full_node_gives_replicas_away_and_gets_none() -> None:
    world = PlannedCluster(SIX)
    (group,) = world.table("a1 b1 c1")
    group.size_bytes = GIB
    world.machines["a1"].ballast_bytes = 860 * GIB

    action = the_only(world)
    assert isinstance(action, AddLearner)
    assert action.node_id == "a2"
    world.machines["a2"].ballast_bytes = 800 * GIB
    assert planned(world) == ()
    assert reasons(world) == ["no node that relieves a full node has room in a free zone"]


def test_a_repair_without_room_names_the_node_and_what_it_must_have_free() -> None:
    world = PlannedCluster(SIX)
    (group,) = world.table("a1 b1 c1")
    group.size_bytes = GIB
    world.machines["a2"].ballast_bytes = world.machines["c2"].ballast_bytes = 850 * GIB
    world.fail("c1", seconds_ago=700)

    decision = decide(world.specification(), world.observation(), world.now)
    assert decision.unplaced == (Unplaced(1, "repair", (("c2", pytest.approx(151 * GIB)),)),)


def test_room_counts_what_is_still_being_copied() -> None:
    world = PlannedCluster({"a1": "a", "b1": "b", "c1": "c", "c2": "c"})
    for identifier in (1, 2):
        (group,) = world.table("a1 b1 c1", identifier=identifier)
        group.size_bytes = 300 * GIB
    world.configuration = Configuration(split_bytes=1_000 * GIB)
    world.machines["c2"].ballast_bytes = 400 * GIB
    world.fail("c1", seconds_ago=700)

    assert [type(action) for action in planned(world)].count(AddLearner) == 1
    assert "no node that replaces a lost replica has room in a free zone" in reasons(world)


@pytest.mark.parametrize("partitions, moves", [(1, 0), (2, 1), (3, 1)])
def test_nodes_of_a_zone_even_out_only_from_a_difference_of_two(partitions: int, moves) -> None:
    world = PlannedCluster({"a1": "a", "b1": "b", "c1": "c", "c2": "c"})
    for identifier in range(1, partitions + 1):
        world.table("a1 b1 c1", identifier=identifier)

    learners = [action for action in planned(world) if isinstance(action, AddLearner)]
    assert [action.node_id for action in learners] == ["c2"] * moves


def test_a_node_that_has_just_come_back_is_not_filled_by_choice() -> None:
    world = PlannedCluster({"a1": "a", "b1": "b", "c1": "c", "c2": "c"})
    for identifier in (1, 2):
        world.table("a1 b1 c1", identifier=identifier)
    world.machines["c2"].since = world.now - 10

    assert not any(isinstance(action, AddLearner) for action in planned(world))


def learners(world: PlannedCluster) -> list[tuple[int, str]]:
    return [(a.partition_id, a.node_id) for a in planned(world) if isinstance(a, AddLearner)]


def test_a_node_sends_only_so_many_replicas_at_a_time() -> None:
    world = PlannedCluster({**SIX, "c3": "c"})
    world.table(*["a1 b1 c1"] * 8, has_shards=True)
    world.fail("c1", seconds_ago=700)

    assert learners(world) == [(1, "c2"), (2, "c3"), (3, "c2"), (4, "c3")]
    assert "4 wait for others to end; a node sends 4 and receives 4 at a time" in reasons(world)


def test_a_node_receives_only_so_many_and_then_a_fuller_one_of_its_zone_helps() -> None:
    world = PlannedCluster({**SIX, "c3": "c"}, Configuration(moves_per_node_max=2))
    world.table("a1 b1 c1", "a2 b1 c1", "b1 a1 c1", "b2 a1 c1", "a1 b2 c1")
    world.table(*["a2 b2 c3"] * 9, identifier=2)
    world.fail("c1", seconds_ago=700)

    assert learners(world) == [(1, "c2"), (2, "c2"), (3, "c3"), (4, "c3")]


def test_the_partition_with_the_fewest_copies_is_repaired_first() -> None:
    world = PlannedCluster(SIX, Configuration(moves_per_node_max=1))
    world.table("a1 b1 c1")
    (behind,) = world.table("a1 b1", identifier=2)
    behind.applied[2] = 0
    world.fail("c1", seconds_ago=700)

    assert learners(world) == [(2, "c2")]


@pytest.mark.parametrize("on_dead_node, receivers", [(1, ["c2", "a2"]), (2, ["c2"])])
def test_nothing_is_evened_out_while_a_repair_waits(on_dead_node: int, receivers) -> None:
    world = PlannedCluster(SIX, Configuration(moves_per_node_max=1))
    world.table(*["a1 b1 c1"] * on_dead_node, has_shards=True)
    world.table(*["b1 a1 c2"] * 3, identifier=2, has_shards=True)
    world.fail("c1", seconds_ago=700)

    assert [node_id for _, node_id in learners(world)] == receivers


def test_a_partition_whose_repair_waits_is_not_moved_for_a_drain() -> None:
    world = PlannedCluster(SIX, Configuration(moves_per_node_max=1))
    world.table("a1 b1 c1", "a2 b1 c1")
    world.machines["b1"].is_draining = True
    world.fail("c1", seconds_ago=700)

    assert learners(world) == [(1, "c2")]


def test_a_repair_waits_for_a_busy_node_rather_than_take_an_unfit_one() -> None:
    world = PlannedCluster({**SIX, "c3": "c"}, Configuration(moves_per_node_max=1))
    world.table("a1 b1 c1", "b1 a1 c1")
    world.fail("c1", seconds_ago=700)
    seen = world.observation()
    nodes = tuple(replace(node, is_unfit=node.node_id == "c3") for node in seen.nodes)
    actions = plan(world.specification(), replace(seen, nodes=nodes), world.now)

    assert [each.node_id for each in actions if isinstance(each, AddLearner)] == ["c2"]


def test_balancing_gives_nothing_to_a_node_that_would_hand_it_on() -> None:
    world = PlannedCluster({**SIX, "c3": "c"})
    leaders = ("a1 b1", "b2 a2", "a2 b2", "b1 a1")
    placements = [f"{each} {last}" for last in ("c1", "c1", "c1", "c2", "c2") for each in leaders]
    world.table(*placements, has_shards=True)

    assert [node_id for _, node_id in learners(world)] == ["c3", "c3"]


def test_a_learner_that_still_gets_its_snapshot_is_not_promoted_however_short_the_log() -> None:
    world = PlannedCluster(SIX)
    (group,) = world.table("a1 b1 c1")
    world.fail("c1", seconds_ago=700)
    world.run(planned(world))
    group.last_index, group.applied, group.rebuilding = 5, {1: 5, 2: 5, 3: 5, 4: 0}, {4}
    assert planned(world) == ()

    group.rebuilding.clear()
    assert isinstance(the_only(world), PromoteLearner)


@pytest.mark.parametrize("trouble", [{"ballast_bytes": 999 * GIB}, {"is_draining": True}])
def test_snapshots_that_a_node_cannot_take_do_not_hold_up_moves_away_from_it(trouble) -> None:
    world = PlannedCluster(SIX)
    for group in world.table(*["a1 b1 c1"] * 4, has_shards=True):
        group.rebuilding.add(3)
    for name, value in trouble.items():
        setattr(world.machines["c1"], name, value)

    assert "c2" in {node_id for _, node_id in learners(world)}


def test_a_learner_on_a_hanging_disk_is_given_up_if_another_node_can_take_its_place() -> None:
    world = PlannedCluster({**SIX, "c3": "c"})
    (group,) = world.table("a1 b1 c1")
    world.fail("c1", seconds_ago=700)
    world.run(planned(world))
    group.rebuilding.add(4)
    world.machines["c2"].hangs = world.machines["c3"].hangs = True
    assert planned(world) == ()

    world.machines["c3"].hangs = False
    assert isinstance(the_only(world), RemoveReplica)
    world.run(planned(world))
    assert learners(world) == [(1, "c3")]
