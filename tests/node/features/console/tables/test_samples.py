"""The sample table is one that a server takes."""

from stator_node.features.console.tables import samples
from support.one_node import Node
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_one_batch_writes_all_items_and_the_index_has_each():
    node, items = Node(), samples.items()
    await node.create(samples.DEFINITION)

    puts = [{"PutRequest": {"Item": each}} for each in items]
    await node.call("BatchWriteItem", RequestItems={samples.NAME: puts})

    found = (await node.call("Scan", TableName=samples.NAME, IndexName="ByFamily"))["Items"]
    assert len(found) == len(items)
    types = {kind for item in found for value in item.values() for kind in value}
    assert types == {"S", "N", "BOOL", "SS", "NS", "M", "L"}
