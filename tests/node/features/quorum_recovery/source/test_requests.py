"""A survivor says when it lacks its table's key, and reads an encrypted directory."""

import pytest

from simulation.product.outside import TABLE_KEY
from simulation.product.stories import KEYS
from simulation.quorum_recovery.losing import POOL

pytestmark = pytest.mark.long


def test_a_missing_key_is_an_obstacle_until_it_is_back(lone_survivor):
    async def story(pool):
        outside = pool.region.outside
        outside.failing["key"] = 1
        outside.write_keys()
        pool.survivor.crash()

        assert "lack their encryption key" in (await pool.planned())["Obstacles"][0]

        outside.failing["key"] = 0
        outside.write_keys()
        while (await pool.planned())["Obstacles"]:
            await pool.client.wait("the survivor has not found its key yet")
        await pool.recover()
        assert await pool.keys() == KEYS
        assert TABLE_KEY in str(
            (await pool.ask("DescribeTable", "Music"))["Table"]["SSEDescription"]
        )

    own_key = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": f"alias/{TABLE_KEY}"}
    lone_survivor(story, POOL, ("encryption",), SSESpecification=own_key)
