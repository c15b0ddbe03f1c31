"""A gateway over three pods: one answer, whichever partitions it comes from."""

from __future__ import annotations

import pytest

from stator_core.errors import (
    ConditionalCheckFailedException,
    ResourceNotFoundException,
    UnknownOperationException,
    ValidationException,
)
from support import virtual_hosts
from support.small_cluster import SmallCluster


def item(number: int) -> dict:
    return {"pk": {"S": f"key-{number}"}, "n": {"N": str(number)}}


def test_items_are_written_and_read_through_the_leader() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await cluster.execute("PutItem", TableName="Music", Item=item(1))
            read = await cluster.execute(
                "GetItem", TableName="Music", Key={"pk": {"S": "key-1"}}, ConsistentRead=True
            )
            assert read == {"Item": item(1)}
            with pytest.raises(ConditionalCheckFailedException):
                await cluster.execute(
                    "PutItem",
                    TableName="Music",
                    Item=item(1),
                    ConditionExpression="attribute_not_exists(pk)",
                )

    virtual_hosts.run(run())


def test_mistakes_are_answered_by_the_gateway_in_dynamodbs_messages() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            with pytest.raises(ResourceNotFoundException):
                await cluster.execute("GetItem", TableName="Nothing", Key={"pk": {"S": "a"}})
            with pytest.raises(ValidationException, match="does not match the schema"):
                await cluster.execute("GetItem", TableName="Music", Key={"pk": {"N": "1"}})
            with pytest.raises(UnknownOperationException):
                await cluster.execute("MakeTea")

    virtual_hosts.run(run())


def test_a_scan_and_batches_over_two_partitions_see_every_item_once() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await cluster.split_in_two()
            for start in range(0, 40, 20):
                puts = [{"PutRequest": {"Item": item(n)}} for n in range(start, start + 20)]
                written = await cluster.execute("BatchWriteItem", RequestItems={"Music": puts})
                assert written == {"UnprocessedItems": {}}
            whole = await cluster.execute("Scan", TableName="Music", ConsistentRead=True)
            assert whole["Count"] == whole["ScannedCount"] == 40
            assert "LastEvaluatedKey" not in whole
            paged, start_key = [], None
            while True:
                start = {} if start_key is None else {"ExclusiveStartKey": start_key}
                page = await cluster.execute(
                    "Scan", TableName="Music", Limit=7, ConsistentRead=True, **start
                )
                paged += page["Items"]
                start_key = page.get("LastEvaluatedKey")
                if start_key is None:
                    break
            assert paged == whole["Items"]
            segments = [
                await cluster.execute(
                    "Scan", TableName="Music", Segment=n, TotalSegments=3, ConsistentRead=True
                )
                for n in range(3)
            ]
            assert [each for page in segments for each in page["Items"]] == whole["Items"]
            wanted = [{"pk": {"S": f"key-{n}"}} for n in range(45)]
            found = await cluster.execute(
                "BatchGetItem", RequestItems={"Music": {"Keys": wanted, "ConsistentRead": True}}
            )
            assert len(found["Responses"]["Music"]) == 40
            assert found["UnprocessedKeys"] == {}

    virtual_hosts.run(run())
