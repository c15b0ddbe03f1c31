"""Table operations: their limits, their amendments, and descriptions that wait."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest

from stator_core.errors import (
    LimitExceededException,
    ResourceNotFoundException,
)
from stator_core.limits import CONTROL_PLANE_OPERATIONS_MAX, TABLES_MAX
from stator_node.engine.tables.lifecycle import SETTLING_SECONDS_AFTER
from support.one_node import DELAY_SECONDS, Node, table_body
from support.virtual_time import run


@pytest.mark.long
def test_tables_and_table_operations_under_way_have_their_limits() -> None:
    async def story() -> None:
        node = Node()
        for number in range(CONTROL_PLANE_OPERATIONS_MAX):
            await node.call("CreateTable", **table_body(f"table-{number}"))
        with pytest.raises(LimitExceededException, match="Only 500 tables can be created"):
            await node.call("CreateTable", **table_body("one-more"))
        await node.rest()
        for number in range(CONTROL_PLANE_OPERATIONS_MAX, TABLES_MAX):
            await node.call("CreateTable", **table_body(f"table-{number}"))
            if number % 400 == 0:
                await node.rest()
        await node.rest()
        with pytest.raises(LimitExceededException, match="There is a limit of 2500 tables"):
            await node.call("CreateTable", **table_body("one-more"))

    run(story())


def test_a_description_that_the_next_state_is_about_to_overtake_waits_for_it() -> None:
    async def story() -> None:
        node = Node()
        await node.call("CreateTable", **table_body())
        await asyncio.sleep(DELAY_SECONDS - 0.02)
        assert await node.status() == "ACTIVE"
        await node.call("UpdateTable", TableName="Music", TableClass="STANDARD_INFREQUENT_ACCESS")
        assert await node.status() == "UPDATING"
        await asyncio.sleep(DELAY_SECONDS - 0.02)
        assert await node.status() == "ACTIVE"
        await node.call("DeleteTable", TableName="Music")
        await asyncio.sleep(DELAY_SECONDS - 0.02)
        with pytest.raises(ResourceNotFoundException):
            await node.status()

    run(story())


def test_a_table_that_is_stuck_holds_descriptions_up_for_some_seconds_and_then_no_more() -> None:
    async def story() -> None:
        node, loop = Node(), asyncio.get_running_loop()
        await node.call("CreateTable", **table_body())
        node.store.fail_with = "No space left on device"
        await asyncio.sleep(DELAY_SECONDS)
        began = loop.time()
        assert await node.status() == "CREATING"
        assert loop.time() - began == pytest.approx(SETTLING_SECONDS_AFTER, abs=0.05)
        assert isinstance(node.send("DescribeTable", {"TableName": "Music"}), bytes)
        await node.crash()

    run(story())


def test_each_amendment_gets_the_change_of_the_one_before() -> None:
    def with_owner(ending):
        def amend(change, _caller):
            owner = (change.after.owner or "") + ending
            return replace(change, after=change.after.changed(owner=owner))

        return amend

    async def story() -> None:
        node = Node()
        node.life.amendments += with_owner("a"), with_owner("b")
        assert (await node.create(table_body())).owner == "ab"

    run(story())
