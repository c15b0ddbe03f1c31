"""Damaged items come from another survivor, or are listed."""

import asyncio
import json

import pytest

from simulation.product.stories import INDEXED, KEYS
from simulation.quorum_recovery.losing import POOL, damage, data_of

pytestmark = pytest.mark.long


def listed(result):
    return {json.loads(item["Key"])["pk"]["S"]: item["Outcome"] for item in result["DamagedItems"]}


def test_only_the_unreadable_items_are_missing_and_they_stay_on_the_survivor(lone_survivor):
    async def story(pool):
        for pk in KEYS[:2]:
            damage(pool.survivor, "Music", pk)
        damage(pool.survivor, "Music/by-g", KEYS[3])
        before = data_of(pool.survivor, 1)

        result = await pool.recover()

        assert await pool.keys() == await pool.keys(IndexName="by-g") == KEYS[2:]
        assert listed(result) == dict.fromkeys(KEYS[:2], "MISSING")
        assert data_of(pool.survivor, 1) == before
        assert KEYS[0] not in str(await pool.client.command(pool.region, "status"))

    lone_survivor(story, POOL, **INDEXED)


def test_another_survivor_stands_in_for_a_damaged_item(follow):
    async def story(pool):
        await pool.create()
        await asyncio.sleep(3)
        newest, older, lost = pool.holders("Music")
        copy = older.node.disk.snapshot()
        await pool.ask("DeleteItem", "Music", Key={"pk": {"S": KEYS[2]}})
        await asyncio.sleep(3)
        pool.lose([lost])
        older.crash(power=True)
        older.node.disk.put_back(copy)
        older.is_put_back = True
        await asyncio.sleep(3)
        damage(newest, "Music", KEYS[0])
        damage(older, "Music", KEYS[1])

        result = await pool.recover()

        assert await pool.keys() == KEYS[:2] + KEYS[3:]
        assert listed(result) == {KEYS[0]: "OLDER"}

    follow(story, POOL)
