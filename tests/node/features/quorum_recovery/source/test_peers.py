"""A sealed survivor seals the nodes that return, also while no supervisor runs."""

import asyncio

import pytest

from simulation.product.client import Failed
from simulation.product.stories import KEYS, item_of
from simulation.quorum_recovery.losing import POOL

pytestmark = pytest.mark.long


def is_final(node):
    return b'"FINAL"' in (node.store.get_from("meta", b"sources") or b"")


def test_nodes_that_return_between_the_final_seal_and_the_result_take_no_write(lone_survivor):
    async def story(pool):
        plan_id = await pool.confirm()
        for process in pool.region.processes("gateway", "supervisor"):
            process.may_end = True
        while not is_final(pool.survivor):  # noqa: ASYNC110  # Nothing announces it.
            await asyncio.sleep(0.0005)

        with pool.without_supervisor():
            pool.bring_back(pool.lost)
            await asyncio.sleep(10)
            put = {"TableName": "Music", "Item": item_of("late")}
            with pytest.raises(Failed):
                await pool.client.once(pool.region, "PutItem", put)

        await pool.until_state(plan_id, "RECOVERED")
        await pool.until_joined()
        assert await pool.keys() == KEYS

    lone_survivor(story, POOL)


def test_a_node_that_has_missed_a_cancellation_learns_of_it(lone_survivor):
    async def story(pool):
        plan_id = await pool.confirm(zones=())
        pool.bring_back([late := pool.lost[0]])
        await asyncio.sleep(3)
        await pool.ask("StatorRecoverQuorum", PlanId=plan_id)
        assert all(hosted.stopped for hosted in late.replicas)

        with late.down():
            await pool.wish(plan_id, "CANCEL")

        await pool.ask("PutItem", "Music", Item=item_of("later"))

    lone_survivor(story, POOL)
