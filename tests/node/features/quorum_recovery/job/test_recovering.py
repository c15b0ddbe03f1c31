"""A recovery that a returning node overtakes, and tables that did not serve."""

import asyncio

import pytest

from simulation.product.client import Refused
from simulation.product.stories import INDEXED, KEYS, item_of
from simulation.quorum_recovery.losing import POOL, TABLES

pytestmark = pytest.mark.long


def test_a_node_that_returns_with_later_writes_stops_the_copy_from_serving(follow):
    async def story(pool):
        await pool.create()
        await pool.create("Other")
        with pool.missed_by_the_survivor_of("Music") as survivor:
            await pool.ask("PutItem", "Music", Item=item_of("later"))
            lost = pool.holders("Music")
        plan_id = await pool.confirm()
        await pool.until_held(f"stator-recovery.{plan_id}.1")
        pool.bring_back(lost)
        with survivor.down():
            await asyncio.sleep(5)

        failed = await pool.until_state(plan_id, "FAILED")
        await pool.wish(plan_id, "CANCEL")

        assert "returned with later writes of Music" in failed["Message"]
        assert await pool.keys() == [*KEYS, "later"]
        await asyncio.sleep(5)
        assert (await pool.ask("ListTables"))["TableNames"] == ["Music", "Other"]
        assert await pool.region.kept_tables() == {}

    follow(story, TABLES)


def test_so_do_nodes_that_return_with_a_table_which_the_survivor_has_missed(follow):
    async def story(pool):
        await pool.create()
        await asyncio.sleep(2)
        with pool.missed_by_the_survivor_of("Music") as survivor:
            await pool.create("Later")
            lost = pool.holders("Music")
        plan_id = await pool.confirm()
        for process in pool.region.processes("gateway", "supervisor"):
            process.may_end = True
        await pool.until_held(f"stator-recovery.{plan_id}.1")
        pool.bring_back(lost)
        with survivor.down():
            await asyncio.sleep(5)

        await pool.until_state(plan_id, "FAILED", "returned with later writes of stator:system")

    follow(story, POOL)


def test_a_kept_table_comes_along_and_can_be_undeleted(follow):
    async def story(pool):
        await pool.create(**INDEXED)
        await pool.ask("DeleteTable", "Music")
        await pool.until("Music", "StatorListDeletedTables")
        await pool.create()
        await pool.ask("DeleteItem", "Music", Key={"pk": {"S": KEYS[0]}})
        await asyncio.sleep(2)
        pool.lose(pool.region.processes("node")[1:])

        result = await pool.recover()

        assert [table["Outcome"] for table in result["Tables"]] == ["KEPT", "COPIED"]
        await pool.ask("StatorUndeleteTable", "Music", TargetTableName="Former")
        await pool.active("Former")
        assert await pool.keys("Former") == await pool.keys("Former", IndexName="by-g") == KEYS
        assert await pool.keys() == KEYS[1:]

    follow(story, POOL)


def test_the_source_is_a_kept_table_that_only_a_purge_removes(lone_survivor):
    async def story(pool):
        result = await pool.recover()

        assert list(await pool.region.kept_tables()) == [result["Tables"][0]["TableId"]]
        with pytest.raises(Refused, match="ResourceInUse"):
            await pool.ask("StatorUndeleteTable", "Music", TargetTableName="Former")
        await pool.ask("StatorPurgeTable", "Music")
        await pool.until("ACCEPTED", "StatorRecoverQuorum", PlanId=result["PlanId"])
        assert await pool.keys() == KEYS

    lone_survivor(story, TABLES)
