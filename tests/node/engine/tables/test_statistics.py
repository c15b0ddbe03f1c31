"""Table statistics: right for small tables at once, for large ones soon, kept over a restart."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from stator_core.model.tables.table import Table
from stator_node.engine.tables.quiet_start import QUIET_SECONDS
from stator_node.engine.tables.range_count import SAMPLE_ENTRIES
from stator_node.engine.tables.statistics import COUNTS_PREFIX, ROUND_SECONDS
from stator_node.interfaces import Family, StorageFailed
from stator_node.memory import MemoryCursor
from support.one_node import Node, item, key, table_body
from support.storage.counted_reads import CountedReads
from support.storage.slow_disk import SlowDisk
from support.table_bodies import attributes, index
from support.virtual_time import run

INDEXES = {
    "LocalSecondaryIndexes": [
        index("by-a", "pk", "a"),
        index("by-b", "pk", "b", Projection={"ProjectionType": "KEYS_ONLY"}),
    ],
    "GlobalSecondaryIndexes": [index("of-a", "a")],
}


class Unreadable(SlowDisk):
    """A disk with a damaged block under every item, once `broken`."""

    broken = False

    def cursor(
        self, family: Family, start: bytes, end: bytes, *, reverse: bool = False
    ) -> MemoryCursor:
        if self.broken and family == "items":
            raise StorageFailed("Corruption: block checksum mismatch")
        return super().cursor(family, start, end, reverse=reverse)


async def filled(node: Node, count: int, **indexes: Any) -> Table:
    table = await node.create(table_body(**indexes))
    for number in range(count):
        node.send("PutItem", {"TableName": "Music", "Item": item(sk=f"{number:05}", a="x")})
    await node.commit.drain()
    return table


def test_a_small_table_is_counted_when_it_is_asked_for() -> None:
    async def story() -> None:
        node = Node()
        table = await filled(node, 3)
        assert node.counter.statistics(table).item_count == 3
        assert node.counter.statistics(table).size_bytes == 3 * (2 + 1 + 2 + 5 + 1 + 1)
        await node.call("DeleteItem", TableName="Music", Key=key(sk="00000"))
        assert node.counter.statistics(table).item_count == 2

    run(story())


def test_each_index_counts_its_own_entries() -> None:
    async def story() -> None:
        node = Node()
        table = await filled(node, 3, **INDEXES)
        await node.call("PutItem", TableName="Music", Item=item(sk="b", b=1))
        counted = node.counter.statistics(table)
        assert counted.item_count == 4
        assert {name: one.item_count for name, one in counted.indexes.items()} == {
            "by-a": 3,
            "by-b": 1,
            "of-a": 3,
        }
        assert counted.indexes["by-a"].size_bytes == 3 * 12

    run(story())


def test_a_large_table_is_counted_in_the_background_while_writes_go_on() -> None:
    async def story() -> None:
        node = Node()
        table = await filled(node, SAMPLE_ENTRIES + 500, **INDEXES)
        assert node.counter.statistics(table).item_count == SAMPLE_ENTRIES
        counting = asyncio.ensure_future(node.counter.run(node.catalog.tables))
        await asyncio.sleep(ROUND_SECONDS * 1.5)
        assert node.counter.statistics(table).item_count == SAMPLE_ENTRIES + 500
        await node.call("PutItem", TableName="Music", Item=item(sk="more"))
        await asyncio.sleep(ROUND_SECONDS * 1.5)
        assert node.counter.statistics(table).item_count == SAMPLE_ENTRIES + 500, "it rests"
        node.clock.advance(2.0)
        await asyncio.sleep(ROUND_SECONDS * 1.5)
        assert node.counter.statistics(table).item_count == SAMPLE_ENTRIES + 501
        counting.cancel()

    run(story())


def test_a_table_that_did_not_change_is_not_counted_again() -> None:
    async def story() -> None:
        store = Unreadable()
        node = Node(store)
        table = await filled(node, 3)
        counted = node.counter.statistics(table)
        store.broken = True
        assert node.counter.statistics(table) is counted

    run(story())


def test_a_table_that_cannot_be_read_is_described_all_the_same(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def story() -> None:
        store = Unreadable()
        node = Node(store)
        await filled(node, 3)
        store.broken = True
        shown = await node.call("DescribeTable", TableName="Music")
        assert shown["Table"]["TableStatus"] == "ACTIVE"
        counting = asyncio.ensure_future(node.counter.run(node.catalog.tables))
        await asyncio.sleep(ROUND_SECONDS * 1.5)
        node.send("PutItem", {"TableName": "Music", "Item": item()})
        await asyncio.sleep(ROUND_SECONDS * 10)
        assert not counting.done(), "one unreadable table must not end the counting of others"
        counting.cancel()

    run(story())
    assert caplog.text.count("table Music cannot be counted") == 2


def test_what_is_known_of_a_table_goes_with_it() -> None:
    async def story() -> None:
        node = Node()
        table = await filled(node, 3)
        node.counter.statistics(table)
        await node.call("DeleteTable", TableName="Music")
        await node.rest()
        assert node.counter.statistics(table).item_count == 0

    run(story())


@pytest.mark.parametrize("damaged", [False, True])
def test_counts_outlive_a_crash_and_damaged_ones_are_counted_anew(damaged: bool) -> None:
    async def one_round(node: Node) -> None:
        counting = asyncio.ensure_future(node.counter.run(node.catalog.tables))
        await asyncio.sleep(ROUND_SECONDS * 1.5)
        counting.cancel()

    async def story() -> None:
        node, count = Node(), SAMPLE_ENTRIES + 200
        table = await filled(node, count)
        await one_round(node)
        kept = COUNTS_PREFIX + b"%d" % table.identifier
        if damaged:
            node.store.write([("meta", kept, node.store.get_from("meta", kept)[:-1])], sync=False)
        node.store.sync()

        node = Node(await node.crash())

        assert node.counter.statistics(table).item_count == (SAMPLE_ENTRIES if damaged else count)
        node.clock.advance(QUIET_SECONDS)
        await one_round(node)
        assert node.counter.statistics(table).item_count == count
        await node.call("DeleteTable", TableName="Music")
        await node.rest()
        assert node.store.get_from("meta", kept) is None

    run(story())


@pytest.mark.parametrize("was_walked", [False, True])
def test_no_table_is_read_in_the_minute_after_a_start(was_walked: bool) -> None:
    async def story() -> None:
        node, count = Node(), SAMPLE_ENTRIES + 200
        table = await filled(node, count)
        counting = asyncio.ensure_future(node.counter.run(node.catalog.tables))
        await asyncio.sleep(ROUND_SECONDS * 1.5 * was_walked)
        counting.cancel()
        node.store.sync()
        node = Node(await node.crash())
        reads = CountedReads(node.store)

        counting = asyncio.ensure_future(node.counter.run(node.catalog.tables))
        node.clock.advance(QUIET_SECONDS - 1)
        await asyncio.sleep(ROUND_SECONDS * 1.5)
        assert reads.entries == 0
        node.clock.advance(1)
        await asyncio.sleep(ROUND_SECONDS)
        assert reads.entries >= count
        assert node.counter.statistics(table).item_count == count
        counting.cancel()

    run(story())


def test_an_index_that_is_added_is_counted_though_nobody_writes() -> None:
    async def story() -> None:
        node = Node()
        await filled(node, 3)
        await node.call(
            "UpdateTable",
            TableName="Music",
            AttributeDefinitions=attributes(a="S"),
            GlobalSecondaryIndexUpdates=[{"Create": index("of-a", "a")}],
        )
        await node.rest()
        assert node.counter.statistics(node.catalog.tables["Music"]).indexes["of-a"].item_count == 3

    run(story())
