"""The part of `make bench` that shows whether clients wait longer than with the last release.

Both are compiled, and take turns. Every figure is a time, so a ratio above one is a loss.
"""

from __future__ import annotations

import contextlib
import random
import statistics
import sys
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import against
import moves
import ycsb
from cluster_events import TABLE, Zones, kill_leader
from harness.clusters import NO_HOT_SPLITS, ZONES, stator_zones
from harness.commits import COMPILED, RELEASE, compiled_of
from harness.comparison import Line, Load, Run, Turn, of_pairs
from harness.load import Connections
from harness.partitions import split_evenly
from harness.processor_time import of_tree
from harness.servers import SIGNER
from harness.workloads import SEED, create_table, fill
from large_data.disk_table import ITEM_BYTES

PARTITIONS = 12  # about as many as a pod of the sizing page has
REQUESTS = {"put": "PutItem", "strong-get": "strong GetItem"}
OPEN_CONNECTIONS = 256
LOOK_SECONDS = 0.15  # More looks would take CPU time from the repair.
# A machine's speed drifts within seconds, so a difference of 5 % shows only in many short turns.
TURNS_OF_A_ROUND = 8


def lines(run: Run) -> Iterator[Line]:
    trees = COMPILED, compiled_of(RELEASE)
    for case in (_latencies, _failures):
        with run.stack:
            yield from case(run, trees)


def _latencies(run: Run, trees: Sequence[Path]) -> Iterator[Line]:
    started = [
        against.filled(run, each, sys.executable, stator_zones, True, PARTITIONS) for each in trees
    ]
    often = replace(run, rounds=TURNS_OF_A_ROUND * run.rounds)
    for request, shown in REQUESTS.items():
        sides = [Load(server, against.REQUESTS[request](signer)) for server, signer in started]
        _, full = run.turns(*sides, length=0.5)
        rate = statistics.median(each.outcome.operations_per_second for each in full) / 2
        turns = often.turns(*(AtRate(each, rate) for each in sides), length=2 / 3)
        yield _line(f"{shown} at {rate:,.0f} a second, p99", turns, 99)
        turns = often.turns(*(replace(it, warm_up=0.05) for it in sides), clients=1, length=0.1)
        yield _line(f"one client's {shown}, p50", turns, 50)


@dataclass
class AtRate:
    """A side in an open loop. Each turn goes on in the requests where the last one ended."""

    load: Load
    rate: float

    def __call__(self, _clients: int, seconds: float) -> Turn:
        requests = self.load.requests
        with contextlib.closing(Connections(self.load.server.port, OPEN_CONNECTIONS)) as opened:
            outcome = opened.run_at(requests, seconds, self.rate)
        sent = len(outcome.latencies) % len(requests)
        self.load.requests = requests[sent:] + requests[:sent]
        return Turn(outcome, ())


def _line(case: str, turns: list[list[Turn]], percent: int) -> Line:
    own, other = ([1000 * it.outcome.percentile_ms(percent) for it in side] for side in turns)
    return of_pairs(case, "", [*zip(own, other, strict=True)], "{:,.0f} µs")


def _failures(run: Run, trees: Sequence[Path]) -> Iterator[Line]:
    flags = NO_HOT_SPLITS, "--encryption-key={FOLDER}/key"
    both = [Zones(run.start(of_tree(stator_zones(), "zones", it), *flags)) for it in trees]
    own, other = both
    for zones in both:
        create_table(zones.server.port, SIGNER, TABLE)
    kills = [(kill_leader(own, it), kill_leader(other, it)) for it in range(2 * run.rounds)]
    yield of_pairs("writes resume after a leader is killed", "", kills, "{:.2f} s")

    items = run.items // 2
    for zones in both:
        zones.wait("three replicas", zones.is_whole)
        split_evenly(zones, moves.PARTITIONS)
        records = map(partial(ycsb.record, chance=random.Random(SEED)), range(items))
        fill(zones.server.port, SIGNER, TABLE, records)

    def repair(zones: Zones, zone: int) -> float:
        for each in both:  # A node that was just filled or repaired still counts its items.
            moves.rest(each)
        return moves.rebuild(zones, f"zone-{zone + 1}", partial(time.sleep, LOOK_SECONDS)).seconds

    repairs = [(repair(own, it), repair(other, it)) for it in range(min(run.rounds, ZONES))]
    case = f"a lost volume of {items * ITEM_BYTES / 1e6:.0f} MB is repaired"
    yield of_pairs(case, "", repairs, "{:.2f} s")
