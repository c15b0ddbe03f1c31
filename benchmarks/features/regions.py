"""`make bench-regions`: how far a replica lags, and how fast it catches up.

    PYTHONPATH=benchmarks python -m features.regions [--quick]

Each Region is a `stator local` process. They share cores and disk, and link without TLS.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import signal
import statistics
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

from harness.calls import CLIENTS, Rewriting, call, head, send, until
from harness.clusters import stator_single
from harness.load import Signer, ask
from harness.servers import ACCESS_KEY, SECRET, SIGNER, Server, free_port
from harness.workloads import create_table

FAR_SIGNER = Signer(ACCESS_KEY, SECRET, "eu-west-1")
GLOBAL = "global"
STRONG, THIRD_REGION = "strong", "ap-south-1"
MARK = {"id": {"S": "mark"}}
MARK_SECONDS = 0.01
LOOK_SECONDS = 0.003
WAIT_SECONDS_MAX = 120.0
BACKLOG = 30 * 3_600
SAMPLE = {"TableName": GLOBAL, "Segment": 7, "TotalSegments": 32, "ConsistentRead": True}


def main() -> None:
    parser = argparse.ArgumentParser(description="Global tables")
    parser.add_argument("--quick", action="store_true", help="small and short")
    parser.add_argument("--folder", type=Path, help="where data folders are made")
    options = parser.parse_args()
    seconds, backlog = (0.3, BACKLOG // 30) if options.quick else (1.5, BACKLOG)
    with regions(options.folder, SIGNER.region, FAR_SIGNER.region) as servers:
        pair = Pair(*servers)
        for part, size in ((lag, 4 * seconds), (catching_up, backlog)):
            print(*part(pair, size), sep="\n", flush=True)
    with regions(options.folder, SIGNER.region, FAR_SIGNER.region, THIRD_REGION) as servers:
        print(*strong(servers, seconds), sep="\n")


def linked(*names: str) -> list[Server]:
    one = stator_single()
    addresses = ",".join(f"{name}=127.0.0.1:{free_port()}" for name in names)
    return [
        replace(one, name=name, words=[*one.words, "--region", name, "--regions", addresses])
        for name in names
    ]


@contextlib.contextmanager
def regions(parent: Path | None, *names: str) -> Iterator[list[Server]]:
    servers = linked(*names)
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(
            tempfile.TemporaryDirectory(prefix="stator-bench-", dir=parent)
        )
        for server in servers:
            stack.callback(server.stop)
            server.start(Path(folder))
        yield servers


class Pair:
    """Clients write in the near Region. A numbered mark arrives after all that came before it."""

    def __init__(self, near: Server, far: Server) -> None:
        self.near, self.far = near, far
        self.table = Rewriting(near, GLOBAL)
        self.marked: list[float] = []  # when each was answered
        replica = {"Create": {"RegionName": FAR_SIGNER.region}}
        call(near, "UpdateTable", TableName=GLOBAL, ReplicaUpdates=[replica])
        look = lambda: call(near, "DescribeTable", TableName=GLOBAL)["Table"]
        until(look, "TableStatus", "ACTIVE")  # It is UPDATING until the replica is filled.
        self.catch_up()

    def mark(self) -> None:
        item = MARK | {"count": {"N": str(len(self.marked) + 1)}}
        call(self.near, "PutItem", TableName=GLOBAL, Item=item)
        self.marked.append(time.perf_counter())

    def arrived(self) -> int:
        """How many marks the far Region has."""
        time.sleep(LOOK_SECONDS)
        if time.perf_counter() - self.marked[-1] > WAIT_SECONDS_MAX:
            raise SystemExit("the replica does not catch up")
        found = ask(self.far.port, FAR_SIGNER, "GetItem", {"TableName": GLOBAL, "Key": MARK})
        return int(found["Item"]["count"]["N"]) if found else 0

    def catch_up(self) -> None:
        self.mark()
        while self.arrived() < len(self.marked):
            pass


def lag(pair: Pair, seconds: float) -> list[str]:
    lines = head("Lag", "clients", "writes a second", "p50 ms", "p99 ms", "samples")
    for clients in (16, CLIENTS):
        rate, lags = lags_under(pair, clients, seconds)
        at = statistics.quantiles(lags, n=100, method="inclusive")
        lines.append(f"| {clients} | {rate:,.0f} | {at[49]:.0f} | {at[98]:.0f} | {len(lags)} |")
    return [
        *lines,
        "",
        "From the answer to a put until a GetItem in the other Region has shown it, while the",
        f"clients put as fast as they can for {seconds:g} s.",
        "The aims are 50 ms at p50 and one second at p99.",
    ]


def lags_under(pair: Pair, clients: int, seconds: float) -> tuple[float, list[float]]:
    """Marks do not wait for each other, so a stall counts for all that it holds up."""

    def keep_marking() -> None:
        while not load.done():
            pair.mark()
            time.sleep(MARK_SECONDS)

    first = len(pair.marked)
    seen: list[float] = []
    with ThreadPoolExecutor(2) as pool:
        load = pool.submit(pair.table.turn, seconds, clients)
        marking = pool.submit(keep_marking)
        while not marking.done() or first + len(seen) < len(pair.marked):
            new = pair.arrived() - first - len(seen)
            seen += [time.perf_counter()] * new
    marking.result()
    lags = [1000 * max(0.0, b - a) for a, b in zip(pair.marked[first:], seen, strict=True)]
    return load.result().operations_per_second, lags


def catching_up(pair: Pair, backlog: float) -> list[str]:
    assert pair.far.process is not None
    written = 0
    pair.far.process.send_signal(signal.SIGSTOP)
    try:
        while written < backlog:
            written += len(pair.table.turn(0.2).latencies)
    finally:
        pair.far.process.send_signal(signal.SIGCONT)
    began = time.perf_counter()
    pair.catch_up()
    took = time.perf_counter() - began
    there = ask(pair.far.port, FAR_SIGNER, "Scan", SAMPLE)
    assert there == call(pair.near, "Scan", **SAMPLE), "the replicas differ"
    return [
        *head("Catching up", "writes of 1 KB that waited", "seconds", "writes a second"),
        f"| {written:,} | {took:.1f} | {written / took:,.0f} |",
        "",
        f"That is an hour's backlog at {written / 3_600:.0f} writes a second, written at full",
        "speed while the receiver was frozen. The seconds count from its waking, on idle servers.",
    ]


def strong(servers: list[Server], seconds: float) -> list[str]:
    near, *others = servers
    create_table(near.port, SIGNER, STRONG)
    replicas = [{"Create": {"RegionName": each.name}} for each in others]
    named = {"TableName": STRONG}
    call(near, "UpdateTable", **named, ReplicaUpdates=replicas, MultiRegionConsistency="STRONG")
    until(lambda: call(near, "DescribeTable", **named)["Table"], "TableStatus", "ACTIVE")
    items = [{"id": {"S": str(n)}, "payload": {"S": os.urandom(500).hex()}} for n in range(500)]
    bodies: dict[str, list[dict[str, object]]] = {
        "PutItem": [{"Item": each} for each in items],
        "GetItem": [{"Key": {"id": each["id"]}, "ConsistentRead": True} for each in items],
    }
    lines = head("A strong table", "request", "clients", "per second", "p50 ms", "p99 ms")
    for operation, members in bodies.items():
        requests = [SIGNER.request(operation, named | each) for each in members]
        send(near, requests)
        for clients in (1, CLIENTS):
            outcome = send(near, requests, seconds, clients)
            lines.append(
                f"| {operation} | {clients} | {outcome.operations_per_second:,.0f} "
                f"| {outcome.percentile_ms(50):.1f} | {outcome.percentile_ms(99):.1f} |"
            )
    return [
        *lines,
        "",
        "Three replicas, items of 1 KB and consistent reads, in the Region that made the table.",
        "Between real Regions, add one round trip if this Region leads the table, and else two.",
    ]


if __name__ == "__main__":
    main()
