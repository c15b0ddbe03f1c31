"""The figures that gRPC and the Python client have aims for. Items are small, unless said.

Each function measures a row of `pages.interface_tables.AIMS`: for each case, a figure a round.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

from harness.comparison import Turn
from harness.load import Connections
from harness.servers import SIGNER
from interfaces.loads import Bench, Callers, Target, go_load, line_of, python_program, rate
from interfaces.workloads import PAGE, SMALL, Workload, workload_of

CALLERS = 64
FEW_THREADS = 8
CROWD = 256
PAGE_CALLERS = 8
PROBES_A_SECOND = 200
PROBE_CONNECTIONS = 64

Rounds = dict[str, list[float]]


def stream_cost(bench: Bench) -> Rounds:
    return {
        case: _stream_over_http(bench, _small(bench, operation), CALLERS)
        for case, operation in (("get", "GetItem"), ("Query", "Query"), ("put", "PutItem"))
    }


def page_cost(bench: Bench) -> Rounds:
    return {"": _stream_over_http(bench, bench.saved(PAGE), PAGE_CALLERS)}


def unary_cost(bench: Bench) -> Rounds:
    server = python_program(bench.run, "empty_server.py")
    nothing = bench.saved(Workload("GetItem", [{}]))
    target = Target(server.pid, port=0, grpc_port=line_of(server))
    empty = Callers(go_load(bench.run), target, "empty", nothing, CALLERS)
    gets = _small(bench, "GetItem")
    sides = (bench.callers(interface, gets, CALLERS) for interface in ("unary", "http"))
    rounds = zip(*bench.turns(*sides, empty, length=0.5), strict=True)
    return {"": [(_cost(unary) - _cost(http)) / _cost(call) for unary, http, call in rounds]}


def python_rate(bench: Bench) -> Rounds:
    """boto3 has the number of threads that suits it better."""
    gets = _small(bench, "GetItem")
    sides = [bench.callers(name, gets, CALLERS) for name in ("async", "blocking", "boto3")]
    sides.append(bench.callers("boto3", gets, FEW_THREADS))
    tasks, threads, *boto3 = bench.turns(*sides, length=0.5)
    best = max(boto3, key=rate)
    return {"async": _ratios(_rate, tasks, best), "blocking": _ratios(_rate, threads, best)}


def python_latency(bench: Bench) -> Rounds:
    gets = _small(bench, "GetItem")
    sides = (bench.callers(interface, gets, 1) for interface in ("async", "blocking", "boto3"))
    task, thread, boto3 = bench.turns(*sides, length=0.25)
    return {"async": _ratios(_p50, task, boto3), "blocking": _ratios(_p50, thread, boto3)}


def shares(bench: Bench) -> Rounds:
    """Each protocol has a program of its own. A refused request is not counted."""
    gets, seconds = _small(bench, "GetItem"), bench.run.seconds / 2
    http = replace(bench.callers("http", gets, CROWD), may_be_refused=True)
    found: Rounds = {}
    for interface in ("stream", "unary"):
        grpc = replace(http, interface=interface, program=go_load(bench.run))
        grpc.send(0.0)
        http.send(0.0)
        of_grpc, of_http = [], []
        for _ in range(bench.run.rounds):
            grpc_alone, http_alone = grpc.send(seconds), http.send(seconds)
            grpc.begin(seconds)
            http.begin(seconds)
            of_grpc.append(grpc.outcome().operations_per_second / grpc_alone.operations_per_second)
            of_http.append(http.outcome().operations_per_second / http_alone.operations_per_second)
        found |= {interface: of_grpc, f"HTTP beside {interface}": of_http}
    return found


def neighbour(bench: Bench) -> Rounds:
    """Gets by HTTP are due at even intervals, and their latencies count from then."""
    port, seconds = bench.target.port, bench.run.seconds
    gets = [SIGNER.request("GetItem", get) for get in workload_of(port, "GetItem", SMALL).requests]
    pages, p99s = bench.callers("unary", bench.saved(PAGE), PAGE_CALLERS), []
    pages.send(0.0)
    with contextlib.closing(Connections(port, PROBE_CONNECTIONS)) as opened:
        for _ in range(bench.run.rounds):
            pages.begin(seconds)
            probes = opened.run_at(gets, seconds, PROBES_A_SECOND)
            pages.outcome()
            if probes.errors:
                raise SystemExit(f"a get beside the pages failed: {probes.first_error!r}")
            p99s.append(probes.percentile_ms(99))
    return {"": p99s}


CASES: dict[str, Callable[[Bench], Rounds]] = {  # Writes are last: they leave work behind.
    "page": page_cost,
    "unary": unary_cost,
    "rate": python_rate,
    "p50": python_latency,
    "shares": shares,
    "neighbour": neighbour,
    "stream": stream_cost,
}


def _small(bench: Bench, operation: str) -> Path:
    return bench.saved(workload_of(bench.target.port, operation, SMALL))


def _stream_over_http(bench: Bench, workload: Path, callers: int) -> list[float]:
    sides = (bench.callers(interface, workload, callers) for interface in ("stream", "http"))
    return _ratios(_cost, *bench.turns(*sides, length=0.5))


def _ratios(
    figure: Callable[[Turn], float], turns: Sequence[Turn], beside: Sequence[Turn]
) -> list[float]:
    return [figure(own) / figure(other) for own, other in zip(turns, beside, strict=True)]


def _cost(turn: Turn) -> float:
    return sum(turn.microseconds)


def _rate(turn: Turn) -> float:
    return turn.outcome.operations_per_second


def _p50(turn: Turn) -> float:
    return turn.outcome.percentile_ms(50)
