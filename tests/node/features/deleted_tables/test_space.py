"""Kept tables give way to disks and replicas, in the whole product on simulated machines."""

import asyncio

import pytest

from simulation.product.plan import Plan
from simulation.product.run import outcome_of, undisturbed
from simulation.product.stories import Pool

pytestmark = pytest.mark.long

SHORT_BELOW = 2 << 30  # twice the simulated reserve


def follow(folder, story, nodes):
    with undisturbed():
        pool = Pool(Plan(1, (nodes,)), folder, False)
        pool.story = story
        outcome = outcome_of(pool)
    assert not outcome.failure, "\n".join([*outcome.journal, outcome.failure])


async def delete_new(pool, *names):
    """Each table has about 100 KB."""
    for name in names:
        await pool.create(name, {"text": {"S": "x" * 2_000}})
        await pool.ask("DeleteTable", name)
        await pool.until(name, "StatorListDeletedTables")


async def kept_after(pool, seconds):
    await asyncio.sleep(seconds)
    pool.allow_time()
    return {each["TableName"] for each in (await pool.region.kept_tables()).values()}


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_short_disk_takes_the_oldest_table_and_waits_for_its_space(tmp_path, nodes):
    async def story(pool):
        await delete_new(pool, "Old", "New")
        assert await kept_after(pool, 10) == {"Old", "New"}
        pool.region.processes("local", "node")[0].free_bytes = SHORT_BELOW - 50_000
        assert await kept_after(pool, 30) == {"New"}
        assert await kept_after(pool, 40) == set()  # A simulated disk gives nothing back.

    follow(tmp_path, story, nodes)


def test_a_kept_table_that_fits_nowhere_does_not_hold_up_a_drain(tmp_path):
    async def story(pool):
        await delete_new(pool, "Old")
        leaving = (await pool.client.command(pool.region, "status"))["nodes"][0]
        pool.region.add("node", leaving["zone"])
        pool.region.processes("node")[-1].free_bytes = 50_000
        assert await kept_after(pool, 15) == {"Old"}
        await pool.client.command(pool.region, "drain", node=leaving["node_id"])
        assert await kept_after(pool, 10) == set()
        assert not pool.holders("Old")

    follow(tmp_path, story, 3)
