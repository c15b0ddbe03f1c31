"""What a survivor has only in its log is recovered too."""

import asyncio

import pytest

from simulation.product.stories import KEYS, item_of
from simulation.quorum_recovery.losing import POOL, data_of, replica_of

pytestmark = pytest.mark.long


def test_an_acknowledged_write_that_the_survivor_has_not_applied_is_there(follow):
    async def story(pool):
        await pool.create()
        await asyncio.sleep(2)
        nodes = sorted(pool.holders("Music"), key=lambda node: replica_of(node, "Music").raft.leads)
        other, survivor, leader = nodes
        pool.lose([other])
        puts = [{"DeleteRequest": {"Key": {"pk": {"S": KEYS[0]}}}}]
        puts.append({"PutRequest": {"Item": item_of("last")}})
        await pool.ask("BatchWriteItem", RequestItems={"Music": puts})
        pool.lose([leader])
        survivor.crash(power=True)
        await asyncio.sleep(3)
        assert b"last" not in b"".join(value for _, value in data_of(survivor, 1))

        await pool.recover()

        assert await pool.keys() == [*KEYS[1:], "last"]

    follow(story, POOL)
