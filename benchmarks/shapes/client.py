"""A client that keeps its connection, and the tables and items that the shapes share."""

from __future__ import annotations

import base64
import contextlib
import http.client
import itertools
import os
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import orjson

from harness.calls import Json
from harness.servers import SIGNER

WAIT_SECONDS_MAX = 180.0
RETRY_SECONDS = 0.2
BATCH_ITEMS = 25
LOADERS = 4
BUSY = (b"Throttling", b"ThroughputExceeded", b"LimitExceeded")
STREAM: Json = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}


class Client:
    def __init__(self, connection: http.client.HTTPConnection) -> None:
        self._connection = connection
        self.server_errors = 0

    @classmethod
    def of_port(cls, port: int) -> Client:
        return cls(http.client.HTTPConnection("127.0.0.1", port, timeout=WAIT_SECONDS_MAX))

    def close(self) -> None:
        self._connection.close()

    def attempt(self, operation: str, body: Json, path: str = "/") -> tuple[int, bytes]:
        """Send one request, and return the status and the body of its answer."""
        payload = orjson.dumps(body)
        self._connection.request("POST", path, payload, SIGNER.headers(operation, payload))
        response = self._connection.getresponse()
        self.server_errors += response.status >= 500
        return response.status, response.read()

    def call(self, operation: str, **body: Any) -> Json:
        """Retry what an SDK would. Raises RuntimeError for another error, and TimeoutError."""
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        while True:
            try:
                status, text = self.attempt(operation, body)
            except ConnectionError as error:  # The server closes idle connections.
                self.close()
                status, text = 503, repr(error).encode()
            if status == 200:
                return dict(orjson.loads(text))
            if status < 500 and not any(word in text for word in BUSY):
                raise RuntimeError(f"{operation}: {text.decode()}")
            if time.monotonic() > deadline:
                raise TimeoutError(f"{operation}: {text.decode()}")
            time.sleep(RETRY_SECONDS)

    def advance_clock(self, seconds: float) -> None:
        status, text = self.attempt("", {"advance_seconds": seconds}, "/_stator/clock")
        assert status == 200, text

    def describe(self, name: str) -> Json:
        return dict(self.call("DescribeTable", TableName=name)["Table"])

    def create(self, *definitions: Json) -> None:
        for definition in definitions:
            self.call("CreateTable", **definition)
        for definition in definitions:
            self.wait_until_active(definition["TableName"])

    def wait_until_active(self, name: str) -> None:
        wait_for(f"table {name}", lambda: self.describe(name)["TableStatus"] == "ACTIVE")

    def wait_for_index(self, name: str, entries: int) -> None:
        """Wait until the table's first global index has exactly so many entries."""

        def count(**start: Any) -> int:
            page = self.call("Scan", TableName=name, IndexName="global0", Select="COUNT", **start)
            last = page.get("LastEvaluatedKey")
            return int(page["Count"]) + (count(ExclusiveStartKey=last) if last else 0)

        wait_for(f"the index of {name}", lambda: count() == entries)

    def put_all(self, name: str, items: Iterable[Json]) -> None:
        self._write_all(name, ({"PutRequest": {"Item": each}} for each in items))

    def delete_all(self, name: str, keys: Iterable[Json]) -> None:
        self._write_all(name, ({"DeleteRequest": {"Key": each}} for each in keys))

    def write_batch(self, requests: Json) -> None:
        while requests := self.call("BatchWriteItem", RequestItems=requests)["UnprocessedItems"]:
            time.sleep(RETRY_SECONDS)

    def _write_all(self, name: str, requests: Iterable[Json]) -> None:
        """Send several batches at once, so that they share syncs and log entries."""
        rest = iter(requests)
        batches = list(iter(lambda: list(itertools.islice(rest, BATCH_ITEMS)), []))

        def load(first: int) -> None:
            with contextlib.closing(Client.of_port(self._connection.port)) as own:
                for batch in batches[first::LOADERS]:
                    own.write_batch({name: batch})

        with ThreadPoolExecutor(LOADERS) as pool:
            list(pool.map(load, range(LOADERS)))


def wait_for(what: str, is_reached: Callable[[], bool]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while not is_reached():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {WAIT_SECONDS_MAX:g} s for {what}")
        time.sleep(RETRY_SECONDS)


def table(name: str, global_indexes: int = 0, *, has_local_index: bool = False) -> Json:
    """A table keyed by `pk`, `sk`. The index `globalN` has `gN`, `sk`; `local` has `pk`, `l`."""
    attributes = {"pk", "sk"}

    def schema(partition_key: str, sort_key: str) -> Json:
        attributes.update((partition_key, sort_key))
        kinds = (partition_key, "HASH"), (sort_key, "RANGE")
        return {"KeySchema": [{"AttributeName": each, "KeyType": kind} for each, kind in kinds]}

    def index(name: str, *keys: str) -> Json:
        return {"IndexName": name, "Projection": {"ProjectionType": "KEYS_ONLY"}, **schema(*keys)}

    definition = {"TableName": name, "BillingMode": "PAY_PER_REQUEST", **schema("pk", "sk")}
    if indexes := [index(f"global{each}", f"g{each}", "sk") for each in range(global_indexes)]:
        definition["GlobalSecondaryIndexes"] = indexes
    if has_local_index:
        definition["LocalSecondaryIndexes"] = [index("local", "pk", "l")]
    typed = [{"AttributeName": each, "AttributeType": "S"} for each in sorted(attributes)]
    return definition | {"AttributeDefinitions": typed}


def item(partition_key: object, number: int = 0, **strings: str) -> Json:
    """An item of `table`, which is only its key if no strings are given."""
    members = {"pk": str(partition_key), "sk": f"{number:09}", **strings}
    return {name: {"S": value} for name, value in members.items()}


def filler(length: int) -> str:
    """Text that RocksDB's LZ4 cannot compress."""
    return base64.b64encode(os.urandom(length * 3 // 4)).decode()


def query(name: str, value: str, attribute: str = "pk", **more: Any) -> Json:
    condition = {"KeyConditionExpression": f"{attribute} = :key"}
    return (
        {"TableName": name, "ExpressionAttributeValues": {":key": {"S": value}}} | condition | more
    )


def increment(name: str, key: Json) -> Json:
    values = {"ExpressionAttributeValues": {":one": {"N": "1"}}}
    return {"TableName": name, "Key": key, "UpdateExpression": "ADD tally :one", **values}
