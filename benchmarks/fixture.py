"""`make bench-fixture`: what a test waits for the pytest fixture, beside starting a server itself.

`make bench-start` (`--starts COMMIT`) compares the CPU time of a start with that in another commit.
"""

from __future__ import annotations

import argparse
import contextlib
import statistics
import tempfile
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

from harness.clusters import stator_single
from harness.commits import tree_of
from harness.load import ask
from harness.processor_time import given_nanoseconds, of_tree
from harness.servers import SIGNER
from pages.performance_page import fixture_table, table
from stator_node.testing.servers import Servers


def main() -> None:
    parser = argparse.ArgumentParser(description="What a test waits for a server")
    parser.add_argument("--starts", metavar="COMMIT", help="compare a start with that commit's")
    parser.add_argument("--rounds", type=int, default=9, help="of those starts")
    options = parser.parse_args()
    if options.starts:
        print(*starts(options.starts, options.rounds), sep="\n")
    else:
        print(fixture_table(figures(5)))


def figures(rounds: int) -> dict[str, list[float]]:
    """The milliseconds of each try, by case."""
    with tempfile.TemporaryDirectory() as made, contextlib.closing(Servers(Path(made))) as servers:
        cases: list[tuple[str, int, Callable[[], None]]] = [
            ("the fixture, for the first test", 1, partial(by_fixture, servers)),
            ("for each further test", 10 * rounds, partial(by_fixture, servers)),
            ("with `--strict`", 4 * rounds, partial(by_fixture, servers, "--strict")),
            ("with `--zones 3`", rounds, partial(by_fixture, servers, "--zones=3")),
            ("`stator local` as a new process", rounds, partial(by_command, Path(made))),
        ]
        return {name: timed(case, tries) for name, tries, case in cases}


def starts(commit: str, rounds: int) -> list[str]:
    """The two take turns, so that a busy machine slows both. The first round writes bytecode."""
    trees = {commit: tree_of(commit), "this tree": tree_of(None)}
    times: dict[str, list[float]] = {name: [] for name in trees}
    with tempfile.TemporaryDirectory() as made:
        for _ in range(1 + rounds):
            for name, tree in trees.items():
                server = of_tree(stator_single(), name, tree)
                server.start(Path(made))
                times[name].append(sum(given_nanoseconds(server)) / 1e6)
                server.stop()
    old, new = (each[1:] for each in times.values())
    ratio = statistics.median(ours / theirs for theirs, ours in zip(old, new, strict=True))
    rows = [
        [name, f"{min(each):,.0f}", f"{statistics.median(each):,.0f}"]
        for name, each in zip(trees, (old, new), strict=True)
    ]
    said = (
        "Milliseconds of processor from the start of `stator local` to its first answer. In the "
        f"middle of {rounds} rounds, this tree takes {ratio:.2f} of that of {commit}:"
    )
    return [said, *table(("", "least", "middle"), rows)]


def by_fixture(servers: Servers, *flags: str) -> None:
    ask(urlsplit(servers.start(flags).url).port or 0, SIGNER, "ListTables", {})
    servers.stop()


def by_command(parent: Path) -> None:
    server = stator_single()
    server.start(parent)
    server.stop()


def timed(case: Callable[[], None], tries: int) -> list[float]:
    times = []
    for _ in range(tries):
        began = time.perf_counter()
        case()
        times.append(1000 * (time.perf_counter() - began))
    return times


if __name__ == "__main__":
    main()
