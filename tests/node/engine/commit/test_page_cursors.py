"""A page reads little more from the store than it returns, and little in one loop iteration."""

import orjson
import pytest

from support.one_node import Node, item, table_body
from support.storage.counted_reads import CountedReads
from support.table_bodies import index
from support.virtual_time import run

LOCAL = [index("by-a", "pk", "a"), index("by-b", "pk", "b"), index("by-c", "pk", "c")]
OF_A = {"KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": {"S": "a"}}}


async def filled(items, **indexes):
    node = Node()
    await node.create(table_body(**indexes))
    for each in items:
        node.send("PutItem", {"TableName": "Music", "Item": each})
    await node.commit.drain()
    return node


@pytest.mark.parametrize(
    "operation, body",
    [
        ("Query", OF_A),
        ("Query", OF_A | {"ScanIndexForward": False, "ProjectionExpression": "sk"}),
        ("Scan", {}),
        ("ExecuteStatement", {"Statement": "SELECT * FROM Music WHERE pk = 'a'"}),
    ],
)
def test_a_page_of_large_items_reads_only_those_that_it_returns(operation, body):
    async def story():
        node = await filled(item(sk=str(each), text="x" * 100_000) for each in range(20))
        reads = CountedReads(node.store)

        page = await node.call(operation, TableName="Music", **body)

        assert reads.entries == len(page["Items"]) == 11

    run(story())


@pytest.mark.parametrize("size, read_max", [(1, 1_200), (7, 950), (150, 450)])
def test_a_local_index_is_scanned_by_steps_and_jumps(size, read_max):
    async def story():
        items = (item(str(each // size), str(each), a="a", b=each, c="c") for each in range(300))
        node = await filled(items, LocalSecondaryIndexes=LOCAL)
        reads, scan = (
            CountedReads(node.store, "indexes"),
            {"TableName": "Music", "IndexName": "by-b"},
        )

        whole = (await node.call("Scan", **scan))["Items"]

        assert sorted(int(each["sk"]["S"]) for each in whole) == list(range(300))
        assert reads.entries <= read_max
        assert reads.cursors <= 5
        first = await node.call("Scan", **scan, Limit=101)
        rest = await node.call("Scan", **scan, ExclusiveStartKey=first["LastEvaluatedKey"])
        assert (first["Items"], rest["Items"]) == (whole[:101], whole[101:])

    run(story())


def test_an_empty_local_index_is_not_scanned_in_one_go():
    async def story():
        node = await filled(
            (item(str(each), a="a") for each in range(400)), LocalSecondaryIndexes=LOCAL
        )
        reads = CountedReads(node.store, "indexes")

        node.send("Scan", {"TableName": "Music", "IndexName": "by-b"})

        assert reads.entries < 300
        assert (await node.call("Scan", TableName="Music", IndexName="by-b"))["Count"] == 0

    run(story())


def test_an_item_that_moves_in_a_local_index_amid_a_page_is_not_shown_in_its_old_place():
    async def story():
        keys_only = LOCAL[1] | {"Projection": {"ProjectionType": "KEYS_ONLY"}}
        items = (item(sk=str(each), b=each) for each in range(900))
        node = await filled(items, LocalSecondaryIndexes=[keys_only])
        query = {"TableName": "Music", "IndexName": "by-b", "Select": "ALL_ATTRIBUTES", **OF_A}

        reading = node.send("Query", query)
        await node.call("PutItem", TableName="Music", Item=item(sk="899", b=5))

        found = orjson.loads(await reading)["Items"]
        assert [int(each["b"]["N"]) for each in found] == [*range(899)]

    run(story())
