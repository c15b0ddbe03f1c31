"""Survivors that missed a split or a merge, and volumes from copies of different moments."""

import asyncio

import pytest

from simulation.product.stories import KEYS, begin_copy, item_of
from simulation.quorum_recovery.losing import POOL, TABLES

pytestmark = pytest.mark.long


@pytest.mark.parametrize("missed", ["split", "merge"])
def test_a_survivor_that_missed_a_change_of_ranges_gives_all_its_items(follow, missed):
    async def story(pool):
        await pool.create()
        await pool.spread("Music", 2)
        first = (await pool.client.command(pool.region, "status"))["partitions"][0]
        survivor, *lost = pool.holders("Music")
        changing = pool.client.command(pool.region, missed, subject=str(first["partition_id"]))
        task = asyncio.ensure_future(changing)
        if missed == "split":
            pool.world.network.isolate(survivor.name)
            await task
        else:  # A merge waits for every node's freeze.
            held = survivor.replicas
            while not any(hosted.state.frozen_for for hosted in held):  # noqa: ASYNC110
                await asyncio.sleep(0.001)
            task.cancel()
        pool.lose(lost)
        pool.world.network.heal()

        await pool.recover()

        assert await pool.keys() == KEYS

    follow(story, POOL)


def test_three_rewound_volumes_are_read_from_the_newest(follow):
    async def story(pool):
        await pool.create()
        nodes, copies = pool.region.processes("node"), {}
        for node in nodes:
            await pool.ask("PutItem", "Music", Item=item_of(f"x before {node}"))
            await asyncio.sleep(3)
            copies[node] = node.node.disk.snapshot()
        await pool.create("Later")
        await asyncio.sleep(3)
        for node, copy in copies.items():
            node.crash(power=True)
            node.node.disk.put_back(copy)
            node.is_put_back = True

        plan = await pool.planned()
        await pool.recover()

        assert "were put back from copies" in str(plan["Warnings"])
        assert await pool.keys() == [*KEYS, *(f"x before {node}" for node in nodes)]
        assert (await pool.ask("ListTables"))["TableNames"] == ["Music"]

    follow(story, POOL)


def test_the_plan_counts_the_items_of_a_replica_that_starts_sealed_and_is_not_measured(follow):
    async def story(pool):
        await pool.create()
        for number in range(20):
            await pool.ask("PutItem", "Music", Item=item_of(str(number)) | {"a": {"S": "a" * 5000}})
        survivor, *lost = pool.holders("Music")
        pool.lose(lost)
        await pool.confirm(zones=())
        survivor.crash()

        (table,) = (await pool.planned())["Tables"]

        assert table["Bytes"] > 19 * 5000

    follow(story, POOL)


def test_a_survivor_that_missed_the_end_of_a_fill_may_lack_any_item(follow):
    async def story(pool):
        await begin_copy(pool, "import")
        await pool.until_stored("Copy", 1)
        survivor, *lost = pool.holders("Copy")
        with survivor.down():
            await pool.active("Copy")
            pool.lose(lost)

        plan = await pool.planned()

        assert [each["MissingSince"] for each in plan["Tables"]] == [None]

    follow(story, TABLES)
