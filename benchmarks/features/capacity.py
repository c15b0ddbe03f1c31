"""`make bench-capacity`: what a flooded table gets, and what its flood costs a neighbour.

    PYTHONPATH=benchmarks python -m features.capacity [--quick]

The flood comes from a process of its own.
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
from typing import NamedTuple

from harness.calls import CLIENTS, call, head, send, until
from harness.clusters import stator_single, stator_zones
from harness.load import Connections, Outcome
from harness.servers import SIGNER, Server
from harness.workloads import key_of

UNITS, AMPLE = 100, 1_000_000
KEYS = 1_000
PAUSE_SECONDS = 0.002  # between the neighbour's reads
SETTLE_SECONDS = 0.25
ROUNDS = 7
# The write units of the tables that are flooded.
FLOODS = {f"a flood beyond its {UNITS} units": UNITS, "a flood within its units": AMPLE}
COLUMNS = (
    *("units are", "beside", "the flood's writes a second", "p50 ms", "p99 ms", "by that alone"),
    *("p99 ms with the flood elsewhere", "by that", "cost to the flood"),
)


class Seen(NamedTuple):
    """The flood's writes a second, and the neighbour's milliseconds."""

    rate: float
    p50: float
    p99: float


def main() -> None:
    parser = argparse.ArgumentParser(description="Throttling and fairness")
    parser.add_argument("--quick", action="store_true", help="short")
    parser.add_argument("--folder", type=Path, help="where data folders are made")
    options = parser.parse_args()
    print(*foreword(), sep="\n")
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
    with contextlib.closing(Connections(server.port, 1)) as opened:
        return paced(opened, [SIGNER.request("GetItem", body)], seconds)


def paced(opened: Connections, request: list[bytes], seconds: float) -> Outcome:
    """The request again and again, with a pause after each."""
    latencies, end = list[int](), time.monotonic() + seconds
    while time.monotonic() < end:
        outcome = opened.run(request, 0.0, 1)
        assert not outcome.errors, outcome.first_error
        latencies += outcome.latencies
        time.sleep(PAUSE_SECONDS)
    return Outcome(seconds, sorted(latencies), 0, None)


def beside_floods(server: Server, other: Server, seconds: float, *, is_on: bool) -> list[str]:
    floods = {name: units for name, units in FLOODS.items() if is_on or units != UNITS}
    seen = measure(server, other, [0, *floods.values()], seconds, ROUNDS)
    alone, _ = seen[0]
    rows = [f"nobody | | {alone.p50:.2f} | {alone.p99:.2f} | | | |"]
    for name, units in floods.items():
        (rate, p50, p99), apart = seen[units]
        figures = (f"{it:.2f}" for it in (p50, p99, p99 / alone.p99, apart.p99, p99 / apart.p99))
        rows.append(" | ".join((name, f"{rate:,.0f}", *figures, f"{1 - rate / apart.rate:.0%}")))
    return rows


def measure(
    server: Server, other: Server, floods: list[int], seconds: float, rounds: int
) -> dict[int, tuple[Seen, Seen]]:
    """By the units of the flooded table, 0 for none: medians with the flood at each server.

    The neighbour stays at `server`. A flood at `other` shares only the machine with it.
    """
    send(server, writes_to(server, "neighbour", AMPLE)[:CLIENTS])
    requests = {
        (units, at.port): writes_to(at, f"of-{units}", units) if units else []
        for units in floods
        for at in ((server, other) if units else (server,))
    }
    turns: dict[tuple[int, int], list[Seen]] = {each: [] for each in requests}
    with ProcessPoolExecutor(1) as pool:
        for units, port in [*turns] * rounds:
            flooding = None
            while units == UNITS and flood(port, requests[units, port], 1.0) > 2 * UNITS:
                pass  # The burst, and what it has saved since.
            if units:
                lasting = seconds + 2 * SETTLE_SECONDS
                flooding = pool.submit(flood, port, requests[units, port], lasting)
            time.sleep(SETTLE_SECONDS)
            read = neighbour(server, seconds)
            rate = flooding.result() if flooding else 0.0
            turns[units, port].append(Seen(rate, read.percentile_ms(50), read.percentile_ms(99)))
    middle = {it: Seen(*map(statistics.median, zip(*turns[it], strict=True))) for it in turns}
    here = {units: middle[units, server.port] for units in floods}
    return {units: (seen, middle.get((units, other.port), seen)) for units, seen in here.items()}


def foreword() -> list[str]:
    return [
        f"The latency of one reader while {CLIENTS} clients flood another table, median of",
        f"{ROUNDS} turns. A flood *elsewhere* goes to a second server, so the last two columns",
        "show what sharing the server adds to the p99, and takes from the flood. The aims are 1.2",
        "times and a fifth.",
    ]


if __name__ == "__main__":
    main()
