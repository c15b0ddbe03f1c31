"""A deleted replica comes back as a plain table, and can get replicas again."""

import asyncio

import pytest

from simulation.deleted_tables.keeping_pool import follow, in_both
from simulation.product.steps.regions import updates
from simulation.product.stories import DEFINITION, item_of

pytestmark = pytest.mark.long


async def until_it_has(pool, region, name, keys):
    while True:
        found = await pool.client.items(region, "Scan", TableName=name, retry_if="not found")
        if sorted(each["pk"]["S"] for each in found) == keys:
            return
        await pool.client.wait(f"{region} has {found}")


@in_both
@pytest.mark.parametrize("is_strong", [False, True], ids=["eventual", "strong"])
def test_a_former_replica_is_a_plain_table_despite_its_tombstones(tmp_path, nodes, is_strong):
    async def story(pool):
        here, source, *witness = pool.regions

        def at_source(operation, **body):
            return pool.client.call(source, operation, TableName="Music", retry_if="", **body)

        def change(action):
            witnesses = {"GlobalTableWitnessUpdates": updates(action, *witness)} if witness else {}
            return {"ReplicaUpdates": updates(action, here), **witnesses}

        await at_source("CreateTable", **DEFINITION)
        consistency = {"MultiRegionConsistency": "STRONG"} if is_strong else {}
        await at_source("UpdateTable", **change("Create"), **consistency)
        await until_it_has(pool, here, "Music", [])
        await pool.active("Music")
        for key in "abc":
            await pool.ask("PutItem", "Music", Item=item_of(key))
        for key in "bc":
            await pool.ask("DeleteItem", "Music", Key={"pk": {"S": key}})
        await at_source("UpdateTable", **change("Delete"))
        await pool.until_kept()
        await at_source("PutItem", Item=item_of("there"))

        assert "was a replica" in await pool.undelete()

        await pool.ask("PutItem", "Music", Item=item_of("b"))
        await asyncio.sleep(3)
        assert "Replicas" not in await pool.active("Music")
        assert await pool.keys() == ["a", "b"]
        await until_it_has(pool, source, "Music", ["a", "there"])

        await at_source("DeleteTable")
        await asyncio.sleep(1)
        await pool.ask("UpdateTable", "Music", ReplicaUpdates=updates("Create", source))
        await until_it_has(pool, source, "Music", ["a", "b"])
        await at_source("PutItem", Item=item_of("c"))
        await until_it_has(pool, here, "Music", ["a", "b", "c"])

    follow(story, tmp_path, nodes, *[1] * (1 + is_strong))
