"""A lost index is filled again, and no table is copied for it."""

import pytest

from simulation.product.stories import INDEXED, KEYS, item_of
from simulation.quorum_recovery.losing import TABLES

pytestmark = pytest.mark.long


def test_a_lost_index_is_filled_again_while_its_table_serves(follow):
    async def story(pool):
        before = await pool.create(**INDEXED)
        of_table, of_index = pool.voters_of("Music")[0], pool.voters_of("Music/by-g")[0]
        pool.lose(sorted(of_index, key=lambda node: node in of_table)[:2])
        await pool.ask("PutItem", "Music", Item=item_of("later"))

        plan = await pool.planned()
        plan_id = await pool.confirm()
        await pool.until("ACCEPTED", "StatorRecoverQuorum", PlanId=plan_id)

        assert [(lost["Name"], lost["Outcome"]) for lost in plan["Partitions"]] == [
            ("Music/by-g", "REFILLED")
        ]
        assert (await pool.active("Music"))["TableId"] == before["TableId"]
        assert await pool.keys(IndexName="by-g") == [*KEYS, "later"]

    follow(story, TABLES)
