"""A kept table through a recovery of itself or of the catalog, in the whole product."""

import asyncio

import pytest

from simulation.quorum_recovery import test_reconciliation
from simulation.quorum_recovery.recovery_world import INDEX
from simulation.quorum_recovery.test_reconciliation import INDEXED, KEYS, SYSTEM

pytestmark = pytest.mark.long
follow = test_reconciliation.follow


async def delete(pool):
    await pool.ask("DeleteTable", "Music")
    shown = await pool.until("Music", "StatorListDeletedTables")
    await asyncio.sleep(2)
    return shown["DeletedTables"][0]


async def undelete(pool):
    await pool.ask("StatorUndeleteTable", "Music", TargetTableName="Back")
    await pool.active("Back")


async def check_items(pool):
    assert await pool.keys("Back") == await pool.keys("Back", IndexName=INDEX["IndexName"]) == KEYS
    assert not await pool.region.kept_tables()


def test_a_table_whose_undeletion_was_lost_is_kept_anew_and_its_index_is_filled_again(follow):
    async def story(pool):
        await pool.create(**INDEXED)
        before = await delete(pool)
        with pool.missed_by_the_survivor_of(SYSTEM):
            await undelete(pool)

        assert "Music (deleted)" in await pool.recover()

        assert "period begins again" in (await pool.notes())["Music (deleted)"]
        (after,) = (await pool.ask("StatorListDeletedTables"))["DeletedTables"]
        assert after["KeptUntilDateTime"] > before["KeptUntilDateTime"]
        await asyncio.sleep(3)
        await undelete(pool)
        await check_items(pool)

    follow(story, 3)


def test_a_catalog_that_has_missed_an_undeletion_learns_it_from_the_partitions(follow):
    async def story(pool):
        await pool.create(**INDEXED)
        await delete(pool)
        with pool.missed_by_the_survivor_of(SYSTEM):
            await undelete(pool)
            await asyncio.sleep(1)

        await pool.recover()

        assert "the control store lacked it" in (await pool.notes())["Back"]
        await pool.active("Back")
        await check_items(pool)

    follow(story, 5)
