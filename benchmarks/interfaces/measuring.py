"""The part `interfaces` of `make bench`: the aims, and then the matrix, on one server."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from harness.clusters import NO_HOT_SPLITS, stator_zones
from harness.comparison import Run
from interfaces import aims, matrix
from interfaces.loads import BY_GO, BY_PYTHON, Bench, Target
from interfaces.workloads import NESTED, OPERATIONS, SMALL, TABLES, prepare
from pages.interface_tables import aim_cells
from pages.performance_page import Figures, row, whole

INTERFACES = (*BY_GO, *BY_PYTHON)
# Of a usual turn, for the 42 cells of the matrix. The Python clients take one turn each.
GO_LENGTH, PYTHON_LENGTH = 0.1, 0.25


def figures(run: Run, kinds: Sequence[str] = tuple(TABLES)) -> Figures:
    return of_everything(Bench.start(run, three_zones(run)), kinds)


def of_everything(bench: Bench, kinds: Sequence[str] = tuple(TABLES)) -> Figures:
    run = bench.run
    by_go = replace(bench, run=replace(run, seconds=GO_LENGTH * run.seconds))
    by_python = replace(bench, run=replace(run, seconds=PYTHON_LENGTH * run.seconds, rounds=1))
    return {
        "aims": of_aims(bench),
        "server": of_matrix(by_go, OPERATIONS, kinds, BY_GO),
        "python": of_matrix(by_python, OPERATIONS, kinds, BY_PYTHON),
    }


def three_zones(run: Run) -> Target:
    server = run.start(stator_zones(), NO_HOT_SPLITS, "--deduplicate-retries")
    assert server.process is not None
    return Target(server.process.pid, server.port, server.grpc_port)


def of_aims(bench: Bench, names: Sequence[str] = tuple(aims.CASES)) -> Figures:
    for table in (SMALL, NESTED):
        prepare(bench.target.port, table)
    found = {}
    for name in names:
        found[name] = aims.CASES[name](bench)
        print(row(*aim_cells(name, found[name])), flush=True)
    return found


def of_matrix(
    bench: Bench, operations: Sequence[str], kinds: Sequence[str], interfaces: Sequence[str]
) -> Figures:
    for kind in kinds:
        prepare(bench.target.port, TABLES[kind])
    print(row("the server's CPU µs (requests a second)", *interfaces))
    found: Figures = {operation: {} for operation in operations}
    for operation in operations:
        for kind in kinds:
            cell = found[operation][kind] = matrix.cell(bench, operation, TABLES[kind], interfaces)
            shown = (f"{whole(it['microseconds'])} ({whole(it['rate'])})" for it in cell.values())
            print(row(f"{operation}, {kind}", *shown), flush=True)
    return found
