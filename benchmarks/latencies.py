"""The part of `make bench` that shows how long clients wait, with production's features."""

from __future__ import annotations

import contextlib
import statistics
import sys
from dataclasses import dataclass, replace

import against
from harness.clusters import stator_zones
from harness.commits import COMPILED
from harness.comparison import Load, Run, Turn
from harness.load import Connections
from pages.performance_page import Figures

PARTITIONS = 12  # about as many as a pod of the sizing page has
REQUESTS = {"write": "put", "read": "strong-get"}
OPEN_CONNECTIONS = 256
TURNS_OF_A_ROUND = 8  # A machine's speed drifts within seconds.


def figures(run: Run) -> Figures:
    """For each request: one client's median, and the p99 at half of the maximum throughput."""
    server, signer = against.filled(run, COMPILED, sys.executable, stator_zones, True, PARTITIONS)
    often, found = replace(run, rounds=TURNS_OF_A_ROUND * run.rounds), {}
    for name, request in REQUESTS.items():
        load = Load(server, against.REQUESTS[request](signer))
        (full,) = run.turns(load, length=0.5)
        rate = statistics.median(turn.outcome.operations_per_second for turn in full) / 2
        (loaded,) = often.turns(AtRate(load, rate), length=2 / 3)
        (alone,) = often.turns(replace(load, warm_up=0.05), clients=1, length=0.1)
        found[name] = {"p50": _median(alone, 50), "rate": rate, "p99": _median(loaded, 99)}
    return found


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


def _median(turns: list[Turn], percent: int) -> float:
    """Return the median of the turns' percentiles, in milliseconds."""
    return statistics.median(turn.outcome.percentile_ms(percent) for turn in turns)
