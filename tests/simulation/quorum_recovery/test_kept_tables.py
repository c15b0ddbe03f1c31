"""A kept table through a recovery of itself or of the catalog, in the whole product."""

import asyncio

import pytest

from simulation.quorum_recovery import test_reconciliation
from simulation.quorum_recovery.recovery_world import INDEX
from simulation.quorum_recovery.test_reconciliation import DEFINED, INDEXED, KEYS, SYSTEM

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


def test_an_item_that_is_given_up_leaves_the_local_index_after_an_undeletion(follow):
    def schema(sort_key):
        kinds = {"pk": "HASH", sort_key: "RANGE"}
        return [{"AttributeName": name, "KeyType": kind} for name, kind in kinds.items()]

    async def story(pool):
        local = {"IndexName": "local", "KeySchema": schema("g"), "Projection": INDEX["Projection"]}
        await pool.create(
            attributes={"sk": {"S": "only"}},
            KeySchema=schema("sk"),
            AttributeDefinitions=[*DEFINED, {"AttributeName": "sk", "AttributeType": "S"}],
            LocalSecondaryIndexes=[local],
        )
        await delete(pool)
        survivor = pool.holders(SYSTEM)[-1]
        (own,) = (it.state for it in survivor.replicas if it.partition_id == 1)
        key, stored = next(iter(survivor.store.cursor("items", *own.item_bounds())))
        survivor.store.write([("items", key, stored + b" ")], sync=True)
        with pool.missed_by_the_survivor_of(SYSTEM):
            pass
        await pool.recover()
        await asyncio.sleep(5)

        await undelete(pool)

        left = await pool.keys("Back")
        assert len(left) == len(KEYS) - 1
        while await pool.keys("Back", IndexName="local") != left:
            await pool.client.wait("the index has an entry without an item")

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


def test_a_kept_table_whose_last_replica_is_amid_a_snapshot_does_not_stop_the_recovery(follow):
    async def story(pool):
        await pool.create()
        await pool.create("Other")
        await delete(pool)
        with pool.missed_by_the_survivor_of("Music"):
            pass
        await asyncio.sleep(3)
        host = pool.holders("Music")[0].engine.host
        host.loop.call_soon(host.rebuild, host.partitions[1])

        assert "Music (deleted)" in await pool.recover()

        assert await pool.keys("Other") == KEYS

    follow(story, 3)
