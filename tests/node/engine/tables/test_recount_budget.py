"""A trickle of writes does not have its table read again after each of them."""

from __future__ import annotations

import asyncio

from stator_node.engine.tables.range_count import RangeSize, Sample
from stator_node.engine.tables.recount_budget import WAIT_SECONDS_MAX, RecountBudget
from support.one_node import Node, item, table_body
from support.storage.counted_reads import CountedReads
from support.virtual_time import run


def overdrawn():
    budget = RecountBudget()
    assert budget.allows(0, 0)
    budget.charge([Sample(RangeSize(20, 8 << 20), True, None, 8 << 20)] * 21)
    return budget


def test_time_or_a_burst_of_writes_pays_for_the_next_count():
    assert not overdrawn().allows(WAIT_SECONDS_MAX - 1, 0)
    assert overdrawn().allows(WAIT_SECONDS_MAX, 0)
    assert not overdrawn().allows(0, 10)
    assert overdrawn().allows(0, 200)


def test_one_write_a_second_reads_few_entries_and_a_description_is_still_exact():
    async def story():
        node = Node()
        table = await node.create(table_body())
        for number in range(500):
            node.send("PutItem", {"TableName": "Music", "Item": item(sk=f"old {number}")})
        reads = CountedReads(node.store)
        counting = asyncio.create_task(node.counter.run(node.catalog.tables))
        for number in range(200):
            await node.call("PutItem", TableName="Music", Item=item(sk=f"new {number}"))
            node.clock.advance(1)
            await asyncio.sleep(1)
        counting.cancel()

        assert reads.entries < 20_000
        assert node.counter.statistics(table).item_count == 700

    run(story())
