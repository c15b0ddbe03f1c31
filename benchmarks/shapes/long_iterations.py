"""The longest iteration of any event loop during the heaviest requests of each operation.

A figure is CPU time, less what orjson takes to parse and write the request and its answer. It is
the least of a few rounds, because background work falls into some of them. The first round does not
count, because its writes replace no items and are therefore cheaper.
"""

from __future__ import annotations

import gc
import random
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import boto3
import orjson

from harness.calls import Json
from harness.servers import SIGNER
from shapes.client import Client, filler, increment, item, query, table
from shapes.figures import Figure
from shapes.subjects import Run, Subject

ROUNDS = 5  # or fewer, once one has reached the aim
AIM_MILLISECONDS = 10
SETTLE_SECONDS = 0.15  # for the probes to start, and for followers and indexes to catch up
SETTLE_TIMES_MAX = 20
RESTING_SHARE = 0.3  # of a core, for all processes and their probes
STREAM: Json = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}


class Probe:
    """A server whose processes log their long iterations."""

    def __init__(self, run: Run) -> None:
        self._log = run.directory / "iterations"
        self._subject: Subject = run.start()
        self._subject.upgrade()
        self._subject.end()
        server = self._subject.server
        env, search, *rest = server.words
        probe = Path(__file__).with_name("loop_probe")
        server.words = [env, f"{search}:{probe}", f"LOOP_PROBE_LOG={self._log}", *rest]
        server.launch()
        self.client = self._subject.client = Client.of_port(server.port)

    def service(self, name: str) -> Any:
        session = boto3.Session(SIGNER.access_key, SIGNER.secret, region_name=SIGNER.region)
        return session.client(name, endpoint_url=f"http://127.0.0.1:{self._subject.server.port}")

    def of(self, operation: str, what: str, body: Json | Callable[[], Json]) -> Figure:
        return self.of_call(f"{operation}, {what}", partial(self.client.call, operation), body)

    def of_call(
        self,
        what: str,
        call: Callable[..., Json],
        body: Json | Callable[[], Json],
        times: int = ROUNDS,
    ) -> Figure:
        rounds = []
        for _ in range(times):
            request = body() if callable(body) else body
            self._log.write_text("")
            time.sleep(SETTLE_SECONDS)
            self._log.write_text("")
            answer = call(**request)
            self._await_rest()
            longest = max(map(float, self._log.read_text().split()), default=0.0)
            self._log.unlink()
            rounds.append((longest, _json_seconds([request, answer])))
            if (
                len(rounds) > 1
                and 1_000 * (longest - min(it for _, it in rounds)) < AIM_MILLISECONDS
            ):
                break
        longest, own = (1_000 * min(each) for each in zip(*rounds[1:], strict=True))
        what = f"longest loop iteration beyond {own:.0f} ms of JSON: {what}"
        return Figure(what, max(0.0, longest - own), AIM_MILLISECONDS, "ms")

    def _await_rest(self) -> None:
        """Wait for followers and indexes, or their work would fall into the next round."""
        for _ in range(SETTLE_TIMES_MAX):
            began = self._subject.cpu_seconds()
            time.sleep(SETTLE_SECONDS)
            if self._subject.cpu_seconds() - began < RESTING_SHARE * SETTLE_SECONDS:
                return


def _json_seconds(document: object) -> float:
    gc.disable()
    began = time.thread_time()
    orjson.loads(orjson.dumps(document))
    seconds = time.thread_time() - began
    gc.enable()
    return seconds


def _document(number: int) -> Json:
    """An item of 300 KB in 20,000 values."""
    rows = [{"M": {"n": {"N": str(each)}, "s": {"S": "x" * 30}}} for each in range(6_700)]
    return item("a", number) | {"entries": {"L": rows}}


def _indexed(number: int, length: int = 0) -> Json:
    keys = {f"g{each}": filler(8) for each in range(20)}
    return item(number, 0, l=filler(8), text=filler(length), **keys)


