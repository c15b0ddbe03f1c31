"""The router: every operation finds its executor, and the storage's failures become answers."""

from __future__ import annotations

import asyncio
import gc
import tracemalloc

import pytest

from stator_core.errors import (
    InternalServerError,
    ResourceNotFoundException,
    UnknownOperationException,
)
from stator_node.engine.commit.group_commit import COLLECTED_BYTES_MAX
from support.one_node import CALLER, Node, item, key, table_body
from support.virtual_time import run


def test_an_operation_that_nobody_knows_is_refused() -> None:
    async def story() -> None:
        with pytest.raises(UnknownOperationException):
            Node().router.execute("PutItems", {}, CALLER)

    run(story())


def test_it_names_the_operations_that_it_answers() -> None:
    async def story() -> None:
        operations = Node().router.operations
        assert {"PutItem", "Query", "BatchWriteItem", "CreateTable", "ListTables"} <= operations
        assert {"TransactWriteItems", "ExecuteStatement"} <= operations

    run(story())


@pytest.mark.parametrize("operation", ["GetItem", "PutItem", "Scan", "DescribeTable"])
def test_a_table_that_is_not_there_is_not_found(operation: str) -> None:
    async def story() -> None:
        members = {"GetItem": {"Key": key()}, "PutItem": {"Item": item()}}.get(operation, {})
        with pytest.raises(ResourceNotFoundException):
            await Node().call(operation, TableName="None", **members)

    run(story())


def test_reads_and_descriptions_go_on_while_the_disk_refuses_writes() -> None:
    async def story() -> None:
        node = Node()
        await node.create(table_body())
        await node.call("PutItem", TableName="Music", Item=item(v="kept"))
        node.store.fail_with = "No space left on device"
        for operation, members in (
            ("PutItem", {"Item": item(v="refused")}),
            ("DeleteItem", {"Key": key()}),
            ("UpdateTable", {"DeletionProtectionEnabled": True}),
            ("DeleteTable", {}),
        ):
            with pytest.raises(InternalServerError):
                await node.call(operation, TableName="Music", **members)
        read = await node.call("GetItem", TableName="Music", Key=key())
        assert read["Item"]["v"] == {"S": "kept"}
        assert (await node.call("Scan", TableName="Music"))["Count"] == 1
        assert await node.status() == "ACTIVE"

    run(story())


@pytest.mark.parametrize("failure", [None, "No space left on device"])
def test_small_updates_of_a_large_item_wait_in_order_for_a_group_with_room(failure) -> None:
    async def story() -> None:
        node, sizes = Node(), []
        await node.create(table_body())
        await node.call("PutItem", TableName="Music", Item=item(text="x" * 390_000))
        node.commit.on_written.append(
            lambda group: sizes.append(sum(len(value) for _, _, value in group.operations))
        )
        node.store.fail_with = failure
        update = {"TableName": "Music", "Key": key(), "ReturnValues": "UPDATED_NEW"}
        update["AttributeUpdates"] = {"n": {"Action": "ADD", "Value": {"N": "1"}}}
        calls = (node.call("UpdateItem", **update) for _ in range(100))
        answers = await asyncio.gather(*calls, return_exceptions=True)

        if failure:
            assert set(map(type, answers)) == {InternalServerError}
        else:
            assert [int(each["Attributes"]["n"]["N"]) for each in answers] == list(range(1, 101))
            assert max(sizes) < COLLECTED_BYTES_MAX + 400_000

    run(story())


@pytest.mark.parametrize("operation", ["ExecuteStatement", "BatchExecuteStatement"])
def test_statements_that_write_wait_for_room_and_those_that_read_do_not(operation) -> None:
    def body(text):
        one = {"Statement": f"{text} WHERE pk = 'a' AND sk = '1'"}
        return one if operation == "ExecuteStatement" else {"Statements": [one]}

    async def story() -> None:
        node = Node()
        await node.create(table_body())
        await node.call("PutItem", TableName="Music", Item=item(text="x" * 390_000, n=0))

        sent = [node.send(operation, body("UPDATE Music SET n = n + 1")) for _ in range(60)]

        assert -400_000 < node.commit.room_bytes < 0
        assert isinstance(node.send(operation, body("SELECT n FROM Music")), bytes)
        await asyncio.gather(*sent)
        assert (await node.call("GetItem", TableName="Music", Key=key()))["Item"]["n"]["N"] == "60"

    run(story())


def test_a_large_document_is_parsed_only_for_requests_that_name_it() -> None:
    async def story() -> None:
        node, at = Node(), {"TableName": "Music", "Key": key()}
        await node.create(table_body())
        stored = item(n=1) | {"doc": {"L": [{"M": {"a": {"N": "2"}}}] * 5_000}}
        await node.call("PutItem", TableName="Music", Item=stored)

        gc.collect(0)
        young, thresholds = gc.get_stats()[0]["collections"], gc.get_threshold()
        gc.set_threshold(5_000)  # Each collection then stands for 5,000 new objects.
        try:
            await node.call("UpdateItem", **at, UpdateExpression="SET n = n + n")
            await node.call("GetItem", **at, ProjectionExpression="n")
            await node.call("Scan", TableName="Music", FilterExpression="n = pk")
        finally:
            gc.set_threshold(*thresholds)
        assert gc.get_stats()[0]["collections"] == young

        await node.call("UpdateItem", **at, UpdateExpression="SET n = n + doc[9].a")
        found = await node.call("Scan", TableName="Music", FilterExpression="doc[1].a < n")
        assert found["Items"] == [stored | {"n": {"N": "4"}}]
        await node.call("DeleteItem", **at, ConditionExpression="size(doc) > n")

    run(story())


def test_streams_of_many_tables_are_listed_in_steps() -> None:
    async def story() -> None:
        node, names = Node(), [f"Table{each:03}" for each in range(105)]
        stream = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
        for name in reversed(names):
            await node.create(table_body(name) | stream)

        assert not isinstance(node.send("ListStreams", {}), bytes)
        found = await node.call("ListStreams", Limit=9)
        assert [each["TableName"] for each in found["Streams"]] == names[:9]
        assert found["LastEvaluatedStreamArn"] == found["Streams"][-1]["StreamArn"]

    run(story())


def test_a_projected_page_of_tiny_items_takes_little_memory() -> None:
    async def story() -> None:
        node = Node()
        await node.create(table_body())
        for number in range(600):
            node.send("PutItem", {"TableName": "Music", "Item": item(sk=str(number))})
        await node.commit.drain()

        tracemalloc.start()
        try:
            await node.send("Scan", {"TableName": "Music", "ProjectionExpression": "sk"})
            assert tracemalloc.get_traced_memory()[1] < 1_200_000
        finally:
            tracemalloc.stop()

    run(story())
