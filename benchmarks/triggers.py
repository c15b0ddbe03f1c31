"""`make bench-triggers`: how soon a handler is called, whether it keeps up, and what that costs.

    python benchmarks/triggers.py [--quick]

The function is `HANDLER`, in a child process of the server. Prints as it goes and, unless
--quick, writes docs/performance.md.
"""

from __future__ import annotations

import argparse
import os
import statistics
import tempfile
import time
from pathlib import Path
from typing import Any

import boto3

from backups import CLIENTS, Rewriting, call, until
from clusters import stator_single, stator_zones
from performance_page import Section, table
from run import ROUNDS
from servers import ACCESS_KEY, SECRET, Server
from workloads import item

CALLS = "STATOR_BENCHMARK_CALLS"  # the file to which the handler adds a line for each call
WRITES_A_SECOND = 50
BATCH_SIZE = 1000
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
HANDLER = f"""import os, time
def handler(event, _context):
    with open(os.environ["{CALLS}"], "a") as calls:
        print(time.time(), len(event["Records"]), file=calls)
"""
COLUMNS = (
    *("", "call after the answer, p50 ms", "p99 ms"),
    *("puts a second, streamed", "with a trigger", "ratio", "behind at the end, s"),
)


def main() -> None:
    parser = argparse.ArgumentParser(description="Triggers")
    parser.add_argument("--quick", action="store_true", help="short, and printed only")
    seconds = 1.0 if (is_quick := parser.parse_args().quick) else 5.0
    section, rows = Section("Triggers", "make bench-triggers"), []
    for name, server in {"one process": stator_single(), "three zones": stator_zones()}.items():
        with tempfile.TemporaryDirectory(prefix="stator-bench-") as parent:
            calls = Path(parent, "calls")
            calls.touch()
            Path(parent, "counting.py").write_text(HANDLER)
            os.environ.update({CALLS: str(calls), "PYTHONPATH": parent})
            server.words = [*server.words, "--function=counting=counting.handler"]
            try:
                server.start(Path(parent))
                rows.append([name, *measure(server, calls, seconds)])
            finally:
                server.stop()
        print(*rows[-1], sep=" | ", flush=True)
    lines = [
        "A Python handler counts the records, in a child process on the same cores. The latency is",
        f"of {WRITES_A_SECOND} writes a second (aims: 10 and 50 ms). Then {CLIENTS} clients put",
        f"1 KB items, with both images in the stream and batches of {BATCH_SIZE:,} (aim: 0.9).",
        *table(COLUMNS, rows),
    ]
    if not is_quick:
        section.write(lines)


def measure(server: Server, calls: Path, seconds: float) -> list[str]:
    streamed, triggered = (Rewriting(server, name) for name in ("streamed", "triggered"))
    *_, arn = (with_stream(server, name) for name in ("streamed", "triggered"))
    keys = {"aws_access_key_id": ACCESS_KEY, "aws_secret_access_key": SECRET}
    url = f"http://127.0.0.1:{server.port}"
    boto3.client("lambda", "us-east-1", endpoint_url=url, **keys).create_event_source_mapping(
        EventSourceArn=arn, FunctionName="counting", StartingPosition="LATEST", BatchSize=BATCH_SIZE
    )
    latencies = latencies_of(server, calls, round(2 * seconds * WRITES_A_SECOND))
    rates, behind = [], []
    for _ in range(ROUNDS):
        without = streamed.turn(seconds).operations_per_second
        rates.append((without, triggered.turn(seconds).operations_per_second))
        behind.append(seconds_until_calm(calls))
    assert len(arrivals(calls)) >= 0.99 * triggered.written, "the handler lacks changes"
    without, within = sorted(rates, key=lambda each: each[1] / each[0])[ROUNDS // 2]
    return [
        *(f"{1000 * latencies[each]:.1f}" for each in (49, 98)),
        *(f"{without:,.0f}", f"{within:,.0f}", f"{within / without:.2f}", f"{max(behind):.2f}"),
    ]


def with_stream(server: Server, name: str) -> str:
    call(server, "UpdateTable", TableName=name, StreamSpecification=STREAM)
    look = lambda: call(server, "DescribeTable", TableName=name)["Table"]
    described: Any = until(look, "TableStatus", "ACTIVE")
    return str(described["LatestStreamArn"])


def latencies_of(server: Server, calls: Path, count: int) -> list[float]:
    """Percentiles. The first write starts the child process, and does not count."""
    answered = []
    for number in range(count + 1):
        call(server, "PutItem", TableName="triggered", Item=item(0) | {"n": {"N": str(number)}})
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
    while size != (size := calls.stat().st_size):
        time.sleep(1.0)
    return max(0.0, arrivals(calls)[-1] - began)


if __name__ == "__main__":
    main()
