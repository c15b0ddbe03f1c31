"""A large pool makes lost copies anew with all its pods, under the real planner."""

import pytest

from simulation import refill
from stator_core.engine.placement.types import TableSpecification
from support.engine.placement_world import GIB, Machine, PlannedCluster
from support.engine.plans import plan


def test_a_lost_pods_replicas_are_read_from_many_pods_at_once():
    done = refill.refill(refill.pool(100, 660), ["n2"])

    assert done.replicas == 20
    assert done.senders >= 15
    assert done.seconds < 2 * refill.COPY_SECONDS


@pytest.mark.long
def test_a_lost_zone_is_refilled_25_times_as_fast_as_by_four_moves():
    world = refill.pool(100, 660)

    assert refill.refill(world, refill.last_zone(world)).times_four_moves >= 25


def settle_on(world, pods):
    for number in range(len(world.machines), pods):
        zone = refill.ZONES[number % 3]
        world.machines[f"n{number + 1}"] = Machine(zone, capacity_bytes=2_000 * GIB)
    for _ in range(1_000):
        world.tick(world.configuration.split_rest_seconds)
        if not (actions := plan(world.specification(), world.observation(), world.now)):
            return
        world.run(actions)
    raise AssertionError("the planner does not come to rest")


@pytest.mark.long
def test_a_pool_that_has_grown_from_three_pods_refills_one_from_more_than_two():
    world = PlannedCluster({})
    for number in range(1, 5):
        world.tables[number] = TableSpecification(
            f"Table{number}", number, "CREATING", partitions_on_creation=1
        )
    settle_on(world, 3)
    for group in world.groups.values():
        group.size_bytes = 8 * GIB
        world.write(group, 10_000)  # With an empty log, a learner would need no copy.
        world.replicate(group)
    for pods in (3, 3, 3, 6, 12):
        for group in world.groups.values():
            group.size_bytes *= 2
        settle_on(world, pods)

    done = refill.refill(world, ["n1"])

    assert done.senders > 2
    assert done.seconds >= refill.COPY_SECONDS
