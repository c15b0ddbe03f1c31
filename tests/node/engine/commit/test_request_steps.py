"""Heavy requests do a bounded amount of work in one iteration of the loop, and answer in full."""

import asyncio

import orjson
import pytest

from stator_core.errors import ResourceNotFoundException
from stator_node.engine.commit.request_steps import portions
from stator_node.pending import Pending
from support.one_node import Node, item, key, table_body
from support.storage.counted_reads import CountedReads
from support.table_bodies import index
from support.virtual_time import run

KEYS = [key(sk=str(each)) for each in range(10)]
SELECTS = [{"Statement": f"SELECT sk FROM Music WHERE pk='a' AND sk='{n}'"} for n in range(10)]
BATCH_GET = {"RequestItems": {"Music": {"Keys": KEYS}}}


async def filled(count, length, **indexes):
    node = Node()
    await node.create(table_body(**indexes))
    for each in range(count):
        node.send("PutItem", {"TableName": "Music", "Item": item(sk=str(each), a="x" * length)})
    await node.commit.drain()
    return node


async def most_at_once(node, operation, body, count):
    """Return the most that `count()` grows in one iteration of the loop, and the answer."""
    most, before = 0, count()
    asking = asyncio.ensure_future(node.call(operation, **body))
    while not asking.done():
        await asyncio.sleep(0)
        most, before = max(most, count() - before), count()
    return most, asking.result()


def test_portions_keep_to_their_weight_and_lose_nothing():
    weights = [9, 1, 2, 2, 1, 9]
    assert [weights[each] for each in portions(weights, 5)] == [[9], [1, 2, 2], [1], [9]]


@pytest.mark.parametrize(
    "operation, body",
    [("BatchGetItem", BATCH_GET), ("BatchExecuteStatement", {"Statements": SELECTS})],
)
def test_a_batch_reads_large_items_a_few_at_a_time(operation, body):
    async def story():
        node, read = await filled(10, 150_000), []
        node.store.get = lambda key, get=node.store.get: read.append(key) or get(key)
        most, answer = await most_at_once(node, operation, body, read.__len__)
        assert (most, orjson.dumps(answer["Responses"]).count(b'"sk"')) == (2, 10)

    run(story())


def test_a_later_step_of_a_batch_shows_no_write_before_it_is_durable():
    async def story():
        node = await filled(10, 150_000)
        reading = node.send("BatchGetItem", BATCH_GET)
        node.store.hold()
        for each in KEYS:
            node.send("DeleteItem", {"TableName": "Music", "Key": each})
        await asyncio.sleep(1)
        assert not reading.done
        node.store.release()
        await reading

    run(story())


@pytest.mark.parametrize(
    "operation, body", [("BatchGetItem", BATCH_GET), ("Scan", {"TableName": "Music"})]
)
def test_a_read_that_outlasts_its_table_does_not_answer_with_what_is_left(operation, body):
    async def story():
        node = await filled(10, 150_000)
        reading = node.send(operation, body)
        node.catalog.withdraw("Music")
        with pytest.raises(ResourceNotFoundException):
            await reading

    run(story())


def test_a_transaction_projects_large_items_in_later_steps():
    async def story():
        node = await filled(10, 150_000)
        gets = [
            {"Get": {"TableName": "Music", "Key": it, "ProjectionExpression": "pk, sk"}}
            for it in KEYS
        ]
        answer = node.send("TransactGetItems", {"TransactItems": gets})
        assert isinstance(answer, Pending)
        assert [each["Item"] for each in orjson.loads(await answer)["Responses"]] == KEYS

    run(story())


def test_a_long_filter_and_a_wide_select_list_get_shorter_steps():
    async def story():
        node = await filled(60, 1)
        reads, longest = CountedReads(node.store), " OR ".join(f"a{n} = :a" for n in range(150))
        body = {"TableName": "Music", "KeyConditionExpression": "pk = :a"}
        body |= {"FilterExpression": longest, "ExpressionAttributeValues": {":a": {"S": "a"}}}
        answer = node.send("Query", body)
        assert reads.entries < 20
        assert orjson.loads(await answer)["ScannedCount"] == 60
        columns = ", ".join(f"m.c{n}" for n in range(100))
        rows = await node.call("ExecuteStatement", Statement=f"SELECT sk, {columns} FROM Music")
        assert [each["sk"]["S"] for each in rows["Items"]] == sorted(map(str, range(60)))

    run(story())


def test_a_table_with_many_indexes_is_counted_exactly_in_steps():
    async def story():
        indexes = [index(f"of-{each}", "a") for each in range(8)]
        node = await filled(100, 1, GlobalSecondaryIndexes=indexes)
        reads, body = CountedReads(node.store), {"TableName": "Music"}
        most, shown = await most_at_once(node, "DescribeTable", body, lambda: reads.entries)
        assert most <= 300
        assert [each["ItemCount"] for each in shown["Table"]["GlobalSecondaryIndexes"]] == [100] * 8

    run(story())


def test_get_records_reads_at_most_one_large_record_more_than_it_returns():
    async def story():
        node, stream = Node(), {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
        await node.create(table_body() | {"StreamSpecification": stream})
        for each in KEYS:
            await node.call("PutItem", TableName="Music", Item=each | {"a": {"S": "x" * 300_000}})
        named = {"StreamArn": (await node.call("ListStreams"))["Streams"][0]["StreamArn"]}
        (shard,) = (await node.call("DescribeStream", **named))["StreamDescription"]["Shards"]
        named |= {"ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        iterator = (await node.call("GetShardIterator", **named))["ShardIterator"]
        reads, seen = CountedReads(node.store, "changes"), []
        for _ in range(4):
            page = await node.call("GetRecords", ShardIterator=iterator)
            seen += [each["dynamodb"]["Keys"] for each in page["Records"]]
            iterator = page["NextShardIterator"]
        assert (seen, reads.entries) == (KEYS, 13)

    run(story())
