"""How many partitions: split what is big or hot, merge what is small and cold, never in turns."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

import pytest

from stator_core.engine.placement.ledger import ONE_AT_A_TIME
from stator_core.engine.placement.planner import decide
from stator_core.engine.placement.types import (
    Action,
    AddLearner,
    MergePartitions,
    RemoveReplica,
    SplitPartition,
)
from support.engine.placement_invariants import leader_node
from support.engine.placement_world import GIB, Group, PlannedCluster
from support.engine.plans import explain, plan

THREE = {"a1": "a", "b1": "b", "c1": "c"}
SIX = {"a1": "a", "a2": "a", "b1": "b", "b2": "b", "c1": "c", "c2": "c"}


def planned(world: PlannedCluster) -> tuple[Action, ...]:
    return plan(world.specification(), world.observation(), world.now)


def texts(world: PlannedCluster) -> list[str]:
    return [r.text for r in explain(world.specification(), world.observation(), world.now)]


def one_partition(**changes: object) -> tuple[PlannedCluster, Group]:
    world = PlannedCluster(SIX)
    (group,) = world.table("a1 b1 c1", **changes)
    return world, group


def test_ten_gigabytes_are_cut_at_the_byte_median() -> None:
    world, group = one_partition()
    group.size_bytes = 10 * GIB

    (action,) = planned(world)
    assert isinstance(action, SplitPartition)
    assert (action.at_hash, action.child_id) == (2**63, 2)


def test_a_vector_index_is_cut_at_half_a_gigabyte() -> None:
    world, group = one_partition(is_in_memory=True)
    group.size_bytes = GIB // 2 - 1
    assert not any(isinstance(each, SplitPartition) for each in planned(world))

    group.size_bytes += 1
    assert any(isinstance(each, SplitPartition) for each in planned(world))


@pytest.mark.parametrize(
    "reads, writes, splits",
    [(2_999, 0, 0), (3_000, 0, 1), (0, 1_000, 1), (0, 999, 0), (1_500, 500, 1)],
)
def test_heat_is_reads_and_writes_together(reads: float, writes: float, splits: int) -> None:
    world, group = one_partition()
    group.read_units, group.write_units = reads, writes

    assert len(planned(world)) == splits


def test_one_hot_key_is_no_reason_to_split_but_one_to_tell() -> None:
    world, group = one_partition()
    group.write_units, group.hot_key_share = 5_000, 0.8

    assert planned(world) == ()
    assert texts(world) == ["hot, but one key makes 80 % of the traffic: a split would not help"]


def test_a_range_of_one_hash_cannot_be_cut() -> None:
    world, group = one_partition()
    group.size_bytes = 20 * GIB
    observation = world.observation()
    uncut = replace(
        observation, replicas=tuple(replace(r, byte_median=0) for r in observation.replicas)
    )
    assert plan(world.specification(), uncut, world.now) == ()
    reasons = explain(world.specification(), uncut, world.now)
    assert [r.text for r in reasons] == ["too big, but no hash cuts it in halves"]


def test_a_split_waits_for_the_existing_items_of_an_ended_stream() -> None:
    world, group = one_partition()
    group.size_bytes = 20 * GIB
    seen = world.observation()
    owing = replace(seen, replicas=tuple(replace(r, owes_items=True) for r in seen.replicas))

    assert plan(world.specification(), seen, world.now)
    assert plan(world.specification(), owing, world.now) == ()
    assert "existing items" in explain(world.specification(), owing, world.now)[0].text


def test_the_system_partition_sheds_its_tokens_when_they_come_at_the_rate_of_writes() -> None:
    world, group = one_partition(tokens_start=3 << 62)
    group.size_bytes, group.read_units = 20 * GIB, 999
    assert (planned(world), texts(world)) == ((), [])

    group.read_units = 1_000

    (action,) = planned(world)
    assert isinstance(action, SplitPartition) and action.at_hash == 3 << 62


def test_a_partition_rests_between_two_splits() -> None:
    world, group = one_partition()
    group.size_bytes, group.range_since = 20 * GIB, world.now - 30

    assert planned(world) == ()
    world.tick(30)
    assert len(planned(world)) == 1


def test_the_hottest_partition_of_a_table_is_split_first_and_alone() -> None:
    world = PlannedCluster(SIX)
    cooler, hotter = world.table("a1 b1 c1", "b2 c2 a2")
    cooler.read_units, hotter.read_units = 3_500, 9_000

    (action,) = planned(world)
    assert isinstance(action, SplitPartition)
    assert action.partition_id == hotter.descriptor.partition_id
    assert ONE_AT_A_TIME in texts(world)


def test_small_cold_neighbours_on_the_same_nodes_merge() -> None:
    world = PlannedCluster(SIX)
    world.table("a1 b1 c1", "b1 c1 a1")

    (action,) = planned(world)
    assert isinstance(action, MergePartitions)
    assert (action.partition_id, action.right_id) == (1, 2)
    world.run((action,))
    assert [group.descriptor.range.end for group in world.groups.values()] == [2**64]
    assert planned(world) == ()


def test_where_pods_cannot_merge_neighbours_neither_move_nor_hold_anything_up() -> None:
    world = PlannedCluster(SIX)
    world.configuration = replace(world.configuration, merges=False)
    world.table("a1 b1 c1", "b2 c2 a2")

    assert planned(world) == ()
    assert not texts(world)


def test_neighbours_that_should_merge_are_brought_together_first() -> None:
    world = PlannedCluster(SIX)
    world.table("a1 b1 c1", "b1 c1 a2")

    (action,) = planned(world)
    assert isinstance(action, AddLearner)
    assert (action.partition_id, action.node_id) == (2, "a1")
    for _ in range(3):
        world.run(planned(world))
    assert len(world.groups) == 1


@pytest.mark.parametrize(
    "changes",
    [
        {"size_bytes": 3 * GIB},
        {"read_units": 800.0},
        {"write_units": 300.0},
        {"range_since": 9_000.0},
    ],
)
def test_a_neighbour_that_is_big_warm_or_new_does_not_merge(changes: dict[str, object]) -> None:
    world = PlannedCluster(THREE)
    _, right = world.table("a1 b1 c1", "b1 c1 a1")
    for name, value in changes.items():
        setattr(right, name, value)

    assert planned(world) == ()


@pytest.mark.parametrize("uptime, merges", [(40.0, 0), (4_000.0, 1)])
def test_a_restart_does_not_undo_splits(uptime, merges):
    world = PlannedCluster(THREE)
    world.table("a1 b1 c1", "b1 c1 a1")
    seen = world.observation()
    reports = tuple(replace(each, started_at=world.now - uptime) for each in seen.replicas)

    actions = plan(world.specification(), replace(seen, replicas=reports), world.now)

    assert [type(each) for each in actions] == [MergePartitions] * merges


def test_a_table_keeps_the_partitions_that_it_was_made_with() -> None:
    world = PlannedCluster(THREE)
    world.table("a1 b1 c1", "b1 c1 a1", partitions_on_creation=2)

    assert planned(world) == ()


def test_neighbours_whose_shards_are_read_stay_apart_and_where_they_are() -> None:
    world = PlannedCluster(SIX)
    world.table("a1 b1 c1", "b2 c2 a2", has_shards=True)

    assert planned(world) == ()


def test_the_tokens_partitions_merge_with_each_other_but_not_with_the_system_partition() -> None:
    world = PlannedCluster(THREE)
    _, first, second = world.table("a1 b1 c1", "b1 c1 a1", "c1 a1 b1", tokens_start=1)

    (action,) = planned(world)
    assert isinstance(action, MergePartitions)
    assert (action.partition_id, action.right_id) == (
        first.descriptor.partition_id,
        second.descriptor.partition_id,
    )


def test_a_side_that_is_not_whole_waits_with_the_merge() -> None:
    world = PlannedCluster(THREE)
    _, right = world.table("a1 b1 c1", "b1 c1 a1")
    right.last_index += 5_000
    right.applied[1] = right.last_index

    assert planned(world) == ()
    assert texts(world) == ["merges with partition 1 once both are whole"]


def test_split_and_merge_do_not_take_turns() -> None:
    world, group = one_partition()
    group.size_bytes, group.read_units = 12 * GIB, 3_100
    kinds = []
    for _ in range(40):
        world.tick(4_000)
        actions = planned(world)
        kinds += [
            type(a).__name__ for a in actions if isinstance(a, SplitPartition | MergePartitions)
        ]
        world.run(actions)

    assert kinds == ["SplitPartition"]


# ------------------------------------------------------------------------- the halves move apart


def settle(world: PlannedCluster) -> list[Action]:
    """All that is done until nothing is left to do."""
    done: list[Action] = []
    while actions := planned(world):
        world.run(actions)
        done += actions
        assert len(done) < 200
    return done


def among_cold_ones(machines: dict[str, str]) -> tuple[PlannedCluster, Group]:
    """Where the numbers of replicas and leaders alone give no reason to move a half."""
    world = PlannedCluster(machines)
    (group,) = world.table("a1 b1 c1")
    last = "2" if "a2" in machines else "1"
    for identifier, zones in enumerate(("abc", "bca", "cab") if last == "2" else ("bca", "cab"), 2):
        world.table(" ".join(zone + last for zone in zones), identifier=identifier)
    return world, group


def halves(world: PlannedCluster) -> list[Group]:
    return [each for each in world.groups.values() if each.descriptor.table_identifier == 1]


def test_the_halves_of_a_hot_partition_get_two_leaders() -> None:
    world, group = among_cold_ones(THREE)
    group.read_units = 4_000
    settle(world)

    assert len({leader_node(each) for each in halves(world)}) == 2


def test_the_halves_of_a_hot_partition_share_no_node_and_stay_apart_while_load_swings() -> None:
    world, group = among_cold_ones(SIX)
    group.read_units = 4_000
    settle(world)
    left, right = halves(world)
    assert not left.descriptor.node_ids & right.descriptor.node_ids

    for minute in range(50):
        left.read_units = right.read_units = 2_000 * (minute % 2)
        world.tick(60)
        assert planned(world) == ()


def test_a_move_apart_ends_though_the_load_has_gone() -> None:
    world, group = among_cold_ones(SIX)
    group.read_units = 4_000
    while not any(each.descriptor.learners for each in halves(world)):
        actions = planned(world)
        assert actions
        world.run(actions)
    for each in halves(world):
        each.read_units = 0

    assert not any(isinstance(each, RemoveReplica) for each in settle(world))
    assert len({node for each in halves(world) for node in each.descriptor.node_ids}) > 3


def test_cold_halves_stay_where_they_are() -> None:
    world, group = among_cold_ones(SIX)
    group.size_bytes = 10 * GIB
    settle(world)

    assert {each.descriptor.node_ids for each in halves(world)} == {frozenset(("a1", "b1", "c1"))}


def test_a_partition_is_cut_where_the_follower_that_is_read_says() -> None:
    world, _ = one_partition()
    seen = world.observation()
    reports = tuple(
        replace(each, read_units_per_second=4_000, traffic_median=5)
        if each.node_id == "b1"
        else replace(each, traffic_median=None)
        for each in seen.replicas
    )
    (action,) = plan(world.specification(), replace(seen, replicas=reports), world.now)

    assert isinstance(action, SplitPartition)
    assert action.at_hash == 5


def test_new_nodes_get_their_share_of_the_busy_partitions() -> None:
    world = PlannedCluster(SIX)
    groups = [world.table("a1 b1 c1", identifier=number)[0] for number in range(1, 13)]
    for group in groups[-4:]:
        group.read_units = 2_000
    settle(world)

    busy = Counter(node for each in groups[-4:] for node in each.descriptor.node_ids)
    assert busy == dict.fromkeys(SIX, 2)


# ---------------------------------------------------------------------- one key of a global index

CUT = (5, b"OPEN\0\1m")
HOT = {"hot_hash": 5, "traffic_cut": CUT}


def cuts(world):
    return [(it.at_hash, it.at_rest) for it in planned(world) if isinstance(it, SplitPartition)]


def named(world):
    decision = decide(world.specification(), world.observation(), world.now)
    return [(each.hot_hash, each.heat) for each in decision.unsplittable]


@pytest.mark.parametrize("may_cut_at_keys, expected", [(True, CUT), (False, (2**63, b""))])
def test_only_an_index_is_cut_at_the_key_that_halves_its_bytes(may_cut_at_keys, expected):
    world, group = one_partition(may_cut_at_keys=may_cut_at_keys)
    group.size_bytes, group.lopsided = 10 * GIB, {"byte_cut": CUT}

    assert cuts(world) == [expected]


@pytest.mark.parametrize(
    "writes, share, expected",
    [(899, 1.0, []), (900, 1.0, [CUT]), (999, 0.4, []), (1_000, 0.4, [(2**63, b"")])],
)
def test_a_hot_key_of_an_index_is_cut_just_below_its_ceiling(writes, share, expected):
    world, group = one_partition(may_cut_at_keys=True)
    group.write_units, group.hot_key_share, group.lopsided = writes, share, HOT

    assert (cuts(world), named(world)) == (expected, [])


@pytest.mark.parametrize("may_cut_at_keys, lopsided", [(True, {"hot_hash": 5}), (False, HOT)])
def test_a_hot_key_that_no_cut_divides_is_named_and_not_split(may_cut_at_keys, lopsided):
    world, group = one_partition(may_cut_at_keys=may_cut_at_keys)
    group.write_units, group.hot_key_share, group.lopsided = 2_000, 0.75, lopsided
    assert (cuts(world), named(world)) == ([], [(5, 1.5)])

    group.write_units = 900
    assert named(world) == []


@pytest.mark.parametrize(
    "kind, size, expected",
    [
        ({}, 10 * GIB, [(None, 0)]),
        ({}, 10 * GIB - 1, []),
        ({"may_cut_at_keys": True}, 10 * GIB, []),
        ({"is_in_memory": True}, 10 * GIB, []),
    ],
)
def test_a_tables_collection_that_outgrows_its_partition_is_named(kind, size, expected):
    world, group = one_partition(**kind)
    group.size_bytes, group.lopsided = size, {"has_one_hash": True}

    assert named(world) == expected


def test_the_parts_of_one_key_are_spread_though_the_indexs_other_partitions_are_even():
    world = PlannedCluster({f"{zone}{number}": zone for zone in "abc" for number in (1, 2, 3)})
    others = [f"a{number} b{number} c{number}" for number in (2, 3) * 3]
    world.table("a1 b1 c1", *others, may_cut_at_keys=True, partitions_for_units=4)
    for group in world.groups.values():
        group.range_since = world.now
    for child_id, rest in enumerate((b"e", b"d", b"c"), 100):
        world.run((SplitPartition(1, 1, world.groups[1].descriptor.epochs, 5, child_id, rest),))
    settle(world)

    parts = [each for each in world.groups.values() if each.descriptor.range.is_cut_at_keys]
    assert max(Counter(it for each in parts for it in each.descriptor.node_ids).values()) == 2
    assert len({leader_node(each) for each in parts}) == 4
