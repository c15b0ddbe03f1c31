"""`make bench-against COMMIT=…`: what a request costs in this tree, over what it cost in a commit.

    python benchmarks/against.py COMMIT [--of COMMIT | --compiled] [--case NAME ...]
                                 [--request NAME ...] [--seconds 12] [--starts 1] [--python PROGRAM]

The cost is the CPU time of all of a server's processes. The two servers take turns of a few
hundred requests, on the same core, so that whatever else the machine does falls on both. The ratio
is the median over the pairs of turns, with its 95 % interval. A median hides work that is rare, or
that is done after the answer, so the last column compares all the time that the servers used.
Two starts of the same code differ by up to 5 %, which that interval does not show. To see smaller
differences, pool the pairs of several `--starts`. The column "by start" has each one's ratio.
"""

from __future__ import annotations

import argparse
import math
import os
import statistics
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial
from itertools import chain, product
from pathlib import Path
from random import Random
from typing import NamedTuple

from cluster_events import TABLE, Zones
from features import access, backups
from harness.clusters import NO_HOT_SPLITS, stator_single, stator_zones
from harness.commits import COMPILED, compiled_of, tree_of
from harness.comparison import Run, on_generator_core, processes_of
from harness.load import Connections, Signer
from harness.partitions import split_evenly
from harness.processor_time import given_to, of_tree
from harness.servers import SIGNER, Server
from harness.workloads import (
    ITEMS,
    changing_puts,
    create_table,
    events,
    fill,
    get_item,
    item,
    put_document,
    query,
    requests_of,
    strong_read,
    update_of_item,
)
from headline_cases import PRODUCTION_FLAGS
from pages.performance_page import row
from stator_core.limits import TABLE_WRITE_UNITS_MAX

CLIENTS = 64
TURN_REQUESTS = 4 * CLIENTS
WARM_UP_TURNS = 4
CASES = {  # the kind of server, whether every feature is on, and the table's partitions
    "bare-1": (stator_single, False, 1),
    "production-1": (stator_single, True, 1),
    "bare-3": (stator_zones, False, 1),
    "production-3": (stator_zones, True, 1),
    "100-partitions": (stator_zones, False, 100),
    "production-100": (stator_zones, True, 100),
}
REQUESTS: dict[str, Callable[[Signer], list[bytes]]] = {
    "strong-get": partial(requests_of, strong_read),
    "eventual-get": partial(requests_of, get_item),
    "put": partial(changing_puts, TABLE),
    "update": partial(requests_of, update_of_item),
    "query": partial(requests_of, query),
    "document": lambda signer: requests_of(partial(put_document, chance=Random(1)), signer),
}
COLUMNS = ("ratio", "95 %", "by start", "pairs", "µs", "before", "ratio of all time")


class Round(NamedTuple):
    """Microseconds of CPU time for a request: the measured side's, and the other's."""

    pairs: list[tuple[float, float]]  # of turns
    in_all: tuple[float, float]  # with the time that a side has used during the other's turns


def main() -> None:
    parser = argparse.ArgumentParser(description="A request's cost beside that in another commit")
    parser.add_argument("commit", help="what to compare with")
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--of", metavar="COMMIT", help="measure this one, not the working tree")
    which.add_argument("--compiled", action="store_true", help="compare the compiled builds")
    parser.add_argument("--case", action="append", choices=CASES, help="may be repeated")
    parser.add_argument("--request", action="append", choices=REQUESTS, help="may be repeated")
    parser.add_argument("--seconds", type=float, default=12.0, help="for each row and start (12)")
    parser.add_argument("--starts", type=int, default=1, help="of each server (1)")
    parser.add_argument("--python", default=sys.executable, help="of the measured side")
    options = parser.parse_args()
    own = COMPILED if options.compiled else tree_of(options.of)
    other = compiled_of(options.commit) if options.compiled else tree_of(options.commit)
    trees = (own, options.python), (other, sys.executable)
    print(row("case", "request", *COLUMNS), flush=True)
    for case in options.case or CASES:
        results: dict[str, list[Round]] = {name: [] for name in options.request or REQUESTS}
        for number in range(options.starts):
            run = Run(CLIENTS, rounds=0, seconds=0, items=ITEMS, tree=None, folder=None)
            step = -1 if number % 2 else 1  # Each side is the older process as often as the other.
            with run.stack:
                started = [start(run, tree, python, *CASES[case]) for tree, python in trees[::step]]
                for name, by_start in results.items():
                    sides = [Side(server, REQUESTS[name](signer)) for server, signer in started]
                    by_start += compare(sides[::step], options.seconds)
        for name, by_start in results.items():
            print(row(case, name, *cells(by_start)), flush=True)


