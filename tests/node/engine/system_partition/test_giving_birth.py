"""A birth is given once, to empty nodes, and a refused one changes nothing."""

import asyncio

import pytest

from stator_core.engine.system_partition.birth import Birth, new_incarnation
from stator_node.engine.system_partition.giving_birth import (
    AlreadyBorn,
    BirthRefused,
    give,
    new_birth,
)
from support.birth.unborn_pods import unborn_pods
from support.virtual_hosts import in_virtual_time

FIRST, LATER = (new_incarnation(now, "0" * 16) for now in (1.0, 2.0))
NODES = "n0", "n1", "n2"


@in_virtual_time
async def test_a_birth_gives_its_nodes_the_system_partition_and_a_second_is_refused():
    async with unborn_pods(4) as made:
        view = await made.look()
        await give(view, birth := new_birth(view, 0))
        await asyncio.sleep(0.05)
        assert made.incarnations() == [birth.incarnation] * 3 + [""]
        assert made.with_system_partition() == list(NODES)

        with pytest.raises(AlreadyBorn, match=birth.incarnation):
            new_birth(await made.look(), 0)


@pytest.mark.parametrize("count, unanswered, why", [(2, 0, "in 2 zones"), (3, 1, "at 1 of the")])
@in_virtual_time
async def test_a_birth_needs_three_zones_and_every_address(count, unanswered, why):
    async with unborn_pods(count) as made:
        with pytest.raises(BirthRefused, match=why):
            new_birth(await made.look(), unanswered)


@in_virtual_time
async def test_of_two_simultaneous_births_one_is_refused_whole():
    async with unborn_pods() as made:
        views = [await made.look() for _ in range(2)]
        births = map(give, views, (Birth(FIRST, NODES), Birth(LATER, NODES)))

        first, second = await asyncio.gather(*births, return_exceptions=True)

        assert first is None and isinstance(second, BirthRefused)
        assert made.incarnations() == [FIRST] * 3


@in_virtual_time
async def test_a_new_volume_does_not_satisfy_a_recorded_birth():
    async with unborn_pods() as made:
        with pytest.raises(BirthRefused, match="do not answer: lost"):
            await give(await made.look(), Birth(FIRST, ("n0", "n1", "lost")))
        assert made.incarnations() == [""] * 3


@in_virtual_time
async def test_a_process_follows_the_latest_pool_and_leaves_the_other_alone():
    async with unborn_pods(6) as made:
        former, later = made.pods[:3], made.pods[3:]
        await give(await made.look(former), Birth(FIRST, NODES))
        running = await made.look()
        await give(await made.look(later), Birth(LATER, ("n3", "n4", "n5")))

        new = await made.look()
        await running.seeds.look()

        assert sorted(new.nodes) == ["n3", "n4", "n5"]
        assert (running.seeds.superseded.is_set(), new.seeds.superseded.is_set()) == (True, False)
        assert not any(running.links.is_up(pod.node_id) for pod in later)
        assert made.incarnations() == [FIRST] * 3 + [LATER] * 3
