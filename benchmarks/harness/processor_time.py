"""The CPU time that a server's processes were given, and a server of another tree."""

from __future__ import annotations

import contextlib
import sys
import time
from dataclasses import replace
from pathlib import Path

from harness.commits import import_path
from harness.servers import Server


def of_tree(stator: Server, name: str, tree: Path, python: str = sys.executable) -> Server:
    """`stator local` with the source of one working tree, or with the compiled build."""
    search = "PYTHONPATH=" + ":".join(map(str, import_path(tree)))
    words = ["env", search, python, "-m", "stator_node", *stator.words[1:]]
    return replace(stator, name=name, words=words)


def given_nanoseconds(server: Server) -> tuple[int, int]:
    """What a server, and the processes that it started, have been given of a processor so far."""
    assert server.process is not None
    return given_to(server.process.pid), sum(map(given_to, children_of(server.process.pid)))


def children_of(process_id: int) -> list[int]:
    children = []
    for status in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):  # It has ended meanwhile.
            if int(status.read_text().rpartition(")")[2].split()[1]) == process_id:
                children.append(int(status.parent.name))
    return sorted(children)


def given_to(process_id: int) -> int:
    """Nanoseconds of processor so far, with those of threads that have ended."""
    return time.clock_gettime_ns(~process_id << 3 | 2)  # Linux's `clock_getcpuclockid`
