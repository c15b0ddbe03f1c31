"""The client tokens' home after a recovery, within the system partition and apart from it."""

import asyncio

import pytest

from simulation.product.client import Refused
from simulation.quorum_recovery import test_reconciliation
from simulation.quorum_recovery.recovery_world import item_of
from simulation.quorum_recovery.test_deletions_and_fills import lose
from simulation.quorum_recovery.test_reconciliation import SYSTEM

pytestmark = pytest.mark.long
follow = test_reconciliation.follow


def transact(pool, key, token):
    put = {"Put": {"TableName": "Music", "Item": item_of(key)}}
    return pool.ask("TransactWriteItems", TransactItems=[put], ClientRequestToken=token)


@pytest.mark.parametrize("is_apart", [False, True])
def test_tokens_come_back_from_their_survivor(follow, is_apart):
    async def story(pool):
        await pool.create()
        await transact(pool, "first", "used")
        if is_apart:
            await pool.client.command(pool.region, "split", subject="0")
            for action in ("split", "merge"):
                with pytest.raises(Refused, match="the system partition is"):
                    await pool.client.command(pool.region, action, subject="0")
        await asyncio.sleep(2)
        lose(pool, pool.holders(SYSTEM)[:2])

        assert ("stator:tokens" in await pool.recover()) == is_apart

        with pytest.raises(Refused, match="IdempotentParameterMismatch"):
            await transact(pool, "second", "used")
        await transact(pool, "third", "new")
        await pool.notes()
        status = await pool.client.command(pool.region, "status")
        assert len(status["tokens"]) == is_apart
        assert {line["table"] for line in status["partitions"]} == {"Music"}

    follow(story, 3)


def test_a_home_without_a_survivor_begins_empty_and_receipts_still_stop_a_repeat(follow):
    async def story(pool):
        await pool.create()
        split = await pool.client.command(pool.region, "split", subject="0")
        await transact(pool, "first", "used")
        await pool.ask("DeleteItem", "Music", Key={"pk": {"S": "first"}})
        await asyncio.sleep(2)
        *lost, survivor = pool.holders(SYSTEM)
        lose(pool, lost)
        host = survivor.engine.host
        survivor.node.loop.call_soon(host.rebuild, host.partitions[split["child_id"]])

        assert "stator:tokens" in await pool.recover()

        await transact(pool, "first", "used")
        await transact(pool, "second", "new")
        assert {"first", "second"} & {*await pool.keys()} == {"second"}

    follow(story, 3)
