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
CELL_ROUNDS_MAX = 3
CELL_LENGTH = 0.1  # of a usual turn. There are 42 cells, with six interfaces each.


def figures(run: Run) -> Figures:
    return of_everything(run, three_zones(run))


def of_everything(run: Run, target: Target) -> Figures:
    brief = replace(run, rounds=min(run.rounds, CELL_ROUNDS_MAX), seconds=CELL_LENGTH * run.seconds)
    return {"aims": of_aims(Bench(run, target)), "matrix": of_matrix(Bench(brief, target))}


def three_zones(run: Run) -> Target:
    server = run.start(stator_zones(), NO_HOT_SPLITS, "--deduplicate-retries")
    assert server.process is not None
    return Target(server.process.pid, server.port, server.grpc_port)


def of_aims(bench: Bench, cases: Sequence[str] = tuple(aims.CASES)) -> Figures:
    for table in (SMALL, NESTED):
        prepare(bench.target.port, table)
    found = {}
    for case in cases:
        for name, rounds in aims.CASES[case](bench):
            found[name] = rounds
            print(row(*aim_cells(name, rounds)), flush=True)
    return found


def of_matrix(
    bench: Bench,
    operations: Sequence[str] = OPERATIONS,
    kinds: Sequence[str] = tuple(TABLES),
    interfaces: Sequence[str] = INTERFACES,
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
