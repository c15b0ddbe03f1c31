"""Every operation with every kind of item, through every interface."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from interfaces.loads import BY_PYTHON, Bench, microseconds, rate
from interfaces.workloads import Table, prepare, workload_of
from pages.performance_page import Figures

THREADS_MAX = 16  # More only wait for the interpreter's lock. The aims try 64 too.


def cell(bench: Bench, operation: str, table: Table, interfaces: Sequence[str]) -> Figures:
    """For each interface, the server's CPU time of a request, and the requests a second."""
    workload = workload_of(bench.target.port, operation, table)
    file, sides = bench.saved(workload), []
    for interface in interfaces:
        has_threads = interface in BY_PYTHON and interface != "async"
        count = min(table.callers, THREADS_MAX) if has_threads else table.callers
        side = bench.callers(interface, file, count)
        sides.append(replace(side, refilled=table if workload.is_once else None))
    found = bench.turns(*sides)
    if workload.is_once:
        prepare(bench.target.port, table)
    return {
        interface: {"microseconds": microseconds(turns), "rate": rate(turns)}
        for interface, turns in zip(interfaces, found, strict=True)
    }
