"""Writes through a cache of two nodes: what is kept, and what a client reads next at either."""

import asyncio
from dataclasses import replace

import pytest

from stator_core.errors import ConditionalCheckFailedException
from support.caching import CALLER, CachedCluster, in_virtual_time, song

OLD, NEW = song(title="old"), song(title="new")
KEYED = {"TableName": "Music", "Key": song()}
SET = KEYED | {
    "UpdateExpression": "SET title = :t",
    "ExpressionAttributeValues": {":t": {"S": "new"}},
}
UPDATE = {"Statement": "UPDATE Music SET title = 'new' WHERE pk = 'a' AND sk = '1'"}
BATCH = {"RequestItems": {"Music": [{"PutRequest": {"Item": NEW}}]}}
# The request, its answer, the item afterwards, and whether that is kept.
WRITES = {
    "put": ("PutItem", {"TableName": "Music", "Item": NEW}, {}, NEW, True),
    "delete": ("DeleteItem", KEYED, {}, None, True),
    "update": ("UpdateItem", SET, {}, NEW, True),
    "new": ("UpdateItem", SET | {"ReturnValues": "ALL_NEW"}, {"Attributes": NEW}, NEW, True),
    "old": ("UpdateItem", SET | {"ReturnValues": "ALL_OLD"}, {"Attributes": OLD}, NEW, False),
    "batch": ("BatchWriteItem", BATCH, {"UnprocessedItems": {}}, NEW, True),
    "transaction": ("TransactWriteItems", {"TransactItems": [{"Update": SET}]}, {}, NEW, False),
    "statement": ("ExecuteStatement", UPDATE, {"Items": []}, NEW, True),
    "statements": ("ExecuteTransaction", {"TransactStatements": [UPDATE]}, None, NEW, False),
}


@pytest.mark.parametrize("is_fresh", [True, False])
@in_virtual_time
async def test_a_client_reads_its_write_at_once_at_either_node(is_fresh):
    async with CachedCluster(2, is_fresh=is_fresh) as cluster:
        own, other = cluster.caches
        for name, (operation, body, answer, item, is_kept) in WRITES.items():
            await own("PutItem", TableName="Music", Item=OLD)
            await asyncio.sleep(0.05)
            for _ in range(2):
                found = [await own.get(), await other.get()]
            assert found == [(OLD, True)] * 2, name

            answered = await own(operation, **body)

            assert [await own.get(), await other.get()] == [(item, is_kept), (item, False)], name
            assert answer in (None, answered), name


@in_virtual_time
async def test_a_kept_write_is_the_item_as_the_table_has_it():
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        await cache.get()
        written = {"n": {"N": "1.50e1"}, "set": {"NS": ["02", "1"]}, "b": {"B": "YQ=="}} | song()

        await cache("PutItem", TableName="Music", Item=written)
        await asyncio.sleep(0.1)

        stored = await cluster.execute("GetItem", **KEYED, ConsistentRead=True)
        assert await cache.get() == (stored["Item"], True)
        assert stored["Item"]["n"] == {"N": "15"}


@in_virtual_time
async def test_a_refused_write_changes_nothing_and_one_that_may_be_a_repeat_is_not_kept():
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        await cache.get()
        put = {"TableName": "Music", "Item": NEW}

        with pytest.raises(ConditionalCheckFailedException):
            await cache("PutItem", **put, ConditionExpression="attribute_exists(pk)")
        assert await cache.get() == (None, True)
        await cache("PutItem", replace(CALLER, invocation="call"), **put)
        assert await cache.get() == (NEW, False)
