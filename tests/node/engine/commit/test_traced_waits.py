"""One process: a traced request's wait for the disk. Those for a quorum: test_traced_requests."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import ConditionalCheckFailedException, InternalServerError
from stator_node.engine.commit.traced_waits import TracedWaits
from support import virtual_time
from support.one_node import Node, item, key, table_body
from support.traces import MemoryTracer

PUT = {"TableName": "Music", "Item": item()}
BATCH = {"RequestItems": {"Music": [{"PutRequest": {"Item": item(pk)}} for pk in "bcd"]}}


def on_a_node(test):
    async def run():
        node, tracer = Node(), MemoryTracer()
        await node.create(table_body())
        node.commit.watch = TracedWaits()
        await test(
            node, tracer, lambda *asked: asyncio.create_task(tracer.ask(node.router, *asked))
        )
        assert not node.commit.watch._waits

    return lambda: virtual_time.run(run())


@on_a_node
async def test_each_traced_request_of_a_group_has_one_span_until_it_is_durable(node, tracer, ask):
    node.store.hold()
    unless_there = PUT | {"ConditionExpression": "attribute_not_exists(pk)"}
    asked = [ask("PutItem", PUT, None), ask("BatchWriteItem", BATCH, 1)]
    refused = ask("PutItem", unless_there, 2)
    await asyncio.sleep(1)
    asked.append(ask("GetItem", {"TableName": "Music", "Key": key()}, 3))
    await asyncio.sleep(1)
    assert tracer.seen == []
    node.store.release()
    await asyncio.gather(*asked)
    with pytest.raises(ConditionalCheckFailedException):
        await refused
    for trace_id, name in enumerate(("BatchWriteItem", "PutItem", "GetItem"), 1):
        assert tracer.paths(trace_id) == [f"{name} Music > disk sync"]
    syncs = [each.attributes for each in tracer.named("disk sync")]
    assert [(each["stator.group.answers"], "error.type" in each) for each in syncs] == [(5, 0)] * 3


@on_a_node
async def test_a_sync_that_fails_is_an_error_of_its_span(node, tracer, ask):
    node.store.sync_error = "No space left on device"
    with pytest.raises(InternalServerError):
        await ask("BatchWriteItem", BATCH)
    assert [(each.name, each.is_error) for each in tracer.seen] == [
        ("disk sync", True),
        ("BatchWriteItem Music", True),
    ]
