"""Index entries that are computed ahead are used only while item and table stay the same."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest

from stator_core.engine.full_disk import Space
from stator_core.errors import (
    OutcomeUnknown,
    ResourceNotFoundException,
    ServiceUnavailable,
    TransactionCanceledException,
)
from stator_node.engine.transactions.index_preparation import (
    ENTRIES_AT_ONCE_MAX,
    IndexPreparation,
    needs_preparation,
)
from stator_node.pending import Pending
from support.engine.held_executor import put_action
from support.engine.partition_states import INDEXED
from support.one_node import CALLER, Node, item, table_body
from support.table_bodies import attributes
from support.table_bodies import index as local_index
from support.virtual_hosts import in_virtual_time

COUNT = 40


def index(name):
    schema = [{"AttributeName": "g", "KeyType": "HASH"}]
    return {"IndexName": name, "KeySchema": schema, "Projection": {"ProjectionType": "ALL"}}


def transact(node, caller=CALLER, **members):
    items = (item(sk=str(each), g="new") for each in range(COUNT))
    puts = [{"Put": {"TableName": "Music", "Item": each, **members}} for each in items]
    body = {"TransactItems": puts, "ClientRequestToken": "t"}
    return node.router.execute("TransactWriteItems", body, caller)


async def half_prepared(**members):
    """Return a node, and a transaction that has evaluated its first action but not its last."""
    node = Node()
    await node.create(table_body(GlobalSecondaryIndexes=[index(f"by{it}") for it in range(10)]))
    read, get = [], node.store.get
    node.store.get = lambda key: read.append(key) or get(key)
    written = transact(node, **members)
    for _ in range(6):
        await asyncio.sleep(0)
    assert 0 < len(set(read)) < COUNT
    return node, written


async def indexed(node, name="by9"):
    found = await node.call("Scan", TableName="Music", IndexName=name)
    return [each["g"]["S"] for each in found["Items"]]


@pytest.mark.parametrize("others", [0, 1])
@in_virtual_time
async def test_it_is_one_batch_charged_once_and_replaces_what_was_written_meanwhile(others):
    node, written = await half_prepared()
    again, batches = transact(node), []
    for _ in range(others):
        await node.call("PutItem", TableName="Music", Item=item(sk="0", g="between"))
    node.commit.on_written.append(lambda group: batches.append(len(group.values)))
    assert await indexed(node) == ["between"] * others

    await asyncio.gather((written), (again))

    assert batches[0] == 11 * COUNT + 10 * others
    assert await indexed(node) == ["new"] * COUNT
    meter = node.executor.meters.of(node.catalog.tables["Music"])
    assert meter.writes.consumed == 2 * COUNT + others


@in_virtual_time
async def test_a_condition_that_has_become_false_cancels_it():
    node, written = await half_prepared(ConditionExpression="attribute_not_exists(pk)")
    await node.call("PutItem", TableName="Music", Item=item(sk="0", g="between"))

    with pytest.raises(TransactionCanceledException):
        await written
    assert await indexed(node) == ["between"]


@in_virtual_time
async def test_an_index_that_is_created_meanwhile_gets_its_entries():
    node, written = await half_prepared()
    sizes = []
    node.commit.on_written.append(lambda group: sizes.append(len(group.values)))
    await node.call(
        "UpdateTable",
        TableName="Music",
        GlobalSecondaryIndexUpdates=[{"Create": index("late")}],
        AttributeDefinitions=[{"AttributeName": "g", "AttributeType": "S"}],
    )

    await written
    await node.rest()
    assert max(sizes) == 12 * COUNT
    assert await indexed(node, "late") == ["new"] * COUNT


@in_virtual_time
async def test_an_index_that_refuses_its_items_meanwhile_does_not_settle_a_resent_one():
    node, written = await half_prepared()
    await written
    stricter = Node()
    members = {"AttributeDefinitions": attributes(pk="S", sk="S", g="N")}
    await stricter.create(table_body(GlobalSecondaryIndexes=[index("by-number")]) | members)
    resent = transact(node, replace(CALLER, invocation="x", is_resent=True))
    node.router._engine._serving = stricter.catalog.serving

    with pytest.raises(OutcomeUnknown, match="ValidationError"):
        await resent


@in_virtual_time
async def test_a_table_that_is_deleted_meanwhile_gets_nothing():
    node, written = await half_prepared()
    node.router._engine._serving = Node().catalog.serving  # DeleteTable would take too long.

    with pytest.raises(ResourceNotFoundException):
        await written


def test_only_many_index_entries_need_a_preparation():
    actions = [put_action(INDEXED, "a")] * ENTRIES_AT_ONCE_MAX
    assert not needs_preparation(actions) and needs_preparation([*actions, actions[0]])


@pytest.mark.parametrize("is_current", [True, False])
@in_virtual_time
async def test_entries_are_encrypted_ahead_also_behind_a_refused_action_and_then_forgotten(
    is_current,
):
    node, ahead = Node(), []
    node.store.encrypt_ahead, node.store.forget_encrypted_ahead = ahead.append, ahead.clear
    table = await node.create(table_body(LocalSecondaryIndexes=[local_index("by-b", "pk", "b")]))
    refused = put_action(table, "a", Item=item(b=1), ConditionExpression="attribute_exists(pk)")
    preparation = IndexPreparation(node.executor, lambda _: table if is_current else INDEXED)

    assert list(preparation.steps([refused, put_action(table, "b", Item=item("b", b=1))])) == [None]

    assert len(ahead) == is_current
    preparation.close()
    assert not ahead


@in_virtual_time
async def test_it_waits_for_room_in_the_commit_and_is_refused_if_the_disk_has_filled_meanwhile():
    node, written = await half_prepared()
    node.commit.room_bytes, node.commit.room = -1, lambda: room
    room = Pending()
    await asyncio.sleep(0.1)
    assert not written.done

    node.commit.space = Space.FULL
    room.resolve(None)

    with pytest.raises(ServiceUnavailable, match="disk is full"):
        await written
