"""The applications of a soak, after the usual patterns of DynamoDB's guides.

Each creates its table, and names its kinds of request. Each deletes or lets expire as much as it
adds, so the live data stays level: what grows is the server's fault.
"""

from __future__ import annotations

import itertools
import random
import time
import uuid
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from harness.calls import LOOK_SECONDS, Json, until
from soak.deployment import FAR_REGION, FUNCTION, Deployment

RECOVERY_DAYS = 1
BATCH_ITEMS_MAX = 25
Requests = dict[str, Callable[[], object]]


@dataclass(frozen=True, slots=True)
class Load:
    batch_items: int
    document_bytes: int
    lifetime_seconds: float  # of the items that expire


def text(value: object) -> Json:
    return {"S": str(value)}


def number(value: float) -> Json:
    return {"N": str(value)}


def key(partition: object, sort: object = "-") -> Json:
    return {"pk": text(partition), "sk": text(sort)}


def definition(name: str, *indexes: tuple[str, str], stream: str | None = None) -> Json:
    """Return a CreateTable request. An index is named after its sort key; on `pk` it is local."""

    def schema(partition: str, sort: str) -> list[Json]:
        kinds = {partition: "HASH", sort: "RANGE"}
        return [{"AttributeName": each, "KeyType": kind} for each, kind in kinds.items()]

    names = dict.fromkeys(itertools.chain(("pk", "sk"), *indexes))
    request: Json = {
        "TableName": name,
        "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": schema("pk", "sk"),
        "AttributeDefinitions": [{"AttributeName": each, "AttributeType": "S"} for each in names],
    }
    for partition, sort in indexes:
        kind = "LocalSecondaryIndexes" if partition == "pk" else "GlobalSecondaryIndexes"
        index = {"IndexName": sort, "KeySchema": schema(partition, sort)}
        request.setdefault(kind, []).append(index | {"Projection": {"ProjectionType": "ALL"}})
    if stream is not None:
        request["StreamSpecification"] = {"StreamEnabled": True, "StreamViewType": stream}
    return request