def start(
    run: Run, tree: Path, python: str, kind: Callable[[], Server], production: bool, partitions: int
) -> tuple[Server, Signer]:
    """A filled server on one core, and who asks it."""
    server, signer = filled(run, tree, python, kind, production, partitions)
    core = {min(os.sched_getaffinity(0))}
    for process in processes_of(server):
        for thread in Path(f"/proc/{process}/task").iterdir():
            with suppress(ProcessLookupError):  # It has ended meanwhile.
                os.sched_setaffinity(int(thread.name), core)
    return server, signer


def filled(
    run: Run, tree: Path, python: str, kind: Callable[[], Server], production: bool, partitions: int
) -> tuple[Server, Signer]:
    """A filled server as the headline cases have it, and who asks it."""
    os.environ["PYTHONHASHSEED"] = "0"  # The servers' dictionaries then collide alike.
    plain = kind()
    flags = [*PRODUCTION_FLAGS] if production else []
    flags += [NO_HOT_SPLITS] if kind is stator_zones else []
    flagged = replace(plain, words=[*plain.words, *flags])
    server = run.start(of_tree(flagged, plain.name, tree, python))
    create_table(server.port, SIGNER, TABLE, units=TABLE_WRITE_UNITS_MAX)
    if partitions > 1:
        split_evenly(Zones(server), partitions)
    fill(server.port, SIGNER, TABLE, map(item, range(ITEMS)))
    create_table(server.port, SIGNER, "events", "at", units=TABLE_WRITE_UNITS_MAX)
    fill(server.port, SIGNER, "events", events())
    if production:
        backups.switch_on(server, TABLE)
        backups.catch_up(server, TABLE)
    return server, access.user(server, "keys") if production else SIGNER


class Side:
    """One server under one kind of request. Each turn goes on where the last one ended."""

    def __init__(self, server: Server, requests: list[bytes]) -> None:
        self.connections = Connections(server.port, CLIENTS)
        self._processes = processes_of(server)
        self._requests = requests

    def used(self) -> int:
        """Nanoseconds of processor so far."""
        return sum(map(given_to, self._processes))

    def turn(self) -> float:
        """Microseconds of processor for a request. Ends the run at an error."""
        sent = self._requests[:TURN_REQUESTS]
        self._requests = self._requests[TURN_REQUESTS:] + sent
        before = self.used()
        outcome = self.connections.run(sent, seconds=60.0, limit=len(sent))
        if outcome.errors:
            raise SystemExit(f"{outcome.errors} errors: {outcome.first_error!r}")
        return (self.used() - before) / len(sent) / 1000


def compare(sides: Sequence[Side], seconds: float, rounds: int = 1) -> list[Round]:
    """Let the two sides take turns, for so many seconds in each round."""
    own, other = sides
    with closing(own.connections), closing(other.connections), on_generator_core():
        for _, side in product(range(WARM_UP_TURNS), sides):
            side.turn()
        return [_round(own, other, seconds) for _ in range(rounds)]


def _round(own: Side, other: Side, seconds: float) -> Round:
    pairs, before, deadline = [], (own.used(), other.used()), time.monotonic() + seconds
    while time.monotonic() < deadline:
        pairs.append((own.turn(), other.turn()))
    scale = len(pairs) * TURN_REQUESTS * 1000
    return Round(pairs, ((own.used() - before[0]) / scale, (other.used() - before[1]) / scale))


def cells(by_start: list[Round]) -> list[str]:
    """Those of a row, from the ratio on."""
    ratios = [[after / earlier for after, earlier in pairs] for pairs, _ in by_start]
    low, middle, high = median_with_interval(list(chain(*ratios)))
    pooled = [pair for pairs, _ in by_start for pair in pairs]
    return [
        f"{middle:.3f}",
        f"{low:.3f} to {high:.3f}",
        " ".join(f"{statistics.median(each):.2f}" for each in ratios),
        str(len(pooled)),
        *(f"{statistics.median(each):.0f}" for each in zip(*pooled, strict=True)),
        f"{statistics.mean(own / other for _, (own, other) in by_start):.3f}",
    ]


def median_with_interval(values: list[float]) -> tuple[float, float, float]:
    """The interval is by ranks, so it assumes nothing about how the values are distributed."""
    ordered = sorted(values)
    rank = max(0, math.floor(len(values) / 2 - 0.98 * math.sqrt(len(values))))
    return ordered[rank], statistics.median(ordered), ordered[-1 - rank]


if __name__ == "__main__":
    main()
