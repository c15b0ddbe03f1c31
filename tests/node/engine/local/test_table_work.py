"""One process fills and removes indexes and deletes tables, under load and through crashes."""

from __future__ import annotations

import asyncio
import contextlib
import random
from typing import Any

import orjson
import pytest

from stator_core.errors import (
    ResourceNotFoundException,
)
from stator_core.model.evidence.purges import purge_requested
from stator_core.model.feeds.indexes import index_change
from stator_core.model.formats import item_format
from stator_core.model.keys import keys
from stator_core.model.tables.deleted import table_undeleted
from stator_node.engine.commit.item_executor import SLICE_ENTRIES
from stator_node.interfaces import StorageFailed
from support.one_node import DELAY_SECONDS, Node, item, key, table_body
from support.storage.slow_disk import SlowDisk
from support.table_bodies import attributes, index
from support.virtual_time import run

BY_A = {"GlobalSecondaryIndexes": [index("by-a", "a")]}
ADD_BY_A = {
    "TableName": "Music",
    "AttributeDefinitions": attributes(a="S"),
    "GlobalSecondaryIndexUpdates": [{"Create": index("by-a", "a")}],
}
DROP_BY_A = {
    "TableName": "Music",
    "GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "by-a"}}],
}


def entries(node: Node, name: str = "Music") -> dict[str, dict[bytes, Any]]:
    """What is stored of each index of a table."""
    table = node.catalog.tables[name]
    found: dict[str, dict[bytes, Any]] = {}
    for one in table.indexes:
        family = "items" if one.is_global else "indexes"
        found[one.name] = {
            entry_key: orjson.loads(item_format.payload_of(entry_key, stored))
            for start, end in keys.scan_bounds(table, one, 0, 1)
            for entry_key, stored in node.store.cursor(family, start, end)
            if one.is_global or keys.is_entry_of(one, entry_key)
        }
    return found


def expected_entries(node: Node, name: str = "Music") -> dict[str, dict[bytes, Any]]:
    """What follows from the stored items."""
    table = node.catalog.tables[name]
    expected: dict[str, dict[bytes, Any]] = {one.name: {} for one in table.indexes}
    for start, end in keys.scan_bounds(table, None, 0, 1):
        for item_key, stored in node.store.cursor("items", start, end):
            content = orjson.loads(item_format.payload_of(item_key, stored))
            for one in table.indexes:
                change = index_change(table, one, None, content)
                if change is not None and change.put_key is not None:
                    expected[one.name][change.put_key] = change.entry
    return expected


async def index_status(node: Node) -> str | None:
    shown = (await node.call("DescribeTable", TableName="Music"))["Table"]
    indexes = shown.get("GlobalSecondaryIndexes", [])
    return indexes[0]["IndexStatus"] if indexes else None


def test_a_table_moves_from_creating_to_active_and_from_deleting_to_gone() -> None:
    async def story() -> None:
        node = Node()
        await node.call("CreateTable", **table_body(**BY_A))
        assert (await node.status(), await index_status(node)) == ("CREATING", "CREATING")
        with pytest.raises(ResourceNotFoundException):
            await node.call("PutItem", TableName="Music", Item=item())
        await node.rest()
        assert (await node.status(), await index_status(node)) == ("ACTIVE", "ACTIVE")
        await node.call("PutItem", TableName="Music", Item=item(a="x"))
        deleted = await node.call("DeleteTable", TableName="Music")
        assert deleted["TableDescription"]["TableStatus"] == "DELETING"
        assert await node.status() == "DELETING"
        assert await node.call("GetItem", TableName="Music", Key=key()) == {"Item": item(a="x")}
        await node.call("PutItem", TableName="Music", Item=item(sk="2", a="x"))
        await node.rest()
        with pytest.raises(ResourceNotFoundException):
            await node.call("GetItem", TableName="Music", Key=key())
        with pytest.raises(ResourceNotFoundException):
            await node.status()
        assert list(node.store.cursor("items", b"", b"\xff")) == []

    run(story())


@pytest.mark.parametrize("operation", ["CreateTable", "DeleteTable", "add index", "drop index"])
def test_work_that_a_crash_interrupts_is_taken_up_at_the_next_start(operation: str) -> None:
    async def story() -> None:
        node = Node()
        if operation != "CreateTable":
            await node.create(table_body(**(BY_A if operation != "add index" else {})))
            for number in range(5):
                await node.call("PutItem", TableName="Music", Item=item(sk=f"{number}", a="x"))
        bodies: dict[str, tuple[str, dict[str, Any]]] = {
            "CreateTable": ("CreateTable", table_body(**BY_A)),
            "DeleteTable": ("DeleteTable", {"TableName": "Music"}),
            "add index": ("UpdateTable", ADD_BY_A),
            "drop index": ("UpdateTable", DROP_BY_A),
        }
        name, body = bodies[operation]
        await node.call(name, **body)
        node = Node(await node.crash())
        await node.rest()
        if operation == "DeleteTable":
            assert node.catalog.tables == {}
            assert list(node.store.cursor("items", b"", b"\xff")) == []
            return
        assert await node.status() == "ACTIVE"
        assert await index_status(node) == (None if operation == "drop index" else "ACTIVE")
        assert entries(node) == expected_entries(node)

    run(story())