def _puts(name: str, items: list[Json]) -> Json:
    return {"RequestItems": {name: [{"PutRequest": {"Item": each}} for each in items]}}


def pages(run: Run) -> Iterator[Figure]:
    probe, count = Probe(run), run.scaled(50_000, 3_000)
    probe.client.create(table("Tiny", has_local_index=True))
    probe.client.put_all("Tiny", (item("a", each, l="l", v="v") for each in range(count)))
    tiny = partial(query, "Tiny", "a")
    yield probe.of("Query", "1 MB of tiny items", tiny())
    yield probe.of(
        "Query", "filtered", tiny(FilterExpression="v <> :key", ProjectionExpression="v")
    )
    longest = " OR ".join(f"contains(a{each}.b, :key)" for each in range(150))
    yield probe.of("Query", "the longest filter", tiny(FilterExpression=longest, Limit=1_000))
    widest = ",".join(f"a{each}" for each in range(800))
    yield probe.of(
        "Query", "the longest projection", tiny(ProjectionExpression=widest, Limit=1_000)
    )
    yield probe.of(
        "Query", "a local index, fetching", tiny(IndexName="local", Select="ALL_ATTRIBUTES")
    )
    yield probe.of("Scan", "a local index", {"TableName": "Tiny", "IndexName": "local"})
    for columns in ("*", "v, a.b"):
        statement = f"SELECT {columns} FROM Tiny WHERE pk IN ['a', 'b']"
        yield probe.of("ExecuteStatement", f"SELECT {columns}", {"Statement": statement})

    def after_a_deletion() -> Json:
        """Deleting an absent item leaves a tombstone too. Each round has its own collection."""
        collection = filler(8)
        probe.client.call("PutItem", TableName="Deleted", Item=item(collection, 2 * count))
        for first in range(0, count, 25):
            keys = (item(collection, first + each) for each in range(25))
            deletions = [{"DeleteRequest": {"Key": each}} for each in keys]
            probe.client.call("BatchWriteItem", RequestItems={"Deleted": deletions})
        return query("Deleted", collection)

    probe.client.create(table("Deleted"))
    what, call = f"Query, just after {count:,} deletions", partial(probe.client.call, "Query")
    yield probe.of_call(what, call, after_a_deletion, 2)


def large_reads(run: Run) -> Iterator[Figure]:
    probe = Probe(run)
    client, streams = probe.client, probe.service("dynamodbstreams")
    makers: dict[str, tuple[int, Callable[[int], Json]]] = {
        "Texts": (42, lambda number: item("a", number, text=filler(390_000))),
        "Documents": (25, _document),
    }
    for name, (count, make) in makers.items():
        client.create(table(name) | {"StreamSpecification": STREAM})
        for number in range(count):
            client.call("PutItem", TableName=name, Item=make(number))
        keys, only = [item("a", each) for each in range(count)], {"ProjectionExpression": "sk"}
        yield probe.of("Query", f"{name}, projected", query(name, "a", **only))
        for what, more in ((name, {}), (f"{name}, projected", only)):
            yield probe.of("BatchGetItem", what, {"RequestItems": {name: {"Keys": keys, **more}}})
            gets = [{"Get": {"TableName": name, "Key": each, **more}} for each in keys[:10]]
            yield probe.of("TransactGetItems", what, {"TransactItems": gets})
        select = f"SELECT sk FROM {name} WHERE pk = ? AND sk = ?"
        selects = [{"Statement": select, "Parameters": [*each.values()]} for each in keys[:25]]
        yield probe.of("BatchExecuteStatement", name, {"Statements": selects})
        stream = {"StreamArn": client.describe(name)["LatestStreamArn"]}
        shard = streams.describe_stream(**stream)["StreamDescription"]["Shards"][0]["ShardId"]
        found = streams.get_shard_iterator(
            **stream, ShardId=shard, ShardIteratorType="TRIM_HORIZON"
        )
        start = {"ShardIterator": found["ShardIterator"]}
        yield probe.of_call(f"GetRecords, {name}", streams.get_records, start)


