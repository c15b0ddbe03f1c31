"""A recovery whose only survivor has damaged items, in the whole product."""

import asyncio
import json

import pytest

from simulation.product.judge import endings
from simulation.product.judge.copies import NotYet
from simulation.quorum_recovery import test_reconciliation
from simulation.quorum_recovery.recovery_world import STREAM, item_of
from simulation.quorum_recovery.test_deletions_and_fills import lose
from simulation.quorum_recovery.test_reconciliation import INDEXED, KEYS
from stator_core.model.formats import item_format
from stator_node.cli.quorum_recovery import dialogue

pytestmark = pytest.mark.long
follow = test_reconciliation.follow


def damage(node, name, pk, *, keeps_checksum=False):
    state = next(it.state for it in node.replicas if it.state.descriptor.table_name == name)
    held = node.store.cursor("items", *state.item_bounds())
    key, stored = next(each for each in held if f'"{pk}"'.encode() in each[1])
    payload, size, *version = item_format.read(key, stored)
    resized = item_format.encode(key, payload, size + 1, *version)
    node.store.write([("items", key, resized if keeps_checksum else stored + b" ")], sync=True)


async def until_whole(pool):
    while True:
        try:
            await endings.replicas_are_the_members(pool, pool.region)
            return await endings.replicas_are_equal(pool, pool.region)
        except NotYet as reason:
            await pool.client.wait(reason)


def test_only_the_unreadable_items_are_lost_and_the_status_names_them(follow):
    async def story(pool):
        await pool.create(**INDEXED, **STREAM)
        await asyncio.sleep(2)
        survivor, *lost = pool.holders("Music")
        for pk in KEYS[:2]:
            damage(survivor, "Music", pk)
        damage(survivor, "Music", KEYS[2], keeps_checksum=True)
        damage(survivor, "Music/by-g", KEYS[3])
        lose(pool, lost)

        await pool.recover()

        await until_whole(pool)
        assert await pool.keys() == KEYS[2:]
        while (indexed := await pool.keys(IndexName="by-g")) != KEYS[2:]:
            await pool.client.wait(f"the index has {indexed}")
        (shown,) = (await pool.client.command(pool.region, "status"))["recoveries"]
        assert "Music: damaged items were given up" in dialogue.summary(shown)
        result = await pool.ask("StatorRecoverQuorum", PlanId=shown["PlanId"])
        assert KEYS[0] in dialogue.result_text(result) and KEYS[0] not in str(shown)
        named = [(it["TableName"], json.loads(it["Key"])) for it in result["DamagedItems"]]
        assert named == [("Music", {"pk": {"S": pk}}) for pk in KEYS[:2]]
        await pool.ask("PutItem", "Music", Item=item_of(KEYS[0]))

    follow(story, 3)
