"""`make bench-capacity`: what a flooded table gets, and what its flood costs a neighbour.

    python benchmarks/capacity.py [--quick]

The flood comes from a process of its own. Prints as it goes and, unless --quick, writes
benchmarks/results-capacity.md.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import platform
import statistics
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from backups import CLIENTS, call, head, send, until
from clusters import load_average, stator_single, stator_zones
from load import Connections, Outcome
from report import QUIET, processor
from servers import ROOT, SIGNER, Server
from workloads import key_of

UNITS, AMPLE = 100, 1_000_000
KEYS = 1_000
PAUSE_SECONDS = 0.002  # between the neighbour's reads
SETTLE_SECONDS = 0.5
ROUNDS = 7
STEADY, BEYOND = f"{UNITS} writes a second", f"a flood beyond its {UNITS} units"
# The write units of the other table. None: the neighbour is alone.
FLOODS = {"nobody": None, STEADY: AMPLE, BEYOND: UNITS, "a flood within its units": AMPLE}


def main() -> None:
    parser = argparse.ArgumentParser(description="Throttling and fairness")
    parser.add_argument("--quick", action="store_true", help="short, printed only")
    parser.add_argument("--folder", type=Path, help="where data folders are made")
    options = parser.parse_args()
    lines = foreword()
    for title, kind in (("One process", stator_single), ("Three zones", stator_zones)):
        columns = "units are", "beside", "the flood's writes a second", "p50 ms", "p99 ms"
        table = head(title, *columns, "p99 by that alone")
        for state, flags in (("enforced", ["--enforce-capacity"]), ("not enforced", [])):
            with running(kind(), flags, options.folder) as server:
                rows = beside_floods(server, 1.0 if options.quick else 2.0, is_on=bool(flags))
                table += [f"| {state} | {row} |" for row in rows]
        print("\n".join(table), flush=True)
        lines += table
    if not options.quick:
        (ROOT / "benchmarks/results-capacity.md").write_text("\n".join(lines) + "\n")


@contextlib.contextmanager
def running(server: Server, flags: list[str], parent: Path | None) -> Iterator[Server]:
    server = replace(server, words=[*server.words, *flags])
    with tempfile.TemporaryDirectory(prefix="stator-bench-", dir=parent) as folder:
        try:
            server.start(Path(folder))
            yield server
        finally:
            server.stop()


def writes_to(server: Server, table: str, units: int) -> list[bytes]:
    """Make a provisioned table, and puts of one unit."""
    call(
        server,
        "CreateTable",
        TableName=table,
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        ProvisionedThroughput={"ReadCapacityUnits": UNITS * 100, "WriteCapacityUnits": units},
    )
    until(lambda: call(server, "DescribeTable", TableName=table)["Table"], "TableStatus", "ACTIVE")
    items = ({"id": key_of(number), "payload": {"S": "x" * 900}} for number in range(KEYS))
    return [SIGNER.request("PutItem", {"TableName": table, "Item": each}) for each in items]


def flood(port: int, requests: list[bytes], seconds: float) -> float:
    """Writes a second that were not refused."""
    with contextlib.closing(Connections(port, CLIENTS)) as opened:
        outcome = opened.run(requests, seconds)
    return (len(outcome.latencies) - outcome.errors) / outcome.seconds


def steady(port: int, requests: list[bytes], seconds: float) -> float:
    """What a flood's table is given, asked for without a flood."""
    begun, count = time.monotonic(), int(seconds * UNITS)
    with contextlib.closing(Connections(port, 1)) as opened:
        for number in range(count):
            opened.run([requests[number % KEYS]], 0.0, 1)
            time.sleep(max(0.0, begun + (number + 1) / UNITS - time.monotonic()))
    return count / (time.monotonic() - begun)


def neighbour(server: Server, seconds: float) -> Outcome:
    """One client's strong reads, with a pause after each."""
    body = {"TableName": "neighbour", "Key": {"id": key_of(0)}, "ConsistentRead": True}
    request, latencies = [SIGNER.request("GetItem", body)], list[int]()
    end = time.monotonic() + seconds
    with contextlib.closing(Connections(server.port, 1)) as opened:
        while time.monotonic() < end:
            outcome = opened.run(request, 0.0, 1)
            assert not outcome.errors, outcome.first_error
            latencies += outcome.latencies
            time.sleep(PAUSE_SECONDS)
    return Outcome(seconds, sorted(latencies), 0, None)


def beside_floods(server: Server, seconds: float, *, is_on: bool) -> list[str]:
    send(server, writes_to(server, "neighbour", AMPLE)[:CLIENTS])
    floods = {
        name: units for name, units in FLOODS.items() if is_on or name not in (STEADY, BEYOND)
    }
    requests = {
        units: writes_to(server, f"of-{units}", units) for units in {*floods.values()} if units
    }
    while is_on and flood(server.port, requests[UNITS], SETTLE_SECONDS) > 2 * UNITS:
        pass  # The burst.
    turns: dict[str, list[tuple[float, ...]]] = {name: [] for name in floods}
    with ProcessPoolExecutor(1) as pool:
        for name, units in [*floods.items()] * ROUNDS:
            flooding = None
            if units == UNITS:
                flood(server.port, requests[units], SETTLE_SECONDS)  # What it has saved meanwhile.
            if units:
                lasting = seconds + 2 * SETTLE_SECONDS
                flooding = pool.submit(
                    steady if name == STEADY else flood, server.port, requests[units], lasting
                )
            time.sleep(SETTLE_SECONDS)
            seen = neighbour(server, seconds)
            rate = flooding.result() if flooding else 0.0
            turns[name].append((rate, seen.percentile_ms(50), seen.percentile_ms(99)))
    middle = {name: [*map(statistics.median, zip(*turns[name], strict=True))] for name in turns}
    return [
        f"{name} | {rate:,.0f} | {p50:.2f} | {p99:.2f} | {p99 / middle['nobody'][2]:.2f}"
        for name, (rate, p50, p99) in middle.items()
    ]


def foreword() -> list[str]:
    load = load_average()
    busy = ": others used the machine, so take the ratios and no figure" if load > QUIET else ""
    return [
        "# Benchmarks of throttling and fairness",
        "",
        f"Written by `make bench-capacity` on {datetime.now(UTC):%Y-%m-%d}: {processor()},",
        f"{os.cpu_count()} cores, Python {platform.python_version()}.",
        f"The load average before the run was {load:.2f}{busy}.",
        "",
        f"One client reads its table while {CLIENTS} others put items of one unit into another,",
        f"and retry at once. The table that is flooded beyond its units has {UNITS}, and has used",
        f"up its burst. The latencies are the reader's, by the middle of {ROUNDS} turns. The aim",
        "is a p99 of at most 1.2 times that alone. Servers and clients share the cores.",
    ]


if __name__ == "__main__":
    main()
