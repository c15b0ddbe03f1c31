"""The part of `make bench` that counts the writes which a Query of a global index misses at once.

The pool has production's features, and two gateways in one zone. Each client puts an item with an
index key of its own, and queries that key as soon as the put is answered.
"""

from __future__ import annotations

import http.client
import itertools
import statistics
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import orjson

from features import access, backups
from harness.calls import call, until
from harness.clusters import NO_HOT_SPLITS, ZONES
from harness.comparison import Run
from harness.load import Signer
from harness.pools import FIRST_ZONE, Pool
from harness.workloads import definition, item, key_of, with_index_by_status
from pages.performance_page import Figures
from stator_core.limits import TABLE_WRITE_UNITS_MAX

TABLE, INDEX = "orders", "by-status"
CLIENTS = 4
TURNS = 6  # of `run.seconds`, for each case
# The gateways that a client's requests go to, in turn.
CASES = {"one gateway": (0,), "two gateways, in turn": (0, 1)}


def figures(run: Run) -> Figures:
    """For each case: its writes, those that were missed, and the Queries' milliseconds."""
    parent = Path(run.stack.enter_context(TemporaryDirectory(prefix="stator-bench-")))
    pool = Pool(parent, run.stack)
    nodes = [[f"zone-{number + 1}"] for number in range(ZONES)]
    pool.start(nodes, [FIRST_ZONE] * 2, NO_HOT_SPLITS)
    table = with_index_by_status(definition(TABLE, None, TABLE_WRITE_UNITS_MAX))
    call(pool.gateway, "CreateTable", **table)
    until(
        lambda: call(pool.gateway, "DescribeTable", TableName=TABLE)["Table"],
        "TableStatus",
        "ACTIVE",
    )
    backups.switch_on(pool.gateway, TABLE)
    signer = access.user(pool.gateway, "keys", [TABLE, f"{TABLE}/index/{INDEX}"])
    backups.catch_up(pool.gateway, TABLE)
    gateways, numbers, found = list(pool.gateways.values()), itertools.count(), {}
    for name, used in CASES.items():
        ports, ends_at = [gateways[at].port for at in used], time.monotonic() + TURNS * run.seconds
        with ThreadPoolExecutor(CLIENTS) as threads:
            asked = ports, signer, numbers, ends_at
            clients = [threads.submit(_write_and_query, *asked) for _ in range(CLIENTS)]
        queries = [query for client in clients for query in client.result()]
        milliseconds = [1000 * seconds for _, seconds in queries]
        found[name] = {
            "writes": len(queries),
            "missed": sum(not is_found for is_found, _ in queries),
            "p50": statistics.median(milliseconds),
            "p99": statistics.quantiles(milliseconds, n=100, method="inclusive")[-1],
        }
        print(name, found[name], flush=True)
    return found


def _write_and_query(
    ports: Sequence[int], signer: Signer, numbers: Iterator[int], ends_at: float
) -> list[tuple[bool, float]]:
    """Return whether each Query has found its write, and how many seconds it took."""
    queries: list[tuple[bool, float]] = []
    with ExitStack() as stack:
        opened = [http.client.HTTPConnection("127.0.0.1", port, timeout=30) for port in ports]
        connections = itertools.cycle([stack.enter_context(closing(one)) for one in opened])
        while not queries or time.monotonic() < ends_at:
            number = next(numbers)
            written = item(number) | {"status": key_of(number), "due": {"N": "0"}}
            _ask(next(connections), signer, "PutItem", Item=written)
            began = time.perf_counter()
            page = _ask(
                next(connections),
                signer,
                "Query",
                IndexName=INDEX,
                KeyConditionExpression="#status = :status",
                ExpressionAttributeNames={"#status": "status"},
                ExpressionAttributeValues={":status": key_of(number)},
            )
            queries.append((page["Count"] == 1, time.perf_counter() - began))
    return queries


def _ask(
    connection: http.client.HTTPConnection, signer: Signer, operation: str, **members: Any
) -> Any:
    payload = orjson.dumps({"TableName": TABLE, **members})
    connection.request("POST", "/", payload, signer.headers(operation, payload))
    response = connection.getresponse()
    answer = orjson.loads(response.read())
    if response.status != http.HTTPStatus.OK:
        raise SystemExit(f"{operation} failed: {answer}")
    return answer
