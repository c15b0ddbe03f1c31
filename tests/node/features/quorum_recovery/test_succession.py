"""A sealed pool's successor is born on the empty nodes that there are."""

import asyncio

import pytest

from simulation.product.stories import INDEXED, KEYS
from simulation.quorum_recovery.losing import POOL
from stator_node.features.quorum_recovery.feature import QuorumRecovery

pytestmark = pytest.mark.long


def test_it_begins_in_one_zone_and_grows_to_three(lone_survivor):
    async def story(pool):
        await pool.recover(zones=["z1"])
        assert await pool.keys() == await pool.keys(IndexName="by-g") == KEYS

        pool.allow_time()
        pool.add_nodes(["z2", "z3"])
        await pool.until_copies(3)

    lone_survivor(story, POOL, **INDEXED)


def test_it_says_that_it_waits_for_nodes_and_for_room(lone_survivor):
    async def story(pool):
        plan_id = await pool.confirm(zones=())
        await pool.until_state(plan_id, "COPYING", "start 3 empty storage nodes")
        pool.add_nodes(["z1", "z2", "z3"])
        small = pool.region.processes("node")[-1]
        room, small.free_bytes = small.free_bytes, 1 << 30  # only its reserve

        await pool.until_state(plan_id, "COPYING", "z3 has too little room")
        small.free_bytes = room
        await pool.until_state(plan_id, "RECOVERED")

    lone_survivor(story, POOL)


def test_the_survivor_needs_no_room(lone_survivor):
    async def story(pool):
        pool.survivor.free_bytes = 1 << 30  # only its reserve

        await pool.recover()

        assert await pool.keys() == KEYS

    lone_survivor(story, POOL)


def test_an_empty_node_that_goes_with_the_sources_gets_no_birth(lone_survivor, monkeypatch):
    aside, usual = set(), QuorumRecovery.prepare

    def prepare(feature, settings):
        usual(feature, settings)
        feature.nodes_aside = lambda: aside

    async def story(pool):
        plan_id = await pool.confirm(zones=["z1"])
        await pool.until_state(plan_id, "COPYING", "it has 1 of 3")
        aside.add(pool.region.processes("node")[-1].engine.host.node_id)
        await asyncio.sleep(3)

        status = await pool.ask("StatorRecoverQuorum", PlanId=plan_id)

        assert "it needs new nodes" in status["Message"]

    monkeypatch.setattr(QuorumRecovery, "prepare", prepare)
    lone_survivor(story, POOL)
