"""`make bench-search`: how soon and how fast a table reaches a search index, and what that costs.

    PYTHONPATH=benchmarks python -m features.search [--quick]

Existing items go into a real OpenSearch. The other figures are Stator's own, so their target
answers at once.
"""

from __future__ import annotations

import argparse
import http.server
import multiprocessing
import random
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import boto3
import opensearchpy
import orjson

from features import triggers
from harness.calls import CLIENTS, WAIT_SECONDS_MAX, call
from harness.clusters import stator_single, stator_zones
from harness.servers import ACCESS_KEY, SECRET, SIGNER, Server
from harness.workloads import PAYLOAD_BYTES, SEED, create_table, fill, item
from pages.performance_page import table
from stator_core.features.triggers.opensearch import MAPPINGS, SETTINGS
from stator_core.features.triggers.search_documents import document_of
from support.triggers.opensearch_server import OpenSearch

BATCH_SIZE = 500  # that of the helper
ROUNDS = 3
EXISTING = 10_000
MEMORY_ITEMS = 10_000, 100_000
LOOK_SECONDS = 0.05


class AtOnce(http.server.BaseHTTPRequestHandler):
    """Answers as an index does that takes everything, and notes each call as `triggers.HANDLER`."""

    protocol_version = "HTTP/1.1"
    wbufsize = -1  # An answer leaves in one piece.
    calls: Path

    def do_GET(self) -> None:
        self._answer(orjson.dumps({"any": {"mappings": MAPPINGS}}))

    def do_POST(self) -> None:
        count = self.rfile.read(int(self.headers["Content-Length"])).count(b"\n") // 2
        with self.calls.open("a") as calls:
            print(time.time(), count, file=calls)
        items = b",".join([b'{"index":{"status":200}}'] * count)
        self._answer(b'{"errors":false,"items":[%b]}' % items)

    def _answer(self, body: bytes) -> None:
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))


