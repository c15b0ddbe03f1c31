"""`make bench-transactions`: transactions, statements and deduplicated retries, beside their peers.

    python benchmarks/transactions.py [--zones 3] [--quick]

One process stands beside Dynoxide. The rows of a table take turns, in
five rounds of which the middle one counts.
"""

from __future__ import annotations

import argparse
import contextlib
import functools
import os
import tempfile
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import transaction_workloads as asked
from cluster_events import TABLE, Zones
from harness.clusters import ZONES, stator_zones
from harness.load import Connections, Outcome, ask
from harness.partitions import split_evenly
from harness.processor_time import given_nanoseconds
from harness.servers import GENERATOR_CORE, SIGNER, Server, servers
from harness.workloads import (
    ITEMS,
    create_table,
    fill,
    get_item,
    item,
    put_item,
    select,
    update_item,
)
from run import CONNECTIONS

ROUNDS = 5
WARM_UP_REQUESTS = 256


class Turn(NamedTuple):
    outcome: Outcome
    microseconds: float | None = None  # of the server's processor, for each success


Row = Callable[[int, float], Turn]  # measures with so many clients for so many seconds
Tables = dict[str, dict[str, Row]]  # by title and name; rows are compared with their table's first


def main() -> None:
    parser = argparse.ArgumentParser(description="Transactions and statements beside their peers")
    parser.add_argument("--zones", type=int, choices=(1, ZONES), default=1)
    parser.add_argument("--quick", action="store_true", help="16 clients alone")
    parser.add_argument("--seconds", type=float, default=0.5, help="length of one turn, at most")
    parser.add_argument("--folder", type=Path, help="where data folders are made")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        folder = tempfile.TemporaryDirectory(prefix="stator-bench-", dir=options.folder)
        parent = Path(stack.enter_context(folder))
        tables = (one_process if options.zones == 1 else three_zones)(parent, stack)
        with contextlib.suppress(OSError):  # Only now: a server started later would inherit it.
            os.sched_setaffinity(0, {GENERATOR_CORE})
        for title, rows in tables.items():
            found = measure(title, rows, (16,) if options.quick else CONNECTIONS, options.seconds)
            print("\n".join(found), flush=True)


def one_process(parent: Path, stack: contextlib.ExitStack) -> Tables:
    stator, *others = servers()
    compared = [stator]
    for peer in (each for each in others if each.name.startswith("Dynoxide")):
        if peer.needs.exists():
            compared.append(peer)
        else:
            print(f"{peer.name} is left out: `make peers` builds it")
    once = deduplicating(stator)
    for server in (*compared, once):
        start(server, parent, stack)
        fill_and_check(server)
    # First, while the two have the same past.
    tables = cost_of_deduplicating(stator, once)
    tables["SELECT by key, 1 KB"] = {
        "GetItem": row(stator, asked.singles(get_item)),
        "ExecuteStatement": row(stator, asked.singles(select)),
    }
    for size in (2, 10):
        groups = [range(first, ITEMS, size) for first in range(size)]
        requests = functools.partial(asked.transactions, groups, asked.ITEMS_EACH_ROUND // size)
        rows = {server.name: row(server, requests) for server in compared}
        tables[f"TransactWriteItems of {size} puts, 1 KB each"] = rows
    return tables


def three_zones(parent: Path, stack: contextlib.ExitStack) -> Tables:
    stator = stator_zones()
    once = deduplicating(stator)
    for server in (once, stator):
        start(server, parent, stack)
        split_evenly(Zones(server), 3)
        fill_and_check(server)
    return cost_of_deduplicating(stator, once)


def deduplicating(stator: Server) -> Server:
    return replace(stator, name="deduplicating", words=[*stator.words, "--deduplicate-retries"])


def cost_of_deduplicating(plain: Server, once: Server) -> Tables:
    return {
        f"`--deduplicate-retries`: {name}": {
            "off": row(plain, asked.singles(workload)),
            "on": row(once, asked.singles(workload)),
        }
        for name, workload in (("PutItem 1 KB", put_item), ("UpdateItem counter", update_item))
    }


def start(server: Server, parent: Path, stack: contextlib.ExitStack) -> None:
    stack.callback(server.stop)
    server.start(parent)
    create_table(server.port, SIGNER, TABLE)
    create_table(server.port, SIGNER, "counters")


def fill_and_check(server: Server) -> None:
    """Raise AssertionError unless a statement finds what a transaction has written."""
    items = [item(number, payload_bytes=1) for number in range(2)]
    ask(server.port, SIGNER, *asked.transaction(items))
    for number, each in enumerate(items):
        operation, body = select(number)
        found = ask(server.port, SIGNER, operation, body | {"ConsistentRead": True})
        assert found["Items"] == [each], found
    fill(server.port, SIGNER, TABLE, map(item, range(ITEMS)))


def row(server: Server, requests: asked.Round) -> Row:
    def turn(clients: int, seconds: float) -> Turn:
        signed = requests()
        warming, counted = signed[:WARM_UP_REQUESTS], signed[WARM_UP_REQUESTS:]
        with contextlib.closing(Connections(server.port, clients)) as opened:
            opened.run(warming, seconds / 10, limit=len(warming))
            before = sum(given_nanoseconds(server))
            outcome = opened.run(counted, seconds, limit=len(counted))
            used = sum(given_nanoseconds(server)) - before
        return Turn(outcome, used / max(1, len(outcome.latencies)) / 1000)

    return turn


def measure(title: str, rows: dict[str, Row], counts: tuple[int, ...], seconds: float) -> list[str]:
    """One printed table. Ends the run at an error other than a cancellation."""
    head = "| clients | | per second | p50 ms | p99 ms | processor µs | cancelled |"
    lines = ["", f"### {title}", "", head, "| --- " * 7 + "|"]
    for clients in counts:
        rounds = [[each(clients, seconds) for each in rows.values()] for _ in range(ROUNDS)]
        first = None
        for name, turns in zip(rows, zip(*rounds, strict=True), strict=True):
            for outcome, _ in turns:
                if outcome.errors or not outcome.latencies:
                    raise SystemExit(f"{title}, {name}: {outcome.first_error or 'no success'!r}")
            turn = sorted(turns, key=lambda each: each.outcome.operations_per_second)[ROUNDS // 2]
            cancelled = sum(each.outcome.cancelled for each in turns)
            lines.append(f"| {clients} | {name} | {figures(turn, first)} | {cancelled} |")
            first = first or turn
    return lines


def figures(turn: Turn, first: Turn | None) -> str:
    def cell(form: str, of: Callable[[Turn], float | None]) -> str:
        own, other = of(turn), of(first) if first else None
        if own is None:
            return ""
        return format(own, form) + (f" (x {own / other:.2f})" if other else "")

    cells = (
        cell(",.0f", lambda each: each.outcome.operations_per_second),
        cell(".2f", lambda each: each.outcome.percentile_ms(50)),
        cell(".2f", lambda each: each.outcome.percentile_ms(99)),
        cell(",.0f", lambda each: each.microseconds),
    )
    return " | ".join(cells)


if __name__ == "__main__":
    main()
