"""`make bench-metrics`: what metrics cost a busy server, scraped and pushed every second.

    PYTHONPATH=benchmarks python -m features.metrics [--zones 3] [--quick]

Two servers take turns under the same load, and one of them is watched. Both count requests, so the
counting is timed by itself.
"""

from __future__ import annotations

import argparse
import contextlib
import http.server
import multiprocessing
import os
import statistics
import tempfile
import threading
import time
import timeit
import urllib.request
from dataclasses import replace
from pathlib import Path
from typing import Any, cast

from harness.clusters import ZONES, stator_zones
from harness.load import Connections
from harness.processor_time import given_nanoseconds
from harness.servers import GENERATOR_CORE, SIGNER, Server, free_port, servers
from harness.workloads import ITEMS, create_table, fill, item, requests
from stator_core.model.tables.table import Table
from stator_node.clock import SystemClock
from stator_node.engine.operations.request_metrics import CountedExecutor
from stator_node.interfaces import Caller, Executor

CLIENTS = 16
# Short, so that both meet the same machine; no part of a second, so that scrapes fall anywhere.
TURN_SECONDS = 0.07
TURNS = 14  # of each server in a round
REST_SECONDS = 5
WORKLOADS = ("GetItem 1 KB", "PutItem 1 KB")


class Watcher:
    """Prometheus and a collector, in a process of their own so that the load is not held up."""

    def __init__(self) -> None:
        self.page_port, self.collector_port = free_port(), free_port()
        self.scrapes, self.pushes = multiprocessing.Value("i"), multiprocessing.Value("i")
        self.process = multiprocessing.get_context("fork").Process(target=self._run, daemon=True)

    def watching(self, server: Server) -> Server:
        flags = [f"--metrics-port={self.page_port}"]
        flags.append(f"--otlp-endpoint=http://127.0.0.1:{self.collector_port}")
        variables = ["OTEL_METRIC_EXPORT_INTERVAL=1000", "OTEL_TRACES_EXPORTER=none"]
        return replace(server, name="watched", words=["env", *variables, *server.words, *flags])

    def _run(self) -> None:
        pushes = self.pushes

        class Push(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                self.rfile.read(int(self.headers["Content-Length"]))
                self.send_response_only(200)
                self.end_headers()
                pushes.value += 1

        collector = http.server.HTTPServer(("127.0.0.1", self.collector_port), Push)
        threading.Thread(target=collector.serve_forever, daemon=True).start()
        while True:
            time.sleep(1 - time.monotonic() % 1)
            url = f"http://127.0.0.1:{self.page_port}/metrics"
            with contextlib.suppress(OSError), urllib.request.urlopen(url) as page:
                self.scrapes.value += b'stator_table_requests_total{error=""' in page.read()


def main() -> None:
    parser = argparse.ArgumentParser(description="Metrics on beside off")
    parser.add_argument("--zones", type=int, choices=(1, ZONES), default=1)
    parser.add_argument("--quick", action="store_true", help="three rounds")
    parser.add_argument("--rounds", type=int, default=11)
    options = parser.parse_args()
    rounds, watcher = 3 if options.quick else options.rounds, Watcher()
    lines = foreword(options.zones, rounds)
    off = servers()[0] if options.zones == 1 else stator_zones()
    off.words = ["env", "PYTHONHASHSEED=0", *off.words]  # so that their dictionaries are alike
    on = watcher.watching(off)
    with contextlib.ExitStack() as stack:
        parent = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="stator-bench-")))
        watcher.process.start()
        stack.callback(watcher.process.kill)
        for server in (off, on):
            stack.callback(server.stop)
            server.start(parent)
            create_table(server.port, SIGNER, "items")
            fill(server.port, SIGNER, "items", map(item, range(ITEMS)))
        for server in (off, on):
            server.wait_until_at_rest()
        with contextlib.suppress(OSError):  # Only now: a server started later would inherit it.
            os.sched_setaffinity(0, {GENERATOR_CORE})
        watching = at_rest(off, on)
        lines += [compare(workload, off, on, rounds) for workload in WORKLOADS]
    scrapes, pushes = watcher.scrapes.value, watcher.pushes.value
    if min(scrapes, pushes) < rounds * len(WORKLOADS):
        raise SystemExit(f"the server was not watched: {scrapes} scrapes, {pushes} pushes")
    lines += ["", f"There were {scrapes} scrapes and {pushes} pushes."]
    lines += [f"Without load they take {watching:.1%} of a core."]
    lines += [f"Both servers count requests. That takes {counting():.2f} µs of a GetItem."]
    print("\n".join(lines))


def compare(workload: str, off: Server, on: Server, rounds: int) -> str:
    """One row of the table."""
    signed = requests(workload, SIGNER)

    def one_round() -> list[tuple[float, float]]:
        """Of each server: operations a second, and microseconds of processor for each."""
        before = [sum(given_nanoseconds(server)) for server in (off, on)]
        turns = [[each.run(signed, TURN_SECONDS) for each in opened] for _ in range(TURNS)]
        figures = []
        for server, earlier, outcomes in zip(
            (off, on), before, zip(*turns, strict=True), strict=True
        ):
            if failed := next((each for each in outcomes if each.errors), None):
                raise SystemExit(f"{server.name} answered with errors: {failed.first_error!r}")
            used = (sum(given_nanoseconds(server)) - earlier) / 1000
            rate = statistics.mean(each.operations_per_second for each in outcomes)
            figures.append((rate, used / sum(len(each.latencies) for each in outcomes)))
        return figures

    opened = [Connections(server.port, CLIENTS) for server in (off, on)]
    _, *pairs = (one_round() for _ in range(rounds + 1))  # The first warms up.
    for connections in opened:
        connections.close()
    cells = [workload]
    for column, form in enumerate((",.0f", ".1f")):
        cells += [format(statistics.median(it[at][column] for it in pairs), form) for at in (0, 1)]
        cells.append(f"x {statistics.median(b[column] / a[column] for a, b in pairs):.3f}")
    return f"| {' | '.join(cells)} |"


def at_rest(off: Server, on: Server) -> float:
    """The share of a core that being watched takes: a figure that busy machines spare."""

    def more() -> int:
        return sum(given_nanoseconds(on)) - sum(given_nanoseconds(off))

    before = more()
    time.sleep(REST_SECONDS)
    return (more() - before) / 1e9 / REST_SECONDS


def counting() -> float:
    """Microseconds that counting adds to a request that is answered at once."""

    class Idle:
        operations = frozenset({"GetItem"})
        name = arn = "items"  # It stands for the table too.

        def execute(self, operation: str, body: dict[str, Any], caller: Caller) -> bytes:
            return b"{}"

    def least(executor: Executor) -> float:
        body, caller = {"TableName": "items"}, Caller("", "", "")
        ask = lambda: executor.execute("GetItem", body, caller)
        return min(timeit.repeat(ask, number=1_000, repeat=200)) * 1_000

    tables = {"items": cast(Table, Idle())}
    return least(CountedExecutor(Idle(), SystemClock(), lambda: tables)) - least(Idle())


def foreword(zones: int, rounds: int) -> list[str]:
    return [
        f"{'One process' if zones == 1 else 'Three zones'}, {CLIENTS} clients, median of",
        f"{rounds} rounds. *On* is scraped, and pushes by OTLP, every second. The aim is a cost of",
        "at most 3%.",
        "",
        "| | off, per second | on | ratio | off, processor µs | on | ratio |",
        "| --- " * 7 + "|",
    ]


if __name__ == "__main__":
    main()
