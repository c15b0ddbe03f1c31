"""The router: every operation finds its executor, and the storage's failures become answers."""

from __future__ import annotations

import asyncio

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
