"""`make bench-interfaces`: the same requests by HTTP, unary gRPC, the stream and the Python client.

Without a selection it measures all aims and the whole matrix. docs/performance.md has the method.
"""

from __future__ import annotations

import argparse
from pathlib import Path

from harness.comparison import Run
from harness.servers import ACCESS_KEY, SECRET
from interfaces import aims, measuring
from interfaces.loads import Bench, Target
from interfaces.workloads import OPERATIONS, TABLES

ROUNDS, SECONDS = 5, 1.5  # as in `make bench`


def parser() -> argparse.ArgumentParser:
    made = argparse.ArgumentParser(description=__doc__)
    made.add_argument("--aims", nargs="+", choices=aims.CASES, help="only these aims")
    made.add_argument("--operations", nargs="+", choices=OPERATIONS, help="only these cells")
    made.add_argument("--items", nargs="+", choices=TABLES, help="only these cells")
    made.add_argument("--interfaces", nargs="+", choices=measuring.INTERFACES, help="only these")
    made.add_argument("--rounds", type=int, default=ROUNDS)
    made.add_argument("--seconds", type=float, default=SECONDS, help="of a selected cell's turn")
    made.add_argument("--tree", type=Path, help="the server's source or compiled build")
    made.add_argument(
        "--running",
        nargs=3,
        type=int,
        metavar=("PID", "PORT", "GRPC_PORT"),
        help=f"a server on this machine that takes the key {ACCESS_KEY} {SECRET}",
    )
    return made


def main() -> None:
    options = parser().parse_args()
    run = Run(aims.CALLERS, options.rounds, options.seconds, 0, options.tree, None)
    has_cells = options.operations or options.items or options.interfaces
    with run.stack:
        target = Target(*options.running) if options.running else measuring.three_zones(run)
        bench = Bench.start(run, target)
        if options.aims:
            measuring.of_aims(bench, options.aims)
        if has_cells:
            measuring.of_matrix(
                bench,
                options.operations or OPERATIONS,
                options.items or [*TABLES],
                options.interfaces or measuring.INTERFACES,
            )
        if not options.aims and not has_cells:
            measuring.of_everything(bench)


if __name__ == "__main__":
    main()
