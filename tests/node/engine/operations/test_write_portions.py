"""A heavy BatchWriteItem is committed in portions, and says truly what it has left out."""

import orjson
import pytest

from stator_core.engine.full_disk import Space
from support.one_node import Node, item, table_body
from support.table_bodies import index
from support.virtual_time import run


def batch(length):
    items = (item(sk=str(each), a="a", text="x" * length) for each in range(25))
    return {"RequestItems": {"Music": [{"PutRequest": {"Item": each}} for each in items]}}


@pytest.mark.parametrize("length, indexes, commits", [(5_000, 5, 1), (100_000, 1, 9), (1, 20, 9)])
def test_bytes_and_indexes_divide_a_batch(length, indexes, commits):
    async def story():
        node, groups = Node(), []
        defined = [index(f"of-{each}", "a") for each in range(indexes)]
        await node.create(table_body(GlobalSecondaryIndexes=defined))
        node.commit.on_written.append(groups.append)
        assert await node.call("BatchWriteItem", **batch(length)) == {"UnprocessedItems": {}}
        assert len(groups) == commits
        assert (await node.call("DescribeTable", TableName="Music"))["Table"]["ItemCount"] == 25

    run(story())


def test_the_portions_after_the_disk_has_filled_up_are_unprocessed():
    async def story():
        node = Node()
        await node.create(table_body())
        writing = node.send("BatchWriteItem", batch(100_000))
        node.commit.on_written.append(lambda _: setattr(node.commit, "space", max(Space)))
        left = orjson.loads(await writing)["UnprocessedItems"]["Music"]
        assert [int(each["PutRequest"]["Item"]["sk"]["S"]) for each in left] == [*range(3, 25)]

    run(story())
