"""A lost table and a lost system partition are restored from their survivors."""

import asyncio

import pytest

from simulation.product.stories import INDEXED, KEYS, STREAM, SYSTEM, item_of
from simulation.quorum_recovery import losing
from simulation.quorum_recovery.losing import POOL, TABLES, both_scopes, data_of, replica_of

pytestmark = pytest.mark.long
follow = losing.follow


@both_scopes
def test_a_table_comes_back_whole_under_a_new_identity(follow, nodes):
    async def story(pool):
        before = await pool.create(**INDEXED, **STREAM)
        expiry = {"Enabled": True, "AttributeName": "until"}
        await pool.ask("UpdateTimeToLive", "Music", TimeToLiveSpecification=expiry)
        await asyncio.sleep(2)
        survivor, *lost = pool.holders("Music")
        identifier = replica_of(survivor, "Music").state.table.identifier
        items = data_of(survivor, identifier)
        pool.lose(lost)

        plan = await pool.planned()
        result = await pool.recover()

        assert plan["Scope"] == ("POOL" if nodes == POOL else "TABLES")
        assert (SYSTEM in str(plan["Partitions"])) == (nodes == POOL)
        assert await pool.keys() == await pool.keys(IndexName="by-g") == KEYS
        after = (await pool.ask("DescribeTable", "Music"))["Table"]
        assert after["TableId"] == result["Tables"][0]["NewTableId"] != before["TableId"]
        assert after["LatestStreamArn"] != before["LatestStreamArn"]
        assert (await pool.ask("ListTables"))["TableNames"] == ["Music"]
        assert "'DISABLED'" in str(await pool.ask("DescribeTimeToLive", "Music"))
        assert "time to live by until is off" in str(result["Notes"])
        await pool.ask("PutItem", "Music", Item=item_of("later"))
        await pool.until("later", "Scan", "Music", IndexName="by-g")
        assert data_of(survivor, identifier) == items

        assert (await pool.wish(result["PlanId"], "ACCEPT"))["State"] == "ACCEPTED"
        await asyncio.sleep(5)
        assert (data_of(survivor, identifier) == []) == (nodes == TABLES)
        assert await pool.region.kept_tables() == {}

    follow(story, nodes)
