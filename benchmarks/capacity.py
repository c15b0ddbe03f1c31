"""`make bench-capacity`: what a flooded table gets, and what its flood costs a neighbour.

    python benchmarks/capacity.py [--quick]

The flood comes from a process of its own. Prints as it goes and, unless --quick, writes
docs/performance.md.
"""

from __future__ import annotations

import argparse
import contextlib
import statistics
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from dataclasses import replace
from pathlib import Path

from backups import CLIENTS, call, head, send, until
from clusters import stator_single, stator_zones
from load import Connections, Outcome
from performance_page import Section
from servers import SIGNER, Server
from workloads import key_of

UNITS, AMPLE = 100, 1_000_000
KEYS = 1_000
PAUSE_SECONDS = 0.002  # between the neighbour's reads
SETTLE_SECONDS = 0.5
ROUNDS = 7
# The write units of the tables that are flooded.
FLOODS = {f"a flood beyond its {UNITS} units": UNITS, "a flood within its units": AMPLE}
COLUMNS = (
    *("units are", "beside", "the flood's writes a second", "p50 ms", "p99 ms", "by that alone"),
    *("p99 ms with the flood elsewhere", "by that"),
)


def main() -> None:
    parser = argparse.ArgumentParser(description="Throttling and fairness")
    parser.add_argument("--quick", action="store_true", help="short, printed only")
    parser.add_argument("--folder", type=Path, help="where data folders are made")
    options = parser.parse_args()
    section, lines = Section("Throttling and fairness", "make bench-capacity"), foreword()
    for title, kind in (("One process", stator_single), ("Three zones", stator_zones)):
        table = head(title, *COLUMNS)
        for state, flags in (("enforced", ["--enforce-capacity"]), ("not enforced", [])):
            with (
                running(kind(), flags, options.folder) as server,
                running(kind(), flags, options.folder) as other,
            ):
                seconds = 0.5 if options.quick else 2.0
                rows = beside_floods(server, other, seconds, is_on=bool(flags))
                table += [f"| {state} | {row} |" for row in rows]
        print("\n".join(table), flush=True)
        lines += table
    if not options.quick:
        section.write(lines)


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


def beside_floods(server: Server, other: Server, seconds: float, *, is_on: bool) -> list[str]:
    """The neighbour stays at `server`. A flood at `other` shares only the machine with it."""
    send(server, writes_to(server, "neighbour", AMPLE)[:CLIENTS])
    floods = {name: units for name, units in FLOODS.items() if is_on or units != UNITS}
    requests = {
        (at.port, units): writes_to(at, f"of-{units}", units)
        for units in floods.values()
        for at in (server, other)
    }
    alone = (server.port, 0)
    turns: dict[tuple[int, int], list[tuple[float, ...]]] = {it: [] for it in (alone, *requests)}
    with ProcessPoolExecutor(1) as pool:
        for port, units in [*turns] * ROUNDS:
            flooding = None
            while units == UNITS and flood(port, requests[port, units], 1.0) > 2 * UNITS:
                pass  # The burst, and what it has saved since.
            if units:
                lasting = seconds + 2 * SETTLE_SECONDS
                flooding = pool.submit(flood, port, requests[port, units], lasting)
            time.sleep(SETTLE_SECONDS)
            seen = neighbour(server, seconds)
            rate = flooding.result() if flooding else 0.0
            turns[port, units].append((rate, seen.percentile_ms(50), seen.percentile_ms(99)))
    middle = {it: [*map(statistics.median, zip(*turns[it], strict=True))] for it in turns}
    _, p50, least = middle[alone]
    rows = [f"nobody | | {p50:.2f} | {least:.2f} | | |"]
    for name, units in floods.items():
        (rate, p50, p99), apart = middle[server.port, units], middle[other.port, units][2]
        figures = p50, p99, p99 / least, apart, p99 / apart
        rows.append(" | ".join((name, f"{rate:,.0f}", *(f"{each:.2f}" for each in figures))))
    return rows


def foreword() -> list[str]:
    return [
        f"The latency of one reader while {CLIENTS} clients flood another table, median of",
        f"{ROUNDS} turns. The aim is a p99 of at most 1.2 times that alone. A flood *elsewhere*",
        "goes to a second server, so the last column shows what sharing the server adds.",
    ]


if __name__ == "__main__":
    main()
