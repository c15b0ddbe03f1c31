"""`make bench-triggers`: how soon a handler is called, whether it keeps up, and what that costs.

    PYTHONPATH=benchmarks python -m features.triggers [--quick]

The function is `HANDLER`, in child processes of the server. They compete for the cores with the
server and the clients, so the CPU time of each is given beside the rates.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import statistics
import tempfile
import time
from pathlib import Path
from typing import Any, NamedTuple

import boto3

from harness.calls import CLIENTS, Rewriting, call, until
from harness.clusters import stator_single, stator_zones
from harness.processor_time import children_of, given_to
from harness.servers import ACCESS_KEY, SECRET, Server
from harness.workloads import item
from pages.performance_page import table
from run import ROUNDS

CALLS = "STATOR_BENCHMARK_CALLS"  # the file to which the handler adds a line for each call
WRITES_A_SECOND = 50
BATCH_SIZE = 1000
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
HANDLER = f"""import os, time
def handler(event, _context):
    with open(os.environ["{CALLS}"], "a") as calls:
        print(time.time(), len(event["Records"]), file=calls)
"""
CALM_SECONDS = 1.0
LATENCY_COLUMNS = "", "p50 ms", "p99 ms"
RATE_COLUMNS = "", "puts a second, streamed", "with a trigger", "ratio", "behind at the end, s"
COST_COLUMNS = "", "Stator, streamed", "with a trigger", "ratio", "the handler"


class Turn(NamedTuple):
    """Costs are microseconds of processor for a put, until the handler has had all of them."""

    rate: float
    server_cost: float
    handler_cost: float
    seconds_behind: float


Pairs = list[tuple[Turn, Turn]]  # with a stream alone, and with a trigger


def main() -> None:
    parser = argparse.ArgumentParser(description="Triggers")
    parser.add_argument("--quick", action="store_true", help="short")
    seconds = 1.0 if parser.parse_args().quick else 5.0
    rows = []
    for name, server in {"one process": stator_single(), "three zones": stator_zones()}.items():
        rows.append([[name, *each] for each in rows_of(*measure(server, seconds, ROUNDS))])
        print(f"{name} is measured", flush=True)
    latencies, rates, costs = zip(*rows, strict=True)
    lines = [
        "A Python handler counts the records, in a child process on the same cores. From a",
        f"write's answer to the call, at {WRITES_A_SECOND} writes a second (aims: 10 and 50 ms).",
        "Below zero, the handler was called before the client had read its answer.",
        *table(LATENCY_COLUMNS, latencies),
        f"{CLIENTS} clients put 1 KB items, with both images in the stream and batches of up to",
        f"{BATCH_SIZE:,}. The aim is a ratio of 0.9. Shown is the middle of {ROUNDS} rounds.",
        *table(RATE_COLUMNS, rates),
        "Microseconds of processor for a put, of all of Stator's processes and of the handler's.",
        "This ratio is what delivery costs Stator, wherever the handler runs. Where that of the",
        "rates is lower, the handler has taken a core from the server or the clients.",
        *table(COST_COLUMNS, costs),
    ]
    print(*lines, sep="\n")


def measure(server: Server, seconds: float, rounds: int) -> tuple[list[float], Pairs]:
    """The percentiles of the latency, and the turns."""
    with tempfile.TemporaryDirectory(prefix="stator-bench-") as parent:
        calls = Path(parent, "calls")
        calls.touch()
        Path(parent, "counting.py").write_text(HANDLER)
        os.environ.update({CALLS: str(calls), "PYTHONPATH": parent})
        server.words = [*server.words, "--function=counting=counting.handler"]
        try:
            server.start(Path(parent))
            return under_load(server, calls, seconds, rounds)
        finally:
            server.stop()


def under_load(
    server: Server, calls: Path, seconds: float, rounds: int = ROUNDS
) -> tuple[list[float], Pairs]:
    streamed, triggered = (Rewriting(server, name) for name in ("streamed", "triggered"))
    *_, arn = (with_stream(server, name) for name in ("streamed", "triggered"))
    keys = {"aws_access_key_id": ACCESS_KEY, "aws_secret_access_key": SECRET}
    url = f"http://127.0.0.1:{server.port}"
    boto3.client("lambda", "us-east-1", endpoint_url=url, **keys).create_event_source_mapping(
        EventSourceArn=arn, FunctionName="counting", StartingPosition="LATEST", BatchSize=BATCH_SIZE
    )
    latencies = latencies_of(server, calls, round(2 * seconds * WRITES_A_SECOND))
    pairs = [
        (turn(server, streamed, calls, seconds), turn(server, triggered, calls, seconds))
        for _ in range(rounds)
    ]
    assert len(arrivals(calls)) >= 0.99 * triggered.written, "the handler lacks changes"
    return latencies, pairs


def rows_of(latencies: list[float], pairs: Pairs) -> list[list[str]]:
    """A row of each table."""
    behind = max(each.seconds_behind for _, each in pairs)
    off, on = sorted(pairs, key=lambda it: it[1].rate / it[0].rate)[ROUNDS // 2]
    rates = [f"{off.rate:,.0f}", f"{on.rate:,.0f}", f"{on.rate / off.rate:.2f}", f"{behind:.2f}"]
    off, on = sorted(pairs, key=lambda it: it[0].server_cost / it[1].server_cost)[ROUNDS // 2]
    costs = [f"{off.server_cost:,.0f}", f"{on.server_cost:,.0f}"]
    costs += [f"{off.server_cost / on.server_cost:.2f}", f"{on.handler_cost:,.0f}"]
    return [[f"{1000 * latencies[each]:.1f}" for each in (49, 98)], rates, costs]


def turn(server: Server, written: Rewriting, calls: Path, seconds: float) -> Turn:
    """Both kinds wait for calm, so both include as much of what the server does at rest."""
    before, outcome = nanoseconds_given(server), written.turn(seconds)
    behind, puts = seconds_until_calm(calls), len(outcome.latencies)
    own, handlers = (
        (late - early) / puts / 1000
        for early, late in zip(before, nanoseconds_given(server), strict=True)
    )
    return Turn(outcome.operations_per_second, own, handlers, behind)


def nanoseconds_given(server: Server) -> tuple[int, int]:
    """To the server with its storage processes, and to the handlers."""
    assert server.process is not None
    own, handlers = given_to(server.process.pid), 0
    for child in children_of(server.process.pid):
        with contextlib.suppress(OSError):  # It has ended meanwhile.
            if b"counting.handler" in Path(f"/proc/{child}/cmdline").read_bytes().split(b"\0"):
                handlers += given_to(child)
            else:
                own += given_to(child)
    return own, handlers


def with_stream(server: Server, name: str) -> str:
    call(server, "UpdateTable", TableName=name, StreamSpecification=STREAM)
    look = lambda: call(server, "DescribeTable", TableName=name)["Table"]
    described: Any = until(look, "TableStatus", "ACTIVE")
    return str(described["LatestStreamArn"])


def latencies_of(server: Server, calls: Path, count: int) -> list[float]:
    """Percentiles. The first write starts the child process, and does not count."""
    answered = []
    for number in range(count + 1):
        call(server, "PutItem", TableName="triggered", Item=item(number) | {"n": {"N": "1"}})
        answered.append(time.time())
        time.sleep(1 / WRITES_A_SECOND if number else 2.0)
    seconds_until_calm(calls)
    pairs = zip(arrivals(calls)[1:], answered[1:], strict=True)
    return statistics.quantiles([called - at for called, at in pairs], n=100)


def arrivals(calls: Path) -> list[float]:
    """Of each record."""
    lines = map(str.split, calls.read_text().splitlines())
    return [float(at) for at, count in lines for _ in range(int(count))]


def seconds_until_calm(calls: Path) -> float:
    """From now to the handler's last call."""
    began, size = time.time(), -1
    while (latest := calls.stat().st_size) != size:
        size = latest
        time.sleep(CALM_SECONDS)
    return max(0.0, arrivals(calls)[-1] - began)


if __name__ == "__main__":
    main()
