"""What is asked of every server: three tables, and five ways to use them.

`prepare` makes and fills the tables, `requests` builds one workload's signed requests, `check`
looks at one answer of each kind, so that nothing is measured that does not do the work. Choices are
drawn from a fixed seed: every server is asked the same things in the same order.
"""

from __future__ import annotations

import json
import random
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from harness.load import Connections, Signer, ask

SEED = 20_26
TABLES = ("items", "counters", "events")
ITEMS = 10_000
PARTITIONS = 1_000
ITEMS_EACH = 10
REQUESTS = 10_000  # signed in advance and sent round and round
BATCH = 25
FILLERS = 16
READY_SECONDS = 30.0

# 1 KB by DynamoDB's count: names and values, here with an attribute of most kinds.
PAYLOAD_BYTES = 860

DOCUMENT_NUMBERS = 200
# The condition of a user in production. A tag of the user says whose the items are.
OWN_KEYS = {"ForAllValues:StringLike": {"dynamodb:LeadingKeys": "${aws:PrincipalTag/tenant}#*"}}

Request = tuple[str, dict[str, Any]]


def key_of(number: int) -> dict[str, str]:
    return {"S": f"customer#{number:08d}"}


def item(number: int, payload_bytes: int = PAYLOAD_BYTES) -> dict[str, Any]:
    return {
        "id": key_of(number),
        "name": {"S": f"Customer number {number}"},
        "balance": {"N": f"{number}.25"},
        "active": {"BOOL": True},
        "tags": {"L": [{"S": "new"}, {"S": "north"}]},
        "address": {"M": {"city": {"S": "Utrecht"}, "zip": {"S": "3511"}}},
        "payload": {"S": "x" * payload_bytes},
    }


def event(partition: int, number: int) -> dict[str, Any]:
    return {
        "id": key_of(partition),
        "at": {"N": str(1_700_000_000 + number)},
        "kind": {"S": "page-view"},
        "path": {"S": f"/catalogue/{number}"},
    }


def events(partitions: int = PARTITIONS) -> Iterator[dict[str, Any]]:
    return (event(partition, n) for partition in range(partitions) for n in range(ITEMS_EACH))


def order(number: int, due: int, payload_bytes: int = 40) -> dict[str, Any]:
    """All orders have one status, which is the partition key of their index."""
    return {
        "id": key_of(number),
        "status": {"S": "OPEN"},
        "due": {"N": str(due)},
        "payload": {"S": "x" * payload_bytes},
    }


def query_orders(table: str, due_from: int) -> Request:
    return "Query", {
        "TableName": table,
        "IndexName": "by-status",
        "KeyConditionExpression": "#status = :status AND due >= :due",
        "ExpressionAttributeNames": {"#status": "status"},
        "ExpressionAttributeValues": {":status": {"S": "OPEN"}, ":due": {"N": str(due_from)}},
        "Limit": 10,
    }


def policy(condition: dict[str, Any], tables: Sequence[str] = TABLES) -> str:
    """Return a user's policy that allows the workloads, under a condition unless that is empty."""
    statement = {
        "Effect": "Allow",
        "Action": [f"dynamodb:{each}" for each in ("GetItem", "PutItem", "UpdateItem", "Query")],
        "Resource": [f"arn:aws:dynamodb:*:*:table/{it}" for it in tables],
        **({"Condition": condition} if condition else {}),
    }
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


def put_item(number: int) -> Request:
    return "PutItem", {"TableName": "items", "Item": item(number % ITEMS)}


