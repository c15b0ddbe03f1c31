"""The tables of three kinds of items, and the requests of each operation on them.

Every item has the attribute MARK, so a load can count an answer's items without decoding it. Its
value is STAMP, which a load replaces in each write: a write that changes nothing would be cheaper.
"""

from __future__ import annotations

import functools
import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from harness.calls import until
from harness.load import ask
from harness.realistic import realistic_item
from harness.servers import SIGNER
from harness.workloads import SEED, definition, fill, key_of

MARK = "writeStamp"
STAMP = "00000000-0000-0000-0000-000000000000"
STREAMS = "DynamoDBStreams_20120810"
PAGE_ITEMS = 1_000  # of the nested kind, which is 1 MB
ORDERS_IN_LARGE = 100

Json = dict[str, Any]


@dataclass(frozen=True)
class Workload:
    operation: str
    requests: list[Json]
    items: int = 0  # in each answer
    is_write: bool = False  # It needs an invocation id or a token.
    is_once: bool = False  # A turn sends each request at most once, and the table is filled before.
    mark: str = MARK
    stamp: str = STAMP


@dataclass(frozen=True)
class Table:
    """A group is the items of one partition key. A request of several items takes one group."""

    kind: str
    attributes: Callable[[random.Random], Json]
    groups: int  # a multiple of `callers`, so that no two of them write the same item
    group_items: int
    callers: int
    has_stream: bool = False

    @property
    def name(self) -> str:
        return f"interfaces-{self.kind}" + ("-stream" if self.has_stream else "")


def _small(chance: random.Random) -> Json:
    return {"visits": {"N": str(chance.randrange(1_000))}, "active": {"BOOL": True}}


def _nested(chance: random.Random) -> Json:
    return realistic_item("orders", 0, chance)


def _large(chance: random.Random) -> Json:
    return {"orders": {"L": [{"M": _nested(chance)} for _ in range(ORDERS_IN_LARGE)]}}


SMALL = Table("small", _small, groups=256, group_items=10, callers=64)
NESTED = Table("nested", _nested, groups=128, group_items=10, callers=64)
LARGE = Table("large", _large, groups=16, group_items=2, callers=8)
TABLES = {table.kind: table for table in (SMALL, NESTED, LARGE)}


@functools.cache
def groups_of(table: Table) -> list[list[Json]]:
    chance = random.Random(SEED)
    return [
        [
            table.attributes(chance)
            | {"id": key_of(group), "at": {"N": str(position)}, MARK: {"S": STAMP}}
            for position in range(table.group_items)
        ]
        for group in range(table.groups)
    ]


def items_of(table: Table) -> Iterator[Json]:
    return (item for group in groups_of(table) for item in group)


def prepare(port: int, table: Table) -> None:
    """Create the table unless an earlier run has, and write all its items."""
    if table.name not in ask(port, SIGNER, "ListTables", {})["TableNames"]:
        stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
        more = {"StreamSpecification": stream} if table.has_stream else {}
        ask(port, SIGNER, "CreateTable", definition(table.name, "at", None) | more)
        named = {"TableName": table.name}
        until(lambda: ask(port, SIGNER, "DescribeTable", named)["Table"], "TableStatus", "ACTIVE")
    fill(port, SIGNER, table.name, items_of(table))


def _key(item: Json) -> Json:
    return {"id": item["id"], "at": item["at"]}


def _get(table: Table, item: Json) -> Json:
    return {"TableName": table.name, "Key": _key(item)}


def _put(table: Table, item: Json) -> Json:
    return {"TableName": table.name, "Item": item}


def _update(table: Table, item: Json) -> Json:
    return _get(table, item) | {
        "UpdateExpression": f"SET {MARK} = :stamp",
        "ExpressionAttributeValues": {":stamp": {"S": STAMP}},
    }


def _delete(table: Table, item: Json) -> Json:
    return _get(table, item) | {"ConditionExpression": "attribute_exists(id)"}


def _select(table: Table, item: Json) -> Json:
    return {
        "Statement": f'SELECT * FROM "{table.name}" WHERE id = ? AND "at" = ?',
        "Parameters": [item["id"], item["at"]],
    }


