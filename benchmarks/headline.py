"""`make bench-headline`: many partitions, everything switched on, the peers, and YCSB.

python benchmarks/headline.py [--case NAME ...] [--quick] [--tree PATH] [--items N]
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import headline_cases as cases
import ycsb
from harness.clusters import stator_single, stator_zones
from harness.comparison import Line, Missing, Run
from pages.performance_page import row, ycsb_table

CASES: dict[str, Callable[[Run], Iterator[Line]]] = {
    "partitions-100": cases.hundred_partitions,
    "partitions-1000": cases.thousand_partitions,
    "production-1": partial(cases.production, kind=stator_single, where="one process"),
    "production-3": partial(cases.production, kind=stator_zones, where="three zones"),
    "peers": cases.peers,
    "transaction": cases.transaction,
    "encryption-1": partial(cases.encryption, kind=stator_single, where="one process"),
    "encryption-3": partial(cases.encryption, kind=stator_zones, where="three zones"),
    "trigger-1": partial(cases.trigger, kind=stator_single, where="one process"),
    "trigger-3": partial(cases.trigger, kind=stator_zones, where="three zones"),
    "cache": cases.cache,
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
    print(row(*COLUMNS))
    for name in options.case or [*CASES, YCSB]:
        began = time.monotonic()
        with run.stack:
            try:
                if name == YCSB:
                    print(ycsb_table(ycsb.figures(run)))
                else:
                    for line in CASES[name](run):
                        print(row(*line.cells()), flush=True)
            except Missing as missing:
                print(f"the rest of {name} is left out: {missing}")
        print(f"{name} took {time.monotonic() - began:.0f} s", flush=True)


if __name__ == "__main__":
    main()