def put_document(number: int, chance: random.Random) -> Request:
    """A put of measurements, as a sensor might send them: ten maps of twenty numbers."""

    def reading() -> dict[str, Any]:
        values = (round(chance.uniform(-100, 100), 2) for _ in range(DOCUMENT_NUMBERS // 10))
        return {"M": {f"channel{at}": {"N": str(value)} for at, value in enumerate(values)}}

    readings = {"L": [reading() for _ in range(10)]}
    return "PutItem", {"TableName": "items", "Item": {"id": key_of(number), "readings": readings}}


def get_item(number: int) -> Request:
    return "GetItem", {"TableName": "items", "Key": {"id": key_of(number % ITEMS)}}


def strong_read(number: int) -> Request:
    operation, body = get_item(number)
    return operation, body | {"ConsistentRead": True}


def update_item(number: int) -> Request:
    return "UpdateItem", {
        "TableName": "counters",
        "Key": {"id": key_of(number % PARTITIONS)},
        "UpdateExpression": "ADD hits :one",
        "ExpressionAttributeValues": {":one": {"N": "1"}},
    }


def update_of_item(number: int) -> Request:
    """The same update of one of the large table's items."""
    operation, body = update_item(number)
    return operation, body | {"TableName": "items", "Key": {"id": key_of(number)}}


def query(number: int) -> Request:
    return "Query", {
        "TableName": "events",
        "KeyConditionExpression": "id = :id",
        "ExpressionAttributeValues": {":id": key_of(number % PARTITIONS)},
    }


def delete_item(number: int) -> Request:
    return "DeleteItem", {"TableName": "items", "Key": {"id": key_of(number % ITEMS)}}


def scan(number: int) -> Request:
    start = {"id": key_of(number % PARTITIONS), "at": event(0, 0)["at"]}
    return "Scan", {"TableName": "events", "Limit": 100, "ExclusiveStartKey": start}


def select(number: int) -> Request:
    statement = 'SELECT * FROM "items" WHERE id = ?'
    return "ExecuteStatement", {"Statement": statement, "Parameters": [key_of(number)]}


def batch_get(number: int) -> Request:
    keys = [{"id": key_of(each)} for each in _ten_from(number)]
    return "BatchGetItem", {"RequestItems": {"items": {"Keys": keys}}}


def batch_write(number: int) -> Request:
    return next(batches("items", map(item, _ten_from(number))))


def transact_get(number: int) -> Request:
    return "TransactGetItems", {
        "TransactItems": [{"Get": get_item(n)[1]} for n in (number, number + 1)]
    }


def transact_write(number: int) -> Request:
    puts = [{"Put": put_item(each)[1]} for each in (number, number + 1)]
    return "TransactWriteItems", {"TransactItems": puts}


def _ten_from(number: int) -> list[int]:
    return [(number + step) % ITEMS for step in range(10)]


def mix(number: int) -> Request:
    """Half reads of an item, a quarter writes, the rest counters and queries."""
    kinds = (get_item, put_item, get_item, update_item, get_item, put_item, get_item, query)
    return kinds[number % len(kinds)](number)


WORKLOADS: dict[str, Callable[[int], Request]] = {
    "PutItem 1 KB": put_item,
    "GetItem 1 KB": get_item,
    "UpdateItem counter": update_item,
    "Query of ten": query,
    "mix": mix,
}
OPERATIONS: dict[str, Callable[[int], Request]] = {
    "GetItem": get_item,
    "Query of ten": query,
    "Scan of 100": scan,
    "BatchGetItem of ten": batch_get,
    "TransactGetItems of two": transact_get,
    "SELECT by key": select,
    "PutItem": put_item,
    "UpdateItem counter": update_item,
    "BatchWriteItem of ten": batch_write,
    "TransactWriteItems of two": transact_write,
}


def requests(name: str, signer: Signer, count: int = REQUESTS) -> list[bytes]:
    """Signed requests of one workload, in an order drawn from the seed."""
    chance = random.Random(SEED)
    workload = WORKLOADS[name]
    if name == "mix":
        # The kinds keep their turns; the keys are drawn.
        numbers = [chance.randrange(ITEMS // 8) * 8 + turn % 8 for turn in range(count)]
    else:
        numbers = [chance.randrange(ITEMS) for _ in range(count)]
    return [signer.request(*workload(number)) for number in numbers]


def changing_items(seed: int = SEED) -> Iterator[dict[str, Any]]:
    """Each item twice, with random payloads: a put that changes nothing is not in the feed."""
    chance = random.Random(seed)
    payloads = (chance.randbytes(PAYLOAD_BYTES // 2).hex() for _ in range(2 * ITEMS))
    return (item(n % ITEMS) | {"payload": {"S": each}} for n, each in enumerate(payloads))


def changing_puts(table: str, signer: Signer) -> list[bytes]:
    return [signer.request("PutItem", {"TableName": table, "Item": it}) for it in changing_items()]


def requests_of(
    workload: Callable[[int], Request], signer: Signer, count: int = REQUESTS
) -> list[bytes]:
    """Signed requests of a workload of the caller's own, of keys drawn from the seed."""
    chance = random.Random(SEED)
    return [signer.request(*workload(chance.randrange(ITEMS))) for _ in range(count)]


def definition(name: str, range_key: str | None, units: int | None) -> dict[str, Any]:
    """The CreateTable request of a table on demand, or with so many read and write units."""
    provisioned = {"ReadCapacityUnits": units, "WriteCapacityUnits": units}
    keys = [("id", "S", "HASH")] + ([(range_key, "N", "RANGE")] if range_key else [])
    return {
        "TableName": name,
        "KeySchema": [{"AttributeName": key, "KeyType": role} for key, _, role in keys],
        "AttributeDefinitions": [
            {"AttributeName": key, "AttributeType": kind} for key, kind, _ in keys
        ],
        **({"ProvisionedThroughput": provisioned} if units else {"BillingMode": "PAY_PER_REQUEST"}),
    }


def with_index_by_status(table: dict[str, Any]) -> dict[str, Any]:
    """Add the global index of `order` to the definition of a provisioned table."""
    keys = ("status", "S", "HASH"), ("due", "N", "RANGE")
    index = {
        "IndexName": "by-status",
        "KeySchema": [{"AttributeName": key, "KeyType": role} for key, _, role in keys],
        "Projection": {"ProjectionType": "ALL"},
        "ProvisionedThroughput": table["ProvisionedThroughput"],
    }
    defined = [{"AttributeName": key, "AttributeType": kind} for key, kind, _ in keys]
    return table | {
        "AttributeDefinitions": table["AttributeDefinitions"] + defined,
        "GlobalSecondaryIndexes": [index],
    }


def create_table(
    port: int, signer: Signer, name: str, range_key: str | None = None, units: int | None = None
) -> None:
    """Make a table, and wait until it is ACTIVE."""
    ask(port, signer, "CreateTable", definition(name, range_key, units))
    deadline = time.monotonic() + READY_SECONDS
    while time.monotonic() < deadline:
        table = ask(port, signer, "DescribeTable", {"TableName": name})["Table"]
        if table["TableStatus"] == "ACTIVE":
            return
        time.sleep(0.02)
    raise TimeoutError(f"table {name} did not become ACTIVE")


def batches(table: str, items: Iterator[dict[str, Any]]) -> Iterator[Request]:
    puts: list[dict[str, Any]] = []
    for one in items:
        puts.append({"PutRequest": {"Item": one}})
        if len(puts) == BATCH:
            yield "BatchWriteItem", {"RequestItems": {table: puts}}
            puts = []
    if puts:
        yield "BatchWriteItem", {"RequestItems": {table: puts}}


def fill(port: int, signer: Signer, table: str, items: Iterator[dict[str, Any]]) -> None:
    """Write the items in batches over a few connections. Raises RuntimeError for any error."""
    connections = Connections(port, FILLERS)
    try:
        signed: list[bytes] = []
        for request in batches(table, items):
            signed.append(signer.request(*request))
            if len(signed) == 400:
                _send_all(connections, signed)
                signed = []
        if signed:
            _send_all(connections, signed)
    finally:
        connections.close()


def _send_all(connections: Connections, signed: list[bytes]) -> None:
    outcome = connections.run(signed, seconds=600.0, limit=len(signed))
    if outcome.errors:
        raise RuntimeError(f"filling a table failed: {outcome.first_error!r}")


def prepare(port: int, signer: Signer) -> None:
    """Everything that the workloads read."""
    create_table(port, signer, "items")
    create_table(port, signer, "counters")
    create_table(port, signer, "events", range_key="at")
    fill(port, signer, "items", (item(number) for number in range(ITEMS)))
    fill(port, signer, "events", events())


def check(port: int, signer: Signer) -> None:
    """Raise AssertionError unless the server does what the workloads take for granted."""
    ask(port, signer, *put_item(7))
    assert ask(port, signer, *get_item(7))["Item"]["id"] == key_of(7)
    ask(port, signer, *update_item(7))
    found = ask(port, signer, *query(7))
    assert found["Count"] == ITEMS_EACH, found
    assert [one["id"] for one in found["Items"]] == [key_of(7)] * ITEMS_EACH
