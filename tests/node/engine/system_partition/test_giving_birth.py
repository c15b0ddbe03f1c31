"""A birth is given once, to empty nodes, and a refused one changes nothing."""

import asyncio

import orjson
import pytest

from stator_core.engine.system_partition.birth import Birth, new_incarnation
from stator_node.engine.system_partition.giving_birth import (
    ANSWER_SECONDS,
    AlreadyBorn,
    BirthRefused,
    give,
    new_birth,
)
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Answer
from support.birth.unborn_pods import unborn_pods
from support.virtual_hosts import in_virtual_time

FIRST, LATER = (new_incarnation(now, "0" * 16) for now in (1.0, 2.0))
NODES = "n0", "n1", "n2"
REFUSAL = Answer(Status.UNAVAILABLE, b'{"reason": "it is full"}')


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
        with pytest.raises(AlreadyBorn, match=birth.incarnation):
            await give(view, Birth(LATER, NODES))
        await give(view, birth)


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
async def test_a_node_that_refuses_a_birth_is_quoted_and_no_other_is_asked():
    def refuse(*asked):
        nodes.append(asked[0])
        return asyncio.sleep(0, REFUSAL)

    async with unborn_pods() as made:
        view, nodes = await made.look(), []
        view.links.request = refuse

        with pytest.raises(BirthRefused, match="it is full, so nothing was changed"):
            await give(view, Birth(FIRST, NODES))

        assert nodes == ["n0"] and not view.links.hello.incarnation.name


@in_virtual_time
async def test_the_first_node_is_enough_for_a_birth_and_hears_only_of_the_named_ones():
    def only_to_the_first(node_id, *asked):
        members.append(sorted(orjson.loads(asked[3])["members"]))
        return request(node_id, *asked) if node_id == "n0" else asyncio.sleep(0, REFUSAL)

    async with unborn_pods(4) as made:
        view, members = await made.look(), []
        request, view.links.request = view.links.request, only_to_the_first

        await give(view, Birth(FIRST, NODES))

        assert members == [list(NODES)] * 3
        assert made.incarnations()[0] == view.links.hello.incarnation.name == FIRST


@in_virtual_time
async def test_a_birth_is_in_doubt_if_its_first_node_stays_silent():
    async with unborn_pods() as made:
        view = await made.look()
        await made.pods[0].kill()
        began = made.clock.monotonic()

        with pytest.raises(BirthRefused, match="n0 has not answered, so the pool may or may not"):
            await give(view, Birth(FIRST, NODES))

        assert made.clock.monotonic() - began == pytest.approx(ANSWER_SECONDS, abs=0.1)
        await made.pods[0].start()
        assert made.incarnations() == [""] * 3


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
