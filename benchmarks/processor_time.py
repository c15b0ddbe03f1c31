"""Processor time for an operation, Stator beside the yardstick: a figure that busy machines spare.

    python benchmarks/processor_time.py [--beside TREE] [--rounds 9] [--workload NAME] [--clients N]
                                        [--zones 3]

Operations in a second say little where others use the machine; what the server's threads were
given of a processor for each operation says more, and its least over many short rounds most. The
servers take turns within each round. `--beside` adds Stator of another working tree: a change is
compared with what was before it. With `--zones 3` the storage processes count too, and their
share is shown; the yardstick of three zones only puts and gets.
"""

from __future__ import annotations

import argparse
import contextlib
import shutil
import statistics
import sys
import tempfile
import time
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from clusters import ZONES, stator_zones, yardstick_zones
from load import Connections
from servers import ROOT, SIGNER, Server, servers
from workloads import (
    ITEMS,
    WORKLOADS,
    check,
    create_table,
    fill,
    item,
    prepare,
    requests,
    strong_read,
)

WARM_UP_SECONDS = 0.3
STRONG_READ = "strong read"
WORKLOADS_OF_ZONES = ("PutItem 1 KB", "GetItem 1 KB", STRONG_READ)


class Round(NamedTuple):
    """One turn of one server. Costs are microseconds for an operation."""

    cost: float
    storage_cost: float  # the part of it that storage processes took
    operations_per_second: float


def main() -> None:
    parser = argparse.ArgumentParser(description="Processor time for an operation")
    parser.add_argument("--beside", type=Path, help="another working tree, measured as well")
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--seconds", type=float, default=0.3, help="length of one turn")
    parser.add_argument("--workload", action="append", choices=[*WORKLOADS, STRONG_READ])
    parser.add_argument("--clients", action="append", type=int)
    parser.add_argument("--zones", type=int, choices=(1, ZONES), default=1)
    options = parser.parse_args()
    in_zones = options.zones == ZONES
    single = {server.name: server for server in servers()}
    stator = stator_zones() if in_zones else single["Stator"]
    yardstick = yardstick_zones() if in_zones else single["yardstick"]
    chosen = [yardstick, of_tree(stator, "Stator", ROOT)]
    if options.beside is not None:
        chosen.append(of_tree(stator, "beside", options.beside.resolve()))
    parent = Path(tempfile.mkdtemp(prefix="stator-processor-time-"))
    try:
        for server in chosen:
            server.start(parent)
            if in_zones:
                create_table(server.port, SIGNER, "items")
                fill(server.port, SIGNER, "items", map(item, range(ITEMS)))
            else:
                prepare(server.port, SIGNER)
                check(server.port, SIGNER)
        for workload in options.workload or (WORKLOADS_OF_ZONES if in_zones else WORKLOADS):
            signed = signed_requests(workload)
            for clients in options.clients or (16, 64):
                measure(chosen, workload, signed, clients, options)
    finally:
        for server in chosen:
            server.stop()
        shutil.rmtree(parent, ignore_errors=True)


def signed_requests(workload: str) -> list[bytes]:
    if workload == STRONG_READ:
        return [SIGNER.request(*strong_read(number)) for number in range(ITEMS)]
    return requests(workload, SIGNER)


def of_tree(stator: Server, name: str, tree: Path, python: str = sys.executable) -> Server:
    """`stator local` with the source of one working tree."""
    search = f"PYTHONPATH={tree / 'core'}:{tree / 'node'}"
    words = ["env", search, python, "-m", "stator_node", *stator.words[1:]]
    return replace(stator, name=name, words=words)


def measure(
    chosen: list[Server],
    workload: str,
    signed: list[bytes],
    clients: int,
    options: argparse.Namespace,
) -> None:
    """Measure one workload on all servers in turn, and print what each came to."""
    opened = {server.name: Connections(server.port, clients) for server in chosen}
    found: dict[str, list[Round]] = {server.name: [] for server in chosen}
    for server in chosen:
        opened[server.name].run(signed, WARM_UP_SECONDS)
    for _ in range(options.rounds):
        for server in chosen:
            before = given_nanoseconds(server)
            outcome = opened[server.name].run(signed, options.seconds)
            after = given_nanoseconds(server)
            if outcome.errors:
                sys.exit(f"{server.name} answered with errors: {outcome.first_error!r}")
            own, storage = (
                (late - early) / len(outcome.latencies) / 1000
                for early, late in zip(before, after, strict=True)
            )
            found[server.name].append(Round(own + storage, storage, outcome.operations_per_second))
    for connections in opened.values():
        connections.close()
    yardstick = found["yardstick"]
    for name, rounds in found.items():
        storage = statistics.median(each.storage_cost for each in rounds)
        share = f"{storage:5.1f} of it in storage, " if storage else ""
        print(
            f"{workload:20} {clients:4} clients {name:10} "
            f"{least(rounds):6.1f} us at least (x {least(rounds) / least(yardstick):.2f}), "
            f"{middle(rounds):6.1f} in the middle (x {middle(rounds) / middle(yardstick):.2f}), "
            f"{share}{statistics.median(each.operations_per_second for each in rounds):8,.0f}/s",
            flush=True,
        )


def least(rounds: list[Round]) -> float:
    return min(each.cost for each in rounds)


def middle(rounds: list[Round]) -> float:
    return statistics.median(each.cost for each in rounds)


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


if __name__ == "__main__":
    main()