class Application:
    """The first of its `requests` is the write that a quiet server gets."""

    table: str
    requests: Requests

    def __init__(self, servers: Deployment, load: Load) -> None:
        self.servers = servers
        self.load = load
        self.chance = random.Random(self.table)
        self.numbers = itertools.count()

    def set_up(self) -> None:
        """Create the table and fill `requests`. Temporary tables need neither."""

    def call(self, operation: str, **members: object) -> Json:
        return self.servers.call(operation, TableName=self.table, **members)

    def create(self, *indexes: tuple[str, str], stream: str | None = None, **more: object) -> Json:
        self.servers.call("CreateTable", **definition(self.table, *indexes, stream=stream) | more)
        return self.until_active()

    def until_active(self) -> Json:
        described: Json = until(
            lambda: self.call("DescribeTable")["Table"], "TableStatus", "ACTIVE"
        )
        return described

    def enable_recovery(self) -> None:
        wanted = {"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": RECOVERY_DAYS}
        self.call("UpdateContinuousBackups", PointInTimeRecoverySpecification=wanted)

    def enable_expiry(self) -> None:
        wanted = {"Enabled": True, "AttributeName": "expires"}
        self.call("UpdateTimeToLive", TimeToLiveSpecification=wanted)

    def expiry(self) -> Json:
        return {"expires": number(int(self.servers.now() + self.load.lifetime_seconds))}

    def body(self, size: int) -> Json:
        return {"body": text(self.chance.randbytes(size // 2).hex())}

    def write(self, puts: Iterable[Json] = (), deletes: Iterable[Json] = ()) -> None:
        writes = [{"PutRequest": {"Item": each}} for each in puts]
        writes += [{"DeleteRequest": {"Key": each}} for each in deletes]
        for first in range(0, len(writes), BATCH_ITEMS_MAX):
            left = {self.table: writes[first : first + BATCH_ITEMS_MAX]}
            while left := self.servers.call("BatchWriteItem", RequestItems=left)[
                "UnprocessedItems"
            ]:
                time.sleep(LOOK_SECONDS)

    def query(self, name: str, value: str, **members: object) -> list[Json]:
        wanted: Json = {"KeyConditionExpression": f"{name} = :v", "Limit": 10} | members
        answer = self.call("Query", ExpressionAttributeValues={":v": text(value)}, **wanted)
        items: list[Json] = answer["Items"]
        return items

    def add_one(self, item_key: Json) -> Json:
        """Return the members of an update that increases a counter."""
        values = {"ExpressionAttributeValues": {":one": number(1)}}
        return {"Key": item_key, "UpdateExpression": "ADD tally :one", **values}


class Shop(Application):
    """Customers and orders in a single table, with an overloaded index and a sparse one."""

    table = "Shop"
    CUSTOMERS, ORDERS, OPEN_ORDERS = 50, 500, 20

    def set_up(self) -> None:
        indexes = ("gsi1pk", "gsi1sk"), ("stage", "placed")
        stream = self.create(*indexes, stream="NEW_AND_OLD_IMAGES")["LatestStreamArn"]
        self.enable_recovery()
        self.call("UpdateContributorInsights", ContributorInsightsAction="ENABLE")
        self.servers.service("lambda").create_event_source_mapping(
            EventSourceArn=stream, FunctionName=FUNCTION, StartingPosition="LATEST"
        )
        self.write(
            self.customer(each) | {"gsi1pk": text(f"email#{each}"), "gsi1sk": text("customer")}
            for each in range(self.CUSTOMERS)
        )
        self.write(self.order(next(self.numbers)) for _ in range(self.ORDERS))
        self.requests = {
            "order in a transaction": self.place_order,
            "Query of a sparse index": lambda: self.query("stage", "open", IndexName="placed"),
            "PartiQL SELECT": self.list_orders,
        }

    def customer(self, order: int, sort: str = "profile") -> Json:
        return key(f"customer#{order % self.CUSTOMERS}", sort)

    def order_key(self, order: int) -> Json:
        return self.customer(order, f"order#{order:09}")

    def order(self, order: int) -> Json:
        indexed = {"gsi1pk": text(f"product#{order % 7}"), "gsi1sk": text(f"order#{order:09}")}
        return self.order_key(order) | indexed | self.body(400)

    def place_order(self) -> None:
        """Place an order, ship an earlier one, and delete the oldest."""
        order, table = next(self.numbers), {"TableName": self.table}
        opened = {"stage": text("open"), "placed": text(f"{order:09}")}
        shipped = self.order_key(order - self.OPEN_ORDERS)
        actions = [
            {"Put": {**table, "Item": self.order(order) | opened}},
            {"Update": {**table, **self.add_one(self.customer(order))}},
            {"Update": {**table, "Key": shipped, "UpdateExpression": "REMOVE stage"}},
            {"Delete": {**table, "Key": self.order_key(order - self.ORDERS)}},
        ]
        token = str(uuid.uuid4())
        self.servers.call("TransactWriteItems", TransactItems=actions, ClientRequestToken=token)

    def list_orders(self) -> None:
        """The key is a literal, as careless programs write it, so no two statements are equal."""
        customer = self.chance.randrange(self.CUSTOMERS)
        where = f"pk = 'customer#{customer}' AND sk > '{self.chance.random()}'"
        self.servers.call("ExecuteStatement", Statement=f"SELECT * FROM Shop WHERE {where}")


class Sessions(Application):
    """Random keys with a time to live."""

    table = "Sessions"

    def set_up(self) -> None:
        self.create(stream="OLD_IMAGE")
        self.enable_expiry()
        self.log_in()
        self.requests = {
            "PutItem of a session": self.log_in,
            "GetItem": lambda: self.call("GetItem", Key=self.latest, ConsistentRead=True),
            "Scan among expired items": lambda: self.call("Scan", Limit=10),
        }

    def log_in(self) -> None:
        self.latest = key(self.chance.randbytes(16).hex())
        item = self.latest | self.expiry() | self.body(300)
        self.call("PutItem", Item=item, ConditionExpression="attribute_not_exists(pk)")


class Queue(Application):
    """Jobs under one partition key: added at its end, and deleted at its beginning."""

    table = "Queue"
    WAITING = 50

    def set_up(self) -> None:
        self.create()
        self.write(self.job(next(self.numbers)) for _ in range(self.WAITING))
        self.requests = {"adding and deleting jobs": self.work, "polling the queue": self.poll}

    def job(self, job: int) -> Json:
        return key("jobs", f"{job:09}") | self.body(200)

    def work(self) -> None:
        jobs = list(itertools.islice(self.numbers, self.load.batch_items))
        self.write(map(self.job, jobs), (key("jobs", f"{it - self.WAITING:09}") for it in jobs))
        self.oldest = jobs[-1] + 1 - self.WAITING

    def poll(self) -> None:
        (found,) = self.query("pk", "jobs", Limit=1, ConsistentRead=True)
        if int(found["sk"]["S"]) != self.oldest:
            raise RuntimeError(f"the queue begins with job {found['sk']}, not {self.oldest}")


class Readings(Application):
    """A time series with a local index, whose old readings expire."""

    table = "Readings"
    DEVICES = 3

    def set_up(self) -> None:
        self.create(("pk", "degrees"))
        self.enable_expiry()
        self.enable_recovery()
        self.requests = {
            "BatchWriteItem of readings": self.measure,
            "Query, newest first": lambda: self.query("pk", "device#0", ScanIndexForward=False),
        }

    def measure(self) -> None:
        self.write(
            key(f"device#{each % self.DEVICES}", f"{each:09}")
            | {"degrees": text(self.chance.randrange(100, 999)), **self.expiry()}
            for each in itertools.islice(self.numbers, (self.load.batch_items + 1) // 2)
        )


class Leaderboard(Application):
    """A global table. Each score moves an entry within an index with one partition key."""

    table = "Leaderboard"
    PLAYERS = 200

    def set_up(self) -> None:
        self.create(("game", "score"), stream="NEW_AND_OLD_IMAGES")
        self.write(map(self.player, range(self.PLAYERS)))
        self.call("UpdateTable", ReplicaUpdates=[{"Create": {"RegionName": FAR_REGION}}])
        self.until_active()
        top = {"IndexName": "score", "ScanIndexForward": False}
        self.requests = {
            "PutItem in a global table": self.score,
            "Query of the top ten": lambda: self.query("game", "chess", **top),
            "GetItem through the cache": self.show_player,
        }

    def player(self, player: int) -> Json:
        score = text(f"{self.chance.randrange(10**6):06}")
        return key(player) | {"game": text("chess"), "score": score}

    def score(self) -> None:
        self.latest = self.chance.randrange(self.PLAYERS)
        self.call("PutItem", Item=self.player(self.latest))

    def show_player(self) -> None:
        self.servers.cached("GetItem", TableName=self.table, Key=key(self.latest))


class Documents(Application):
    """Large items with a counter and a vector."""

    table = "Documents"
    DOCUMENTS, DIMENSIONS = 20, 16

    def set_up(self) -> None:
        index = {
            "IndexName": "near",
            "VectorAttribute": {"AttributeName": "meaning"},
            "Dimensions": self.DIMENSIONS,
            "DistanceFunction": "COSINE",
            "Projection": {"ProjectionType": "KEYS_ONLY"},
        }
        self.create(stream="KEYS_ONLY", VectorIndexes=[index])
        for each in range(self.DOCUMENTS):
            self.write([key("folder", each) | self.body(self.load.document_bytes)])
        self.requests = {"UpdateItem of a document": self.edit, "SearchVectors": self.search}

    def vector(self) -> list[Json]:
        return [number(round(self.chance.uniform(0.1, 1), 3)) for _ in range(self.DIMENSIONS)]

    def edit(self) -> None:
        self.call(
            "UpdateItem",
            Key=key("folder", next(self.numbers) % self.DOCUMENTS),
            UpdateExpression="SET meaning = :meaning ADD edits :one",
            ExpressionAttributeValues={":meaning": {"L": self.vector()}, ":one": number(1)},
        )

    def search(self) -> None:
        self.call("SearchVectors", IndexName="near", TopK=5, SearchVector=self.vector())


APPLICATIONS = (Shop, Sessions, Queue, Readings, Leaderboard, Documents)
