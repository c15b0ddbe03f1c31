"""The part of `make bench` that compares both builds with release 0.3.0, and with each other."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import against
from cluster_events import TABLE
from harness.clusters import NO_HOT_SPLITS, stator_single, stator_zones
from harness.commits import COMPILED, RELEASE_0_3, tree_of
from harness.comparison import Line, Load, Run, by_rate, of_pairs, processes_of
from harness.processor_time import given_nanoseconds, of_tree
from harness.servers import SIGNER, memory_of
from harness.workloads import (
    changing_puts,
    requests_of,
    strong_read,
)
from headline_cases import filled

REQUESTS = {  # by the cases of `against.py`
    "production-100": {
        "strong-get": "production, strong GetItem",
        "put": "production, PutItem",
        "update": "production, UpdateItem",
    },
    "100-partitions": {
        "put": "bare, PutItem",
        "query": "bare, Query of ten",
        "document": "bare, PutItem with 200 numbers",
    },
}
ROUND_LENGTH = 3  # times the usual one: a round must outlast the archive's two seconds
STARTS_EACH_ROUND = 3


def over_release(run: Run, tree: Path) -> Iterator[Line]:
    """The CPU time of requests, the memory and the start of one build, over the release's."""
    trees = tree, tree_of(RELEASE_0_3)
    yield _starts(run, trees)
    for case, requests in REQUESTS.items():
        started = [against.start(run, it, sys.executable, *against.CASES[case]) for it in trees]
        if case == "production-100":
            own, other = (sum(map(memory_of, processes_of(it))) / 1e6 for it, _ in started)
            line = of_pairs("memory of three zones", "", [(own, other)], "{:,.0f} MB")
            yield line._replace(spread=None)
        for request, shown in requests.items():
            sides = [against.Side(it, against.REQUESTS[request](signer)) for it, signer in started]
            rounds = against.compare(sides, ROUND_LENGTH * run.seconds, run.rounds)
            yield of_pairs(shown, "", [each.in_all for each in rounds], "{:,.0f} µs")
        for server, _ in started:
            server.stop()


def _starts(run: Run, trees: tuple[Path, Path]) -> Line:
    def milliseconds(tree: Path) -> float:
        server = run.start(of_tree(stator_single(), "started", tree))
        used = sum(given_nanoseconds(server)) / 1e6
        server.stop()
        return used

    own, other = trees
    count = 1 + STARTS_EACH_ROUND * run.rounds
    _, *pairs = ((milliseconds(own), milliseconds(other)) for _ in range(count))  # One warms up.
    return of_pairs("a start of one process", "", pairs, "{:,.0f} ms")


def compiled_over_interpreted(run: Run) -> Iterator[Line]:
    """The greatest rates in one partition."""
    for where, kind, flags in (
        ("one process", stator_single(), []),
        ("three zones", stator_zones(), [NO_HOT_SPLITS]),
    ):
        trees = COMPILED, tree_of(None)
        both = [filled(run, partial(of_tree, kind, kind.name, it), *flags) for it in trees]
        for name, signed in (
            ("PutItem", changing_puts(TABLE, SIGNER)),
            ("strong GetItem", requests_of(strong_read, SIGNER)),
        ):
            turns = run.turns(*(Load(each, signed) for each in both), length=0.75)
            yield by_rate(f"{where}, {name}", "", *turns)
        for server in both:
            server.stop()