def writes(run: Run) -> Iterator[Figure]:
    probe = Probe(run)
    probe.client.create(table("Plain"), table("Indexed", 20, has_local_index=True))

    def batch(name: str, length: int) -> Json:
        return _puts(name, [_indexed(each, length) for each in range(25)])

    def together(name: str, count: int, length: int) -> Json:
        items = (_indexed(each, length) for each in range(100, 100 + count))
        return {"TransactItems": [{"Put": {"TableName": name, "Item": each}} for each in items]}

    for name, kind in (("Plain", "no index"), ("Indexed", "21 indexes")):
        yield probe.of(
            "PutItem", f"20,000 values, {kind}", {"TableName": name, "Item": _document(0)}
        )
        yield probe.of("UpdateItem", f"20,000 values, {kind}", increment(name, item("a")))
        for size, length, count in (("small", 0, 100), ("large", 390_000, 10)):
            what = f"{size} items, {kind}"
            yield probe.of("BatchWriteItem", f"25 {what}", partial(batch, name, length))
            yield probe.of(
                "TransactWriteItems", f"{count} {what}", partial(together, name, count, length)
            )


def other_operations(run: Run) -> Iterator[Figure]:
    probe, count = Probe(run), run.scaled(2_498 if run.zones == 1 else 200)
    client = probe.client
    client.create(table("Indexed", 20, has_local_index=True))
    client.put_all("Indexed", map(_indexed, range(1_100)))

    def after_a_write() -> Json:
        client.call("PutItem", TableName="Indexed", Item=_indexed(0))
        return {"TableName": "Indexed"}

    yield probe.of("DescribeTable", "21 indexes, after a write", after_a_write)
    yield _vector_search(probe)
    for number in range(count):
        client.create(table(f"Table{number}") | {"StreamSpecification": STREAM})
        client.call("PutItem", TableName=f"Table{number}", Item=item("a"))
    among, cloudwatch = f"among {count:,} tables", probe.service("cloudwatch")
    yield probe.of("ListTables", among, {})
    yield probe.of("ListContributorInsights", among, {})
    yield probe.of_call(f"ListStreams, {among}", probe.service("dynamodbstreams").list_streams, {})
    yield probe.of_call(f"ListMetrics, {among}", cloudwatch.list_metrics, {})
    queries = [_metric_query(number, f"Table{number % count}") for number in range(500)]
    hours = {"StartTime": int(time.time()) - 3 * 3_600, "EndTime": int(time.time()) + 60}
    body = {"MetricDataQueries": queries, **hours}
    yield probe.of_call("GetMetricData, 500 queries", cloudwatch.get_metric_data, body)


def _metric_query(number: int, name: str) -> Json:
    metric: Json = {"Namespace": "AWS/DynamoDB", "MetricName": "ConsumedWriteCapacityUnits"}
    metric["Dimensions"] = [{"Name": "TableName", "Value": name}]
    return {"Id": f"m{number}", "MetricStat": {"Metric": metric, "Period": 60, "Stat": "Sum"}}


def _vector_search(probe: Probe) -> Figure:
    def vector() -> list[Json]:
        return [{"N": f"{random.random():.4f}"} for _ in range(4_096)]

    index: Json = {"IndexName": "near", "Dimensions": 4_096, "DistanceFunction": "COSINE"}
    index |= {"VectorAttribute": {"AttributeName": "v"}, "Projection": {"ProjectionType": "ALL"}}
    probe.client.create(table("Vectors") | {"VectorIndexes": [index]})
    probe.client.put_all("Vectors", (item(each) | {"v": {"L": vector()}} for each in range(110)))
    body = {"TableName": "Vectors", "IndexName": "near", "SearchVector": vector(), "TopK": 100}
    return probe.of("SearchVectors", "100 results of 4,096 dimensions", body)
