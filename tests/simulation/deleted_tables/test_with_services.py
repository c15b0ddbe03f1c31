"""The cache, costs, checks and vector searches see a table only while it lives."""

import asyncio

import pytest

from simulation.deleted_tables.keeping_pool import follow, in_both
from simulation.product.client import Refused
from simulation.product.deployment import CACHE_PORT
from simulation.product.stories import INDEXED, KEYS, STREAM
from support.vectors import keys_of, search, vector, vector_index

pytestmark = pytest.mark.long

KEY = {"Key": {"pk": {"S": KEYS[0]}}}


@in_both
def test_they_forget_a_kept_table_and_serve_it_under_its_new_name(tmp_path, nodes):
    async def story(pool):
        def cached(name):
            body = {"TableName": name} | KEY
            return pool.client.once(pool.region, "GetItem", body, port=CACHE_PORT)

        async def is_named(name):
            listings = "StatorEstimateCost", "StatorDescribeChecks"
            return {name in str(await pool.ask(each)) for each in listings}

        vectors = [vector_index(dimensions=2)]
        await pool.create(attributes={"v": vector(1, 2)}, VectorIndexes=vectors, **INDEXED)
        for _ in range(2):
            await asyncio.sleep(1)
            assert "Item" in await cached("Music")
        await pool.delete()
        await asyncio.sleep(2)
        assert await is_named("Music") == {False}
        with pytest.raises(Refused, match="ResourceNotFound"):
            await cached("Music")

        await pool.undelete(target="Back")

        assert await is_named("Back") == {True}
        assert "Item" in await cached("Back")
        await pool.ask("DeleteItem", "Back", **KEY)
        await asyncio.sleep(2)
        assert await cached("Back") == {}
        found = await pool.ask("SearchVectors", **search(1, 2, top_k=100, TableName="Back"))
        assert sorted(keys_of(found)) == KEYS[1:]
        await pool.ask("StatorCheckTable", "Back")
        await pool.until("'CONSISTENT'", "StatorDescribeChecks", "Back")

    follow(story, tmp_path, nodes, features=("cache", "capacity"))


def test_an_undeleted_table_drops_a_trigger_that_was_deleted_while_it_was_kept(tmp_path):
    async def story(pool):
        source = {"EventSourceArn": (await pool.create(**STREAM))["LatestStreamArn"]}
        mapping = source | {"FunctionName": "first", "StartingPosition": "LATEST"}
        made = await pool.ask("lambda:POST", **mapping)
        await pool.delete()
        await pool.ask(f"lambda:DELETE {made['UUID']}")
        await asyncio.sleep(3)

        await pool.undelete()

        await asyncio.sleep(3)
        states = [it.state for each in pool.storing for it in each.replicas]
        assert {each.table.triggers for each in states} == {()}

    follow(story, tmp_path, 3)