@pytest.mark.parametrize("turns", [1, 2, 3, 5, 8])
def test_a_backfill_that_a_crash_interrupts_begins_again(turns: int) -> None:
    async def story() -> None:
        node = Node()
        await node.create(table_body())
        for number in range(3 * SLICE_ENTRIES):
            node.send("PutItem", {"TableName": "Music", "Item": item(sk=f"{number:04}", a="x")})
        await node.commit.drain()
        await node.call("UpdateTable", **ADD_BY_A)
        await asyncio.sleep(DELAY_SECONDS)
        for _ in range(turns):
            await asyncio.sleep(0)
        node = Node(await node.crash())
        await node.rest()
        assert await index_status(node) == "ACTIVE"
        assert len(entries(node)["by-a"]) == 3 * SLICE_ENTRIES

    run(story())


@pytest.mark.parametrize("seed", range(10))
def test_an_index_that_is_filled_while_writes_go_on_agrees_with_the_table(seed: int) -> None:
    chance = random.Random(seed)

    async def story() -> None:
        node = Node()
        assert isinstance(node.store, SlowDisk)
        await node.create(table_body())
        count = 3 * SLICE_ENTRIES
        for number in range(count):
            body = {"TableName": "Music", "Item": item(sk=f"{number:04}", a=f"{number % 7}")}
            node.send("PutItem", body)
        await node.commit.drain()
        # Writes that know nothing of the index are still in flight when it is created.
        node.store.hold()
        write_something(node, chance, count)
        await asyncio.sleep(0)
        write_something(node, chance, count)
        await node.call("UpdateTable", **ADD_BY_A)
        while node.life._tasks:
            write_something(node, chance, count)
            await asyncio.sleep(chance.choice((0, 0, DELAY_SECONDS / 3)))
            (node.store.hold if chance.random() < 0.1 else node.store.release)()
        node.store.release()
        await node.commit.drain()
        assert await index_status(node) == "ACTIVE"
        assert entries(node) == expected_entries(node)

    run(story())


def write_something(node: Node, chance: random.Random, count: int) -> None:
    for _ in range(chance.randrange(5)):
        sk = f"{chance.randrange(count):04}"
        body: dict[str, Any] = {"TableName": "Music"}
        if chance.random() < 0.4:
            node.send("DeleteItem", body | {"Key": key(sk=sk)})
        else:
            node.send("PutItem", body | {"Item": item(sk=sk, a=f"{chance.randrange(9)}")})


def test_an_index_may_be_deleted_while_it_is_filled() -> None:
    async def story() -> None:
        node = Node()
        await node.create(table_body())
        for number in range(5 * SLICE_ENTRIES):
            node.send("PutItem", {"TableName": "Music", "Item": item(sk=f"{number:04}", a="x")})
        await node.commit.drain()
        await node.call("UpdateTable", **ADD_BY_A)
        added = node.catalog.tables["Music"].indexes[0].identifier
        while not node.catalog.tables["Music"].indexes[0].backfilling:  # noqa: ASYNC110
            await asyncio.sleep(DELAY_SECONDS / 10)
        await node.call("UpdateTable", **DROP_BY_A)
        await node.rest()
        assert await index_status(node) is None
        assert await node.status() == "ACTIVE"
        prefix = added.to_bytes(4, "big")
        assert list(node.store.cursor("items", prefix, prefix + b"\xff" * 9)) == []

    run(story())


