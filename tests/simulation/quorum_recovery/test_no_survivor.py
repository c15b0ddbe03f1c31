"""Tables that are being created or deleted, and whose partition is the only loss of a pool."""

import asyncio

import pytest

from simulation.product.client import NotDone, Refused
from simulation.quorum_recovery import test_reconciliation
from simulation.quorum_recovery.recovery_world import STREAM
from simulation.quorum_recovery.test_deletions_and_fills import (
    delete,
    latest_state,
    lose,
    set_recovery,
    until_written,
)
from simulation.quorum_recovery.test_reconciliation import INDEXED, KEYS, SYSTEM, also

pytestmark = pytest.mark.long
follow = test_reconciliation.follow


def test_a_restore_begins_again(follow):
    async def story(pool):
        await pool.create()
        backup = await pool.back_up()
        await delete(pool)
        await pool.ask("StatorPurgeTable", "Music")
        await asyncio.sleep(3)
        await pool.ask("RestoreTableFromBackup", TargetTableName="Copy", **backup)
        await pool.until_held("Copy")
        await until_written(pool, "Copy", 20)
        lose(pool, pool.holders("Copy"))

        assert await pool.recover() == set()

        await pool.active("Copy")
        assert await pool.keys("Copy") == KEYS

    follow(story, 6)


def test_two_new_volumes_deny_no_table_while_the_survivor_is_down(follow):
    async def story(pool):
        await pool.create()
        *lost, survivor = pool.holders("Music")
        with pool.region.processes("supervisor")[0].down():
            lose(pool, lost)
        await asyncio.sleep(6)

        with survivor.down():
            pool.region.gateways[0].crash()
            await asyncio.sleep(10)
            with pytest.raises(NotDone, match="knows what tables exist"):
                await pool.client.once(pool.region, "Scan", {"TableName": "Music"})

    follow(story, 3)


def interrupt_a_snapshot(node, name):
    replica = next(it for it in node.replicas if it.state.descriptor.table_name == name)
    node.node.loop.call_soon(node.engine.host.rebuild, replica)


def test_an_emptied_index_is_not_read_while_its_table_lacks_a_partition(follow):
    async def story(pool):
        warm = {"ReadUnitsPerSecond": 12_000, "WriteUnitsPerSecond": 20_000}
        await pool.create(**INDEXED, WarmThroughput=warm)
        await asyncio.sleep(3)
        *lost, survivor = pool.holders("Music")
        lose(pool, lost)
        for name in ("Music", "Music/by-g"):
            interrupt_a_snapshot(survivor, name)

        await pool.recover()

        assert (
            "of by-g begins again; that cannot end, nor the table be deleted"
            in (await pool.notes())["Music"]
        )
        with pytest.raises(Refused, match=r"backfilling|does not have the specified index"):
            await pool.keys(IndexName="by-g")
        plan = await pool.ask("StatorDescribeQuorumLoss", AcceptEmpty=True)
        await pool.ask("StatorRecoverQuorum", PlanId=plan["PlanId"], AcceptEmpty=True)
        await pool.active("Music")
        assert await pool.keys(IndexName="by-g") == await pool.keys() != []

    follow(story, 3)


def test_a_table_with_only_a_partial_replica_gets_a_note(follow):
    async def story(pool):
        await pool.create()
        await asyncio.sleep(3)
        *lost, survivor = pool.holders("Music")
        lose(pool, lost)
        interrupt_a_snapshot(survivor, "Music")

        assert await pool.recover() == {SYSTEM, "Music"}

        assert "lacks partitions" in (await pool.notes())["Music"]

    follow(story, 3)


@pytest.mark.parametrize("accepts_empty", [True, also(False)])
def test_the_plan_names_a_table_that_only_its_index_remembers(follow, accepts_empty):
    async def story(pool):
        await pool.create("Other")
        with pool.missed_by_the_survivor_of(SYSTEM):
            await pool.create(**INDEXED)
            lose(pool, pool.holders("Music"))
        await asyncio.sleep(6)
        assert pool.holders("Music/by-g")

        plan = await pool.ask("StatorDescribeQuorumLoss", AcceptEmpty=accepts_empty)
        await pool.ask("StatorRecoverQuorum", PlanId=plan["PlanId"], AcceptEmpty=accepts_empty)

        outcomes = {each["Name"]: each["Outcome"] for each in plan["Partitions"]}
        assert outcomes["Music"] == ("EMPTIED" if accepts_empty else "NO_SURVIVOR")
        assert ("lacks partitions" in (await pool.notes())["Music"]) != accepts_empty
        if accepts_empty:
            assert await pool.keys() == []
            while await pool.keys(IndexName="by-g"):
                await pool.client.wait("the index keeps entries of lost items")

    follow(story, 6)


def test_the_plan_names_a_deleted_table_whose_stream_is_lost(follow):
    async def story(pool):
        await pool.create(**STREAM)
        holders = pool.holders("Music")
        await delete(pool)
        await pool.ask("StatorPurgeTable", "Music")
        await asyncio.sleep(3)
        lose(pool, holders)

        plan = await pool.client.call(pool.region, "StatorDescribeQuorumLoss")

        assert [(it["Name"], it["Outcome"]) for it in plan["Partitions"]] == [
            ("Music (deleted)", "NO_SURVIVOR")
        ]
        assert "The streams of Music (deleted) have no surviving replica" in str(plan["Warnings"])

    follow(story, 6)


@pytest.mark.parametrize("members", [{}, also(STREAM)])
def test_a_deletion_says_why_it_waits_and_leaves_the_archived_items(follow, members):
    async def story(pool):
        await pool.create(**members)
        await set_recovery(pool, True)
        await asyncio.sleep(3)
        lose(pool, pool.holders("Music"))
        await pool.ask("DeleteTable", "Music")
        while "stator recover" not in str(await pool.client.command(pool.region, "status")):
            await pool.client.wait("the deletion gives no reason")

        assert await pool.recover() == {"Music"}

        await pool.until("'TableNames': []", "ListTables")
        assert await latest_state(pool) == KEYS
        with pytest.raises(Refused, match="has lost all replicas of a partition"):
            await pool.ask("StatorUndeleteTable", "Music")

    follow(story, 6)