def _query(table: Table, group: list[Json]) -> Json:
    return {
        "TableName": table.name,
        "KeyConditionExpression": "id = :id",
        "ExpressionAttributeValues": {":id": group[0]["id"]},
    }


def _scan(table: Table, group: list[Json]) -> Json:
    return {"TableName": table.name, "Limit": len(group)}


def _batch_get(table: Table, group: list[Json]) -> Json:
    return {"RequestItems": {table.name: {"Keys": [_key(item) for item in group]}}}


def _batch_write(table: Table, group: list[Json]) -> Json:
    return {"RequestItems": {table.name: [{"PutRequest": {"Item": item}} for item in group]}}


def _transact_get(table: Table, group: list[Json]) -> Json:
    return {"TransactItems": [{"Get": _get(table, item)} for item in group]}


def _transact_write(table: Table, group: list[Json]) -> Json:
    puts = [{"Put": _put(table, item)} for item in group]
    return {"TransactItems": puts, "ClientRequestToken": STAMP}


def _batch_select(table: Table, group: list[Json]) -> Json:
    return {"Statements": [_select(table, item) for item in group]}


def _transact_update(table: Table, group: list[Json]) -> Json:
    statement = f'UPDATE "{table.name}" SET {MARK} = ? WHERE id = ? AND "at" = ?'
    updates = [
        {"Statement": statement, "Parameters": [{"S": STAMP}, item["id"], item["at"]]}
        for item in group
    ]
    return {"TransactStatements": updates, "ClientRequestToken": STAMP}


OF_AN_ITEM = {
    "GetItem": _get,
    "ExecuteStatement": _select,
    "PutItem": _put,
    "UpdateItem": _update,
    "DeleteItem": _delete,
}
OF_A_GROUP = {
    "Query": _query,
    "Scan": _scan,
    "BatchGetItem": _batch_get,
    "TransactGetItems": _transact_get,
    "BatchExecuteStatement": _batch_select,
    "BatchWriteItem": _batch_write,
    "TransactWriteItems": _transact_write,
    "ExecuteTransaction": _transact_update,
}
READS = (
    "GetItem",
    "Query",
    "Scan",
    "BatchGetItem",
    "TransactGetItems",
    "ExecuteStatement",
    "BatchExecuteStatement",
    "GetRecords",
)
WRITES = (
    "PutItem",
    "UpdateItem",
    "BatchWriteItem",
    "TransactWriteItems",
    "ExecuteTransaction",
    "DeleteItem",
)
OPERATIONS = (*READS, *WRITES)
PAGE = Workload("Scan", [{"TableName": NESTED.name, "Limit": PAGE_ITEMS}], PAGE_ITEMS)


def workload_of(port: int, operation: str, table: Table) -> Workload:
    if operation == "GetRecords":
        return _records(port, replace(table, groups=1, has_stream=True))
    if operation in OF_AN_ITEM:
        requests, items = [OF_AN_ITEM[operation](table, item) for item in items_of(table)], 1
    else:
        requests = [OF_A_GROUP[operation](table, group) for group in groups_of(table)]
        items = table.group_items
    if operation in READS:
        return Workload(operation, requests, items)
    return Workload(operation, requests, is_write=True, is_once=operation == "DeleteItem")


def _records(port: int, table: Table) -> Workload:
    """The first records of a table of their own, so that no other write pays for a stream."""
    prepare(port, table)
    described = ask(port, SIGNER, "DescribeTable", {"TableName": table.name})["Table"]
    stream = {"StreamArn": described["LatestStreamArn"]}
    shards = ask(port, SIGNER, f"{STREAMS}.DescribeStream", stream)["StreamDescription"]["Shards"]
    start = stream | {"ShardId": shards[0]["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
    iterator = ask(port, SIGNER, f"{STREAMS}.GetShardIterator", start)["ShardIterator"]
    request = {"ShardIterator": iterator, "Limit": table.group_items}
    return Workload("GetRecords", [request], table.group_items)