def test_a_damaged_item_does_not_stop_a_backfill_and_is_named(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def story() -> None:
        node = Node()
        table = await node.create(table_body())
        for sk in "123":
            await node.call("PutItem", TableName="Music", Item=item(sk=sk, a="x"))
        stored_key = keys.item_key(table, key(sk="2"))
        stored = node.store.get(stored_key)
        assert stored is not None
        node.store.write([("items", stored_key, stored[:-2] + b"?}")], sync=True)
        await node.call("UpdateTable", **ADD_BY_A)
        await node.rest()
        assert await index_status(node) == "ACTIVE"
        assert len(entries(node)["by-a"]) == 2

    run(story())
    assert "table Music, the item under " in caplog.text


def test_deleting_a_table_goes_on_while_another_is_written_without_pause() -> None:
    async def story() -> None:
        node = Node()
        await node.create(table_body("Music"))
        await node.create(table_body("Busy"))
        await node.call("DeleteTable", TableName="Music")
        for number in range(10_000):  # Time is pretended, the thread that syncs is not.
            for sk in ("1", "2"):
                node.send("PutItem", {"TableName": "Busy", "Item": item(sk=f"{sk}{number}")})
            await asyncio.sleep(DELAY_SECONDS / 100)
            if "Music" not in node.catalog.tables:
                break
        else:
            raise AssertionError("the deletion waits for the other table's writes")
        await node.commit.drain()

    run(story())


def test_a_backfill_begins_again_if_a_failed_sync_has_lost_its_entries() -> None:
    async def story() -> None:
        node = Node()
        await node.create(table_body())
        for sk in "123":
            await node.call("PutItem", TableName="Music", Item=item(sk=sk, a="x"))
        await node.call("UpdateTable", **ADD_BY_A)
        offer = node.store.offer

        def stall_after_one(operations, *, sync):
            return not entries(node)["by-a"] and offer(operations, sync=sync)

        node.store.offer = stall_after_one
        await asyncio.sleep(DELAY_SECONDS + 1)
        assert len(entries(node)["by-a"]) == 1
        node.store.offer = lambda *_, sync: False
        node.store.lose_power()
        node.commit.storage_failed(OSError("the sync has failed"), reads_too=True)
        await asyncio.sleep(2)
        node.store.offer = offer
        await node.rest()
        assert await index_status(node) == "ACTIVE"
        assert entries(node) == expected_entries(node)

    run(story())


class FailingDisk(SlowDisk):
    """Takes only `changes_left` more changes, and makes each durable."""

    changes_left = 1_000_000

    def _count(self):
        self.changes_left -= 1
        if self.changes_left < 0:
            raise StorageFailed("No space left on device")

    def write(self, operations, *, sync):
        self._count()
        super().write(operations, sync=True)

    def delete_range(self, family, start, end):
        self._count()
        super().delete_range(family, start, end)
        self.sync()


async def with_expiring_items(**members):
    node = Node(FailingDisk())
    node.life.kept_seconds = lambda _: 60
    await node.create(table_body(**BY_A) | members)
    expiring = {"Enabled": True, "AttributeName": "ends"}
    await node.call("UpdateTimeToLive", TableName="Music", TimeToLiveSpecification=expiring)
    for name in "abc":
        await node.call("PutItem", TableName="Music", Item=item(name, a="x", ends=2_000_000_000))
    assert stored_count(node, "expiries") == 3
    return node


async def restarted(node):
    store = await node.crash()
    store.changes_left = FailingDisk.changes_left
    await (node := Node(store)).rest()
    return node


def stored_count(node, family):
    return len([*node.store.cursor(family, b"", b"\xff")])


@pytest.mark.parametrize("changes", range(5))
def test_a_crash_amid_keeping_or_undeleting_loses_nothing(changes):
    def undelete(node):
        for each in node.catalog.kept():
            node.life.save(table_undeleted(each, "Back", "id", node.clock.now()))

    async def story():
        node = await with_expiring_items()
        await node.call("DeleteTable", TableName="Music")
        node.store.changes_left = changes
        await asyncio.sleep(2 * DELAY_SECONDS)
        with contextlib.suppress(StorageFailed):
            undelete(node)
        await asyncio.sleep(2 * DELAY_SECONDS)

        undelete(node := await restarted(node))
        await node.rest()

        assert ([*node.catalog.tables], node.catalog.deleted) == (["Back"], {})
        assert (await node.call("DescribeTable", TableName="Back"))["Table"]["ItemCount"] == 3
        assert entries(node, "Back") == expected_entries(node, "Back")
        assert stored_count(node, "expiries") == 0

    run(story())


@pytest.mark.parametrize("crashes", [False, True])
@pytest.mark.parametrize("changes", range(1, 7))
def test_an_interrupted_purge_is_finished_and_leaves_the_stream(changes, crashes):
    async def story():
        stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
        node = await with_expiring_items(StreamSpecification=stream)
        await node.call("DeleteTable", TableName="Music")
        await node.rest()
        node.store.changes_left = changes
        (table,) = node.catalog.kept()

        node.life.purge(table, purge_requested(table))
        if crashes:
            node = await restarted(node)
        else:
            del node.store.changes_left
            await asyncio.sleep(10)

        assert node.catalog.kept() == []
        assert (stored_count(node, "items"), stored_count(node, "changes")) == (0, 3)
        node.clock.advance(2 * 86_400)
        node.streams.keep()
        assert (await restarted(node)).catalog.deleted == {}

    run(story())
