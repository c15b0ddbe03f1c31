"""`make bench-fixture`: what a test waits for the pytest fixture, beside starting a server itself.

Prints, and writes docs/performance.md.
"""

from __future__ import annotations

import contextlib
import statistics
import tempfile
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

from clusters import stator_single
from load import ask
from performance_page import Section, table
from servers import SIGNER
from stator_node.testing.servers import Servers


def main() -> None:
    section = Section("The pytest fixture", "make bench-fixture")
    with tempfile.TemporaryDirectory() as made, contextlib.closing(Servers(Path(made))) as servers:
        cases: list[tuple[str, int, Callable[[], None]]] = [
            ("the fixture, for the session's first test", 1, partial(by_fixture, servers)),
            ("for each further test", 50, partial(by_fixture, servers)),
            ("with `--strict`", 20, partial(by_fixture, servers, "--strict")),
            ("with `--zones 3`", 5, partial(by_fixture, servers, "--zones=3")),
            ("`stator local` as a new process", 5, partial(by_command, Path(made))),
        ]
        rows = [[name, str(tries), *timed(case, tries)] for name, tries, case in cases]
    lines = [
        "Milliseconds to start an empty server, get its first answer, and end it:",
        *table(("", "tries", "middle", "longest"), rows),
    ]
    print(*lines, sep="\n")
    section.write(lines)


def by_fixture(servers: Servers, *flags: str) -> None:
    ask(urlsplit(servers.start(flags).url).port or 0, SIGNER, "ListTables", {})
    servers.stop()


def by_command(parent: Path) -> None:
    server = stator_single()
    server.start(parent)
    server.stop()


def timed(case: Callable[[], None], tries: int) -> list[str]:
    times = []
    for _ in range(tries):
        began = time.perf_counter()
        case()
        times.append(1000 * (time.perf_counter() - began))
    return [f"{each(times):,.0f}" for each in (statistics.median, max)]


if __name__ == "__main__":
    main()
