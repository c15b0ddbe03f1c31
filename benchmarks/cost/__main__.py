"""`python -m cost [COMMIT] [--compiled] [--case NAME ...] [--functions COUNT]`"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cost import callgrind, costs
from harness.commits import COMPILED, import_path, simulation_of, tree_of
from harness.servers import ROOT
from pages.performance_page import row

KEPT = ROOT / ".bench" / "cost"  # Callgrind's files, for KCachegrind


def main() -> None:
    parser = argparse.ArgumentParser("python -m cost", description="Count instructions by role.")
    add = parser.add_argument
    add("commit", nargs="?", help="what to compare with; it runs interpreted")
    add("--compiled", action="store_true", help="measure the compiled build")
    add("--case", action="append", default=[], help="bare-3, production-3, indexes-3, bare-1 (all)")
    add("--functions", type=int, default=0, help="list so many of the most expensive ones")
    options = parser.parse_args()
    own = COMPILED if options.compiled else ROOT
    with ThreadPoolExecutor() as threads:  # A count does not depend on what else runs.
        now = threads.submit(count, own, ROOT, options.case, KEPT / "now")
        before = {}
        if options.commit:
            trees = tree_of(options.commit), simulation_of(options.commit)
            before = count(*trees, options.case, KEPT / "before")
    for cells in (costs.COLUMNS, *costs.rows(now.result(), before)):
        print(row(*cells))
    for request, cost in now.result().items() if options.functions else ():
        print("", " ".join(request), sep="\n")
        for function, instructions in cost.by_function.most_common(options.functions):
            print(f"{instructions:10,}  {costs.python_name(function)[:88]}")


def count(
    tree: Path, simulation: Path, cases: Sequence[str], into: Path
) -> dict[costs.Request, costs.Cost]:
    path = [*import_path(tree), simulation / "tests", simulation / "benchmarks"]

    def run(size: str) -> list[callgrind.Dump]:
        return callgrind.run("simulation.product.metered", [size, *cases], path, into / size)

    with ThreadPoolExecutor() as threads:
        return costs.of_requests(*threads.map(run, ("few", "many")))


if __name__ == "__main__":
    main()
