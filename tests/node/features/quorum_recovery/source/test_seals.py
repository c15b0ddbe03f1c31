"""A sealed replica stays as it is, whatever is killed and whoever returns."""

import asyncio
import itertools

import pytest

from simulation.product.client import Failed
from simulation.product.stories import INDEXED, KEYS, item_of
from simulation.quorum_recovery.losing import POOL, TABLES, both_scopes, data_of, replica_of
from stator_core.problems import Cause

pytestmark = pytest.mark.long


def sources_on(node):
    """Return the items and the log entries of its replica of Music."""
    hosted, data = replica_of(node, "Music"), data_of(node)
    partition = hosted.partition_id.to_bytes(8, "big")
    log = [entry for entry in data["log"] if entry[0].startswith(partition)]
    return data_of(node, hosted.state.table.identifier), log


@both_scopes
def test_a_recovery_that_is_killed_and_repeated_leaves_items_and_logs_alone(lone_survivor, nodes):
    async def story(pool):
        with pool.without_supervisor():
            await pool.wish(await pool.confirm(zones=()), "CANCEL")
            plan_id = await pool.confirm()
            before = sources_on(pool.survivor)
        others = [node for node in pool.region.processes("node") if node is not pool.survivor]
        victims = itertools.cycle([*pool.region.processes("supervisor"), pool.survivor, others[-1]])

        async def kill():
            for seconds, victim in zip((4.3, 1.1, 3.2, 5.6, 0.4, 2.5), victims, strict=False):
                await asyncio.sleep(seconds)
                victim.crash(power=True)

        killing = asyncio.create_task(kill())
        await pool.until_state(plan_id, "RECOVERED")
        await killing
        await pool.until_joined()

        assert await pool.keys() == await pool.keys(IndexName="by-g") == KEYS
        assert before[0] and before[1] and sources_on(pool.survivor) == before

    lone_survivor(story, nodes, **INDEXED)


@both_scopes
def test_two_lost_nodes_that_return_afterwards_take_no_write(lone_survivor, nodes):
    async def story(pool):
        await pool.recover()
        await pool.ask("PutItem", "Music", Item=item_of("later"))

        pool.bring_back(pool.lost)
        await asyncio.sleep(10)
        await pool.ask("PutItem", "Music", Item=item_of("latest"))

        assert await pool.keys() == [*KEYS, "later", "latest"]
        for node in pool.lost:
            assert replica_of(node, "Music").stopped and len(sources_on(node)[0]) == len(KEYS)
            assert (Cause.VOLUME_SEALED in node.engine.host.problems) == (nodes == POOL)

    lone_survivor(story, nodes)


def test_partitions_that_kept_their_majority_are_sealed_with_their_table(follow):
    async def story(pool):
        await pool.create()
        await pool.spread("Music", 4)
        pool.lose(pool.voters_of("Music")[0][1:])
        with pool.without_supervisor():
            plan_id = await pool.confirm()
            for key in KEYS[:8]:
                body = {"TableName": "Music", "Item": item_of(key)}
                with pytest.raises(Failed):
                    await pool.client.once(pool.region, "PutItem", body)
                pool.allow_time()

        await pool.until_state(plan_id, "RECOVERED")
        assert await pool.keys() == KEYS

    follow(story, TABLES)
