"""A table with two equal global indexes of one partition key. Tests split only `parts`."""

import asyncio

import orjson

from stator_core.engine.partitions.changes import split_body
from stator_core.engine.placement.types import MergePartitions
from stator_core.model.keys import keys
from stator_core.model.keys.bounds import bound_of
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status

NAME = "Orders"


def index_of(name, hashed=("status",), ordered=("at",)):
    schema = [(each, "HASH") for each in hashed] + [(each, "RANGE") for each in ordered]
    return {
        "IndexName": name,
        "KeySchema": [{"AttributeName": each, "KeyType": kind} for each, kind in schema],
        "Projection": {"ProjectionType": "ALL"},
    }


def order(number, at=None, status="OPEN", size=300):
    return {
        "pk": {"S": f"order {number:05}"},
        "status": {"S": status},
        "shop": {"S": "north"},
        "at": {"N": str(number if at is None else at)},
        "text": {"S": "x" * size},
    }


class Orders:
    def __init__(self, cluster):
        self.cluster = cluster
        self._child_ids = iter(range(1_000, 1_000_000, 1_000))

    async def create(self, names=("parts", "whole"), **schema):
        indexes = [index_of(each, **schema) for each in names]
        used = {"pk"} | {each["AttributeName"] for each in indexes[0]["KeySchema"]}
        await self.cluster.create_table(
            NAME,
            AttributeDefinitions=[
                {"AttributeName": each, "AttributeType": "N" if each == "at" else "S"}
                for each in sorted(used)
            ],
            GlobalSecondaryIndexes=indexes,
        )
        return self

    async def put(self, items):
        items = list(items)
        for at in range(0, len(items), 25):
            puts = [{"PutRequest": {"Item": each}} for each in items[at : at + 25]]
            await self.cluster.execute("BatchWriteItem", RequestItems={NAME: puts})
        await asyncio.sleep(0.5)

    @property
    def table(self):
        return self.cluster.catalog.tables[NAME]

    @property
    def parts(self):
        return self.cluster.view.map_of(self.table.index("parts").identifier).partitions

    async def ask_for_split(self, item):
        """Have the item's partition of `parts` split right before it. Return the answer."""
        index, cluster = self.table.index("parts"), self.cluster
        cut = bound_of(keys.entry_key(self.table, index, item))
        (parent,) = [each.partition_id for each in self.parts if each.range.is_cut_by(cut)]
        await cluster.until(lambda: cluster.has_leader(parent))
        body = orjson.loads(split_body(cut[0], next(self._child_ids), cut[1]))
        return await cluster.ask(cluster.leader(parent).node_id, parent, OperationCode.SPLIT, body)

    async def split(self, *items):
        for item in items:
            count = len(self.parts)
            assert (await self.ask_for_split(item)).status is Status.RESULT
            await self.cluster.until(lambda count=count: len(self.parts) > count)
            await asyncio.sleep(0.5)

    async def merge(self, number):
        """Have this part take over the next."""
        (left, right), count = self.parts[number : number + 2], len(self.parts)
        planned = left.partition_id, left.table_identifier, left.epochs
        action = MergePartitions(*planned, right.partition_id, right.epochs)
        assert await self.cluster.supervisor.carry_out(action)
        await self.cluster.until(lambda: len(self.parts) < count and self.parts[number] != left)
        await asyncio.sleep(0.5)


def query(condition="", index="parts", status="OPEN", values=(), **members):
    """`condition` is on the sort key `#at`, and has :0 and :1 for the numbers in `values`."""
    return {
        "TableName": NAME,
        "IndexName": index,
        "KeyConditionExpression": "#status = :status" + (condition and f" AND {condition}"),
        "ExpressionAttributeNames": {"#status": "status"} | ({"#at": "at"} if condition else {}),
        "ExpressionAttributeValues": {":status": {"S": status}}
        | {f":{number}": {"N": str(each)} for number, each in enumerate(values)},
    } | members


def times(page):
    return [int(each["at"]["N"]) for each in page["Items"]]
