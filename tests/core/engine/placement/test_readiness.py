"""A table gets the partitions that its units need and the nodes can use, and keeps them."""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import replace

import pytest

from stator_core.engine.placement.readiness import partitions_needed, partitions_usable
from stator_core.engine.placement.tables import even_ranges
from stator_core.engine.placement.types import Configuration, SplitPartition, TableSpecification
from stator_core.model.tables.table import Throughput
from support.engine.placement_invariants import converge, leader_node
from support.engine.placement_world import PlannedCluster
from support.engine.plans import plan
from support.engine.scripted_links import music

TWELVE = {f"{zone}{number}": zone for zone in "abc" for number in range(1, 5)}


def planned(world: PlannedCluster):
    return plan(world.specification(), world.observation(), world.now)


def ranges(world: PlannedCluster, identifier: int = 1):
    held = (each.descriptor for each in world.groups.values())
    return sorted(each.range for each in held if each.table_identifier == identifier)


@pytest.mark.parametrize(
    "provisioned, warm, partitions",
    [
        ((0, 0), None, 1),
        ((5, 5), None, 1),
        ((1_500, 500), None, 1),
        ((1_500, 501), None, 2),
        ((3_001, 1), None, 2),
        ((0, 0), (12_000, 4_000), 1),  # It was switched to on demand,
        ((5, 5), (12_000, 4_000), 1),  # and back.
        ((12_000, 4_000), (12_000, 4_000), 8),
        ((5, 5), (9_000, 1_000), 4),
        ((0, 0), (12_000, 30_000), 64),
    ],
)
def test_units_need_partitions_but_the_usual_warm_throughput_none(provisioned, warm, partitions):
    table = music().changed(throughput=Throughput(*provisioned), warm_throughput=warm)

    assert partitions_needed(table, Configuration()) == partitions


@pytest.mark.parametrize(
    "needed, nodes, usable",
    [
        ([64], 0, 1),
        ([64], 3, 4),
        ([64], 100, 128),
        ([1] * 2_500 + [64], 3, 4),
        ([64] * 32, 3, 4),
        ([64] * 33, 3, 2),
        ([64] * 2_500, 100, 2),
        ([4_096], 3_000, 1_024),
    ],
)
def test_the_nodes_bound_one_table_and_all_together(needed, nodes, usable) -> None:
    assert partitions_usable(needed, nodes, Configuration()) == usable


def test_a_new_table_begins_spread_though_one_node_is_much_emptier() -> None:
    world = PlannedCluster(TWELVE)
    world.table(*[f"a{n} b{n} c{n}" for n in (1, 2, 3)] * 9, identifier=2, has_shards=True)
    world.tables[1] = TableSpecification("Music", 1, "CREATING", partitions_for_units=8)
    made = [each.descriptor for each in planned(world) if each.table_identifier == 1]

    assert [each.range for each in made] == even_ranges(8)
    assert Counter(node for each in made for node in each.node_ids) == dict.fromkeys(TWELVE, 2)
    assert len({each.replicas[0].node_id for each in made}) >= 7


@pytest.mark.parametrize("size, units, partitions", [(0, 8, 0), (2, 8, 8), (8, 2, 8)])
def test_a_restore_begins_with_what_its_size_or_its_units_need(size, units, partitions) -> None:
    world = PlannedCluster(TWELVE)
    world.tables[1] = TableSpecification(
        "Music", 1, "CREATING", partitions_on_creation=size, partitions_for_units=units
    )

    assert len(planned(world)) == partitions


def test_a_number_that_changes_amid_the_creation_leaves_no_gap() -> None:
    world = PlannedCluster(TWELVE)
    world.tables[1] = TableSpecification("Music", 1, "CREATING", partitions_for_units=4)
    world.run(planned(world)[1:2])
    world.tables[1] = replace(world.tables[1], partitions_for_units=2)
    world.run(planned(world))

    assert ranges(world) == [*even_ranges(4)[:2], even_ranges(2)[1]]


def test_a_table_that_is_warmed_later_is_split_without_rests_spread_and_never_merged() -> None:
    world = PlannedCluster(TWELVE)
    world.table("a1 b1 c1", partitions_for_units=8)
    for _ in range(7):
        actions = planned(world)
        assert sum(isinstance(each, SplitPartition) for each in actions) == 1
        world.run(actions)
    assert ranges(world) == even_ranges(8)
    # Other tables make the nodes equally full, so only its own numbers can spread it.
    world.table(*[f"a{n} b{n} c{n}" for n in (2, 3, 4)] * 8, identifier=2, has_shards=True)

    converge(world, random.Random(1))

    own = [each for each in world.groups.values() if each.descriptor.table_identifier == 1]
    assert ranges(world) == even_ranges(8)
    assert Counter(n for each in own for n in each.descriptor.node_ids) == dict.fromkeys(TWELVE, 2)
    assert len(set(map(leader_node, own))) >= 6


def test_partitions_beyond_those_for_the_units_are_merged() -> None:
    world = PlannedCluster({"a1": "a", "b1": "b", "c1": "c"})
    world.table(*["a1 b1 c1"] * 8, partitions_for_units=2)

    converge(world, random.Random(1))

    assert len(world.groups) == 2


def test_hot_halves_move_apart_among_the_many_partitions_of_a_warm_table() -> None:
    world = PlannedCluster({name: zone for name, zone in TWELVE.items() if name[1] in "12"})
    first, *_ = world.table(*["a1 b1 c1", "a2 b2 c2"] * 4, partitions_for_units=8)
    first.read_units = 4_000

    converge(world, random.Random(1), rest_seconds=40.0)

    left, right = (each for each in world.groups.values() if each.read_units)
    assert not left.descriptor.node_ids & right.descriptor.node_ids
