"""The pool around a recovery of tables."""

import asyncio
import contextlib
import itertools

import pytest

from simulation.product.client import NotDone, Refused, Unknown
from simulation.product.stories import KEYS, STREAM, item_of
from simulation.quorum_recovery.losing import TABLES, both_scopes

pytestmark = pytest.mark.long


@both_scopes
def test_clients_write_throughout_and_lose_nothing_that_was_acknowledged(lone_survivor, nodes):
    async def story(pool):
        acknowledged, numbers = set(), itertools.count()

        async def write():  # A refusal, such as "not found", ends it with an error.
            while True:
                await asyncio.sleep(0.02)
                with contextlib.suppress(NotDone, Unknown):
                    body = {"TableName": "Music", "Item": item_of(key := f"w{next(numbers)}")}
                    await pool.client.once(pool.region, "PutItem", body)
                    acknowledged.add(key)

        writers = [asyncio.create_task(write()) for _ in range(3)]
        await pool.recover()
        await asyncio.sleep(1)
        assert [writer for writer in writers if not writer.cancel()] == []

        assert acknowledged and {*KEYS, *acknowledged} <= set(await pool.keys())

    lone_survivor(story, nodes)


def test_a_source_takes_only_changes_of_access_and_its_copy_has_them(lone_survivor):
    async def story(pool):
        arn = (await pool.ask("DescribeTable", "Music"))["Table"]["TableArn"]
        with pool.without_supervisor():
            plan_id = await pool.confirm()
            pool.lose([pool.survivor])
        await pool.until_state(plan_id, "COPYING", "is needed, but it does not answer")

        await pool.ask("TagResource", ResourceArn=arn, Tags=[{"Key": "team", "Value": "a"}])
        for operation, body in (("UpdateTable", STREAM), ("DeleteTable", {})):
            with pytest.raises(Refused, match="being copied by recovery"):
                await pool.ask(operation, "Music", **body)
        pool.bring_back([pool.survivor])
        await pool.until_state(plan_id, "RECOVERED")

        assert "team" in str(await pool.ask("ListTagsOfResource", ResourceArn=arn))

    lone_survivor(story, TABLES)
