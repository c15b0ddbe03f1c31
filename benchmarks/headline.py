"""`make bench-headline`: many partitions, everything switched on, the peers, and YCSB.

    python benchmarks/headline.py [--case NAME ...] [--quick] [--tree PATH] [--items N]

Prints as it goes and, unless --case, --quick or --tree, writes docs/performance.md.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import headline_cases as cases
import ycsb
from clusters import stator_single, stator_zones
from comparison import Line, Missing, Run
from performance_page import Section, row, table

CASES: dict[str, Callable[[Run], Iterator[Line]]] = {
    "partitions-100": cases.hundred_partitions,
    "partitions-1000": cases.thousand_partitions,
    "production-1": partial(cases.production, kind=stator_single, where="one process"),
    "production-3": partial(cases.production, kind=stator_zones, where="three zones"),
    "peers": cases.peers,
    "transaction": cases.transaction,
    "global": cases.global_table,
    "neighbour-1": partial(cases.neighbour, kind=stator_single, where="one process"),
    "neighbour-3": partial(cases.neighbour, kind=stator_zones, where="three zones"),
    "expiry-1": partial(cases.expired_items, kind=stator_single, where="one process"),
    "expiry-3": partial(cases.expired_items, kind=stator_zones, where="three zones"),
    "expiry-100": partial(
        cases.expired_items, kind=stator_zones, where="100 partitions", count=100
    ),
    "no-sync": cases.no_sync,
}
YCSB = "ycsb"
COLUMNS = ("case", "ratio", "aim", "measured", "beside", "processor µs", "beside")


def main() -> None:
    parser = argparse.ArgumentParser(description="The headline cases")
    parser.add_argument("--case", action="append", choices=[*CASES, YCSB], help="may be repeated")
    parser.add_argument("--quick", action="store_true", help="three rounds, and fewer items")
    parser.add_argument("--tree", type=Path, help="run Stator from this working tree")
    parser.add_argument("--clients", type=int, default=64, help="where a case does not say")
    parser.add_argument("--items", type=int, help="of YCSB's table (a million)")
    parser.add_argument("--folder", type=Path, help="where data folders are made")
    options = parser.parse_args()
    rounds, seconds, items = (3, 0.6, 20_000) if options.quick else (5, 0.8, 1_000_000)
    run = Run(
        options.clients, rounds, seconds, options.items or items, options.tree, options.folder
    )
    section, chosen = (
        Section("Headline cases", "make bench-headline"),
        options.case or [*CASES, YCSB],
    )
    print(row(*COLUMNS))
    ratios = []
    for name in (each for each in chosen if each != YCSB):
        ratios += measure(name, run, (line.cells() for line in CASES[name](run)))
    if YCSB in chosen:
        print(row(*ycsb.COLUMNS))
        workloads = measure(YCSB, run, ycsb.workloads(run))
        if not (options.case or options.quick or options.tree):
            section.write(page(run, ratios, workloads))


def measure(name: str, run: Run, rows: Iterator[list[str]]) -> list[list[str]]:
    """Print the rows of a case as they come, and end its servers."""
    found, began = [], time.monotonic()
    with run.stack:
        try:
            for cells in rows:
                print(row(*cells), flush=True)
                found.append(cells)
        except Missing as missing:
            print(f"the rest of {name} is left out: {missing}")
    print(f"{name} took {time.monotonic() - began:.0f} s", flush=True)
    return found


def page(run: Run, ratios: list[list[str]], workloads: list[list[str]]) -> list[str]:
    return [
        f"Items of 1 KB and {run.clients} clients unless said. The two sides of a line take turns,",
        f"and each figure is the median of {run.rounds} rounds, the ratio too.",
        "Processor time is for one request: first of the gateway or the only process, then of each",
        "storage process or other Region. etcd has three members, and is asked at its leader by",
        "its own Go client. *Production* is a user whose policy has a condition on keys,",
        "encryption at rest, point-in-time recovery and enforced units. Beside Dynoxide, which",
        "verifies no signature, Stator takes any key too.",
        *table(COLUMNS, ratios),
        "### YCSB",
        "",
        f"Three zones, {run.items:,} items in {ycsb.PARTITIONS} partitions, zipfian keys and",
        "eventually consistent reads. Latencies are of an open loop, and count from when a request",
        "was due.",
        *table(ycsb.COLUMNS, workloads),
    ]


if __name__ == "__main__":
    main()
