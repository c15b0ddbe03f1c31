"""Pools that were recovered on both sides of a network partition meet again."""

import asyncio

import pytest

from simulation.product.stories import KEYS
from simulation.quorum_recovery.losing import POOL, data_of
from stator_core.features.quorum_recovery.succession import SETTLED_SECONDS
from stator_core.problems import Cause

pytestmark = pytest.mark.long


def test_both_sides_are_named_and_neither_is_harmed(follow):
    async def story(pool):
        region, network = pool.region, pool.world.network
        await pool.create()
        await asyncio.sleep(2)
        first, second, third = region.processes("node")
        pool.lose([third])
        sides = [
            [node, region.gateways[number], region.processes("supervisor")[number]]
            for number, node in enumerate((first, second))
        ]
        network.partition(*([each.name for each in side] for side in sides))
        for side, other in (sides, sides[::-1]):
            pool.client.avoided = [other[1]]
            plan_id = await pool.confirm(zones=["z1"])
            side.append(region.processes("node")[-1])
            network.partition(*([each.name for each in side] for side in sides))
            await asyncio.sleep(SETTLED_SECONDS)
            pool.allow_time()
            await pool.until_state(plan_id, "RECOVERED")
            await pool.until_joined()
        before = data_of(first), data_of(second)

        network.heal()
        pool.client.avoided = []
        plan = await pool.planned()

        assert "was recovered twice" in plan["Obstacles"][0]
        for side in sides:
            pool.client.avoided = [gateway for gateway in region.gateways if gateway not in side]
            assert await pool.keys() == KEYS
            assert Cause.VOLUME_SEALED not in side[-1].engine.host.problems
        assert (data_of(first), data_of(second)) == before

    follow(story, POOL, ("second gateway", "second supervisor"))
