"""A range without a survivor is left empty only on request."""

import pytest

from simulation.product.stories import KEYS
from simulation.quorum_recovery.losing import TABLES

pytestmark = pytest.mark.long


def test_a_table_with_a_gap_waits_for_accept_empty(follow):
    async def story(pool):
        await pool.create()
        await pool.spread("Music", 8)
        system = set(pool.voters_of("stator:system")[0])
        pool.lose(next(group for group in pool.voters_of("Music") if len(system - {*group}) > 2))

        refused = await pool.planned()
        result = await pool.recover(AcceptEmpty=True)

        assert refused["Tables"][0]["Outcome"] == "LEFT_OUT"
        assert "With --accept-empty" in str(refused["Warnings"]) and refused["Obstacles"]
        assert result["Tables"][0]["MissingSince"] is None
        assert set() < set(await pool.keys()) < set(KEYS)

    follow(story, TABLES)
