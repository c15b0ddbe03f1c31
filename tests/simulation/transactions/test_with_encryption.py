"""Client tokens lie under the default key, but only its tables are closed without that key."""

import asyncio

import pytest

from simulation.deleted_tables.keeping_pool import follow, in_both
from simulation.deleted_tables.test_with_encryption import OWN
from simulation.product.client import Refused
from simulation.product.stories import transact

pytestmark = pytest.mark.long


@in_both
def test_a_table_with_its_own_key_takes_tokens_while_the_default_key_is_away(tmp_path, nodes):
    async def story(pool):
        await pool.create(**OWN)
        await pool.create("Other")
        pool.region.outside.key_file.unlink()
        await pool.until("INACCESSIBLE", "DescribeTable", "Other")
        await asyncio.sleep(5)  # By then every node has missed the key.

        await transact(pool, "first", "used")

        with pytest.raises(Refused, match="IdempotentParameterMismatch"):
            await transact(pool, "second", "used")

    follow(story, tmp_path, nodes, features=("encryption",))
