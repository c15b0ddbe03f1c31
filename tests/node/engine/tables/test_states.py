"""The work behind a table's states: through a delay, a crash and a disk that refuses."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import (
    InternalServerError,
    ResourceNotFoundException,
)
from support.one_node import DELAY_SECONDS, Node, item, key, table_body
from support.virtual_time import run


def test_a_write_to_a_table_that_is_being_deleted_is_in_its_stream() -> None:
    async def story() -> None:
        node, name = Node(), "stream"  # Its stream's ARN has "/stream/" twice.
        stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
        await node.create(table_body(name) | {"StreamSpecification": stream})
        deleted = await node.call("DeleteTable", TableName=name)
        await node.call("PutItem", TableName=name, Item=item())
        await node.rest()
        arn = deleted["TableDescription"]["LatestStreamArn"]
        (shard,) = (await node.call("DescribeStream", StreamArn=arn))["StreamDescription"]["Shards"]
        start = {"ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        position = await node.call("GetShardIterator", StreamArn=arn, **start)
        page = await node.call("GetRecords", **position)
        assert [each["dynamodb"]["Keys"] for each in page["Records"]] == [key()]
        assert "NextShardIterator" not in page

    run(story())


def test_a_table_whose_deletion_a_crash_has_interrupted_is_not_served() -> None:
    async def story() -> None:
        node = Node()
        await node.create(table_body())
        await node.call("DeleteTable", TableName="Music")
        node = Node(await node.crash())
        with pytest.raises(ResourceNotFoundException):
            await node.call("GetItem", TableName="Music", Key=key())
        await node.rest()

    run(story())


def test_a_state_lasts_as_long_as_it_should_be_seen() -> None:
    async def story() -> None:
        node = Node()
        await node.call("CreateTable", **table_body())
        await asyncio.sleep(DELAY_SECONDS * 0.85)
        assert await node.status() == "CREATING"
        await asyncio.sleep(DELAY_SECONDS * 0.2)
        assert await node.status() == "ACTIVE"

    run(story())


def test_work_waits_for_a_full_disk_and_goes_on() -> None:
    async def story() -> None:
        node = Node()
        await node.call("CreateTable", **table_body())
        node.store.fail_with = "No space left on device"
        await asyncio.sleep(10 * DELAY_SECONDS)
        assert await node.status() == "CREATING"
        node.store.fail_with = None
        await node.rest()
        assert await node.status() == "ACTIVE"

    run(story())


def test_a_table_that_the_disk_refuses_is_a_500_and_the_way_back_begins() -> None:
    """Nothing but table operations may come; they alone must bring the storage back."""

    async def story() -> None:
        node = Node()
        node.store.fail_with = "No space left on device"
        with pytest.raises(InternalServerError):
            await node.call("CreateTable", **table_body())
        assert node.commit.failed is not None
        assert await node.call("ListTables") == {"TableNames": []}
        node.store.fail_with = None
        await asyncio.sleep(2.0)
        assert node.commit.failed is None
        await node.create(table_body())

    run(story())


def test_work_that_comes_in_the_turn_in_which_the_last_work_ends_is_done() -> None:
    async def story() -> None:
        node = Node()
        await node.call("CreateTable", **table_body())

        def delete() -> None:
            node.send("DeleteTable", {"TableName": "Music"})

        # The next write makes the table ACTIVE; the deletion comes right behind it.
        node.store.on_write = lambda: asyncio.get_running_loop().call_soon(delete)
        await asyncio.sleep(5 * DELAY_SECONDS)
        assert node.catalog.tables == {}

    run(story())
