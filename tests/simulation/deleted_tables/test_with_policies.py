"""An undeleted table's Deny also holds for a request that was sent just before the undeletion."""

import asyncio
import random

import pytest

from simulation.product import stories
from simulation.product.client import Refused
from simulation.product.steps import access, deleted, tables
from simulation.product.stories import Plain

follow = stories.follow


@pytest.mark.long
def test_no_request_slips_between_its_authorization_and_an_undeletion(follow):
    async def story(pool):
        scene = Plain(pool, random.Random(1))
        for step in (tables.create_table, access.deny, access.deny_stream):
            await step(scene)
        await deleted.delete(old := pool.focus)

        async def describe(number):
            await asyncio.sleep(number / 5_000)
            body = {"TableName": "Back"}
            try:
                await pool.client.once(pool.region, "DescribeTable", body, key=old.denial.key)
            except Refused as error:
                return str(error).partition(":")[0]
            return "served"

        answers = asyncio.gather(*map(describe, range(100)))
        await asyncio.sleep(0.01)
        await pool.ask("StatorUndeleteTable", old.table.name, TargetTableName="Back")

        said = set(await answers)
        assert said == {"ResourceNotFoundException", "AccessDeniedException"}, said
        await asyncio.sleep(3)
        assert "this Deny never applies" not in str(pool.journal)  # that of the old stream

    follow(story, 3)