def main() -> None:
    parser = argparse.ArgumentParser(description="A search index")
    parser.add_argument("--quick", action="store_true", help="a fifth")
    share = 5 if parser.parse_args().quick else 1
    changes = []
    with ExitStack() as stack:
        parent = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="stator-bench-")))
        at_once = stack.enter_context(answering_at_once(calls := parent / "calls"))
        for name, server in {"one process": stator_single(), "three zones": stator_zones()}.items():
            calls.write_text("")
            with running(server, parent, counting=at_once):
                found = triggers.under_load(server, calls, 2.0 / share)
            latencies, rates, costs = triggers.rows_of(*found)
            changes.append([name, *latencies, *rates[:3], costs[2]])
            print(*changes[-1], flush=True)
        memory = [memory_row(parent, at_once, calls, each // share) for each in MEMORY_ITEMS]
        with OpenSearch(parent, "-Xms1g -Xmx1g -XX:+UseSerialGC -XX:TieredStopAtLevel=1") as index:
            existing = existing_row(parent, index, EXISTING // share)
    rates_of = "puts a second, streamed", "with an index", "ratio", "ratio of CPU time"
    lines = [
        "The bulk API is a process on the same cores that answers at once. Milliseconds are from",
        f"a write's answer to its request, at {triggers.WRITES_A_SECOND} writes a second",
        f"(aim: 1,000 at p99). Then {CLIENTS} clients",
        "put 1 KB items, with both images in the stream (aim: a ratio of 0.8).",
        *table(("", "p50 ms", "p99 ms", *rates_of), changes),
        "The most that one process' memory has while it sends existing items (aim: no growth).",
        *table(("items", "MB before", "MB more"), memory),
        f"Existing 1 KB items a second, into OpenSearch on the same cores, {BATCH_SIZE} a request.",
        f"The helper has its documents in memory. The middle of {ROUNDS} rounds (aim: 0.7).",
        *table(("items", "opensearch-py's bulk helper", "Stator", "ratio"), [existing]),
    ]
    print(*lines, sep="\n")


@contextmanager
def answering_at_once(calls: Path) -> Iterator[str]:
    """The URL of an index."""
    AtOnce.calls = calls
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), AtOnce) as listener:
        process = multiprocessing.get_context("fork").Process(target=listener.serve_forever)
        process.start()
        try:
            yield f"http://127.0.0.1:{listener.server_port}/any"
        finally:
            process.kill()
            process.join()


@contextmanager
def running(server: Server, parent: Path, **indexes: str) -> Iterator[Server]:
    flags = [f"--function={name}=opensearch+{url}" for name, url in indexes.items()]
    server.words = [*server.words, *flags]
    try:
        server.start(parent)
        yield server
    finally:
        server.stop()


def filled(server: Server, name: str, items: Iterator[dict[str, Any]]) -> Callable[[str], object]:
    """What has the items sent to a function."""
    create_table(server.port, SIGNER, name)
    fill(server.port, SIGNER, name, items)
    members = {"EventSourceArn": triggers.with_stream(server, name), "BatchSize": BATCH_SIZE}
    keys = {"aws_access_key_id": ACCESS_KEY, "aws_secret_access_key": SECRET}
    api = boto3.client(
        "lambda", "us-east-1", endpoint_url=f"http://127.0.0.1:{server.port}", **keys
    )
    return lambda function: api.create_event_source_mapping(
        FunctionName=function, StartingPosition="EXISTING_ITEMS", **members
    )


def wait_until(server: Server, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while not is_done():
        if time.monotonic() > deadline:
            raise SystemExit(f"items are missing: {call(server, 'StatorListTriggers')}")
        time.sleep(LOOK_SECONDS)


def memory_row(parent: Path, url: str, calls: Path, count: int) -> list[str]:
    calls.write_text("")
    with running(stator_single(), parent, counting=url) as server:
        send = filled(server, "items", (item(n, payload_bytes=100) for n in range(count)))
        sizes = [server.memory_bytes()]

        def has_all() -> bool:
            sizes.append(server.memory_bytes())
            return sum(map(int, calls.read_text().split()[1::2])) >= count

        send("counting")
        wait_until(server, has_all)
    return [f"{count:,}", f"{sizes[0] / 2**20:.0f}", f"{(max(sizes) - sizes[0]) / 2**20:.0f}"]


def existing_row(parent: Path, index: OpenSearch, count: int) -> list[str]:
    """Both make their index. A first round of the helper warms OpenSearch, and does not count."""
    chance, client = random.Random(SEED), opensearchpy.OpenSearch(index.url, timeout=120)
    words = [chance.randbytes(3).hex() for _ in range(5000)]
    texts = (" ".join(chance.choices(words, k=PAYLOAD_BYTES // 7)) for _ in range(count))
    items = [item(n) | {"payload": {"S": each}} for n, each in enumerate(texts)]
    documents = [orjson.loads(orjson.dumps(document_of(each))) for each in items]

    def by_helper(name: str) -> None:
        client.indices.create(index=name, body={"settings": SETTINGS, "mappings": MAPPINGS})
        actions = ({"_index": name, "_id": each["id"], "_source": each} for each in documents)
        opensearchpy.helpers.bulk(client, actions, chunk_size=BATCH_SIZE)

    def by_stator(name: str) -> None:
        def has_all() -> bool:
            totals = index.ask("GET", f"/{name}/_stats/indexing").get("_all", {}).get("total")
            return bool(totals and totals["indexing"]["index_total"] >= count)

        send(name)
        wait_until(server, has_all)

    def rate(how: Callable[[str], None], name: str) -> float:
        began = time.perf_counter()
        how(name)
        seconds = time.perf_counter() - began
        client.indices.delete(index=name)  # Its refresh would slow the next.
        return count / seconds

    urls = {f"stator{each}": f"{index.url}/stator{each}" for each in range(ROUNDS)}
    with running(stator_single(), parent, **urls) as server:
        send = filled(server, "items", iter(items))
        rate(by_helper, "helper")
        pairs = [(rate(by_helper, "helper"), rate(by_stator, name)) for name in urls]
    helper, stator = sorted(pairs, key=lambda it: it[1] / it[0])[ROUNDS // 2]
    return [f"{count:,}", f"{helper:,.0f}", f"{stator:,.0f}", f"{stator / helper:.2f}"]


if __name__ == "__main__":
    main()
