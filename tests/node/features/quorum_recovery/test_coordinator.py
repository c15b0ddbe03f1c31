"""What the command may confirm, cancel and accept."""

import asyncio

import pytest

from simulation.product.client import Refused
from simulation.product.stories import KEYS
from simulation.quorum_recovery.losing import POOL, TABLES, both_scopes, data_of

pytestmark = pytest.mark.long


def test_a_plan_changes_nothing_and_only_its_own_id_confirms_it(lone_survivor):
    async def story(pool):
        await pool.planned()
        before = data_of(pool.survivor)["items"]
        plan = await pool.planned()

        with pytest.raises(Refused, match="not the current plan"):
            await pool.ask("StatorRecoverQuorum", PlanId="0" * 12)
        with pytest.raises(Refused, match="not the current plan"):
            await pool.ask("StatorRecoverQuorum", PlanId=plan["PlanId"], AcceptEmpty=True)

        assert plan["Needs"]["Nodes"] == 3 and len(plan["LostNodes"]) == 2
        assert not any(hosted.stopped for hosted in pool.survivor.replicas)
        assert data_of(pool.survivor)["items"] == before

    lone_survivor(story, POOL)


@both_scopes
def test_after_a_cancellation_the_lost_nodes_return_and_nothing_is_lost(lone_survivor, nodes):
    async def story(pool):
        with pool.without_supervisor():
            plan_id = await pool.confirm(zones=())
            with pytest.raises(Refused, match="cannot be accepted, because it is COPYING"):
                await pool.wish(plan_id, "ACCEPT")
            assert (await pool.wish(plan_id, "CANCEL"))["State"] == "CANCELLED"
        pool.bring_back(pool.lost[:1])

        assert await pool.keys() == KEYS
        await asyncio.sleep(5)
        assert (await pool.ask("StatorRecoverQuorum", PlanId=plan_id))["State"] == "CANCELLED"
        assert (await pool.planned())["Scope"] == "NONE"
        assert await pool.keys() == KEYS

    lone_survivor(story, nodes)


def test_a_result_that_serves_cannot_be_cancelled(lone_survivor):
    async def story(pool):
        result = await pool.recover()

        with pytest.raises(Refused, match="cannot be cancelled, because it is RECOVERED"):
            await pool.wish(result["PlanId"], "CANCEL")

        assert await pool.keys() == KEYS

    lone_survivor(story, TABLES)
