"""How `headline.py` measures: sides that take turns, and the lines that compare two of them.

A `Side` is one load on one server. A `Run` has the options, starts servers and ends them with the
case. Sides take turns, so that whatever else the machine does falls on all of them.
"""

from __future__ import annotations

import contextlib
import os
import statistics
import tempfile
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import zip_longest
from pathlib import Path
from typing import NamedTuple

from harness.clusters import ETCD_WARM_UP_SECONDS, Etcd
from harness.load import Connections, Outcome
from harness.processor_time import children_of, given_to, of_tree
from harness.servers import GENERATOR_CORE, STATOR, Server
from pages.performance_page import as_sum

WARM_UP_SECONDS = 0.15


class Turn(NamedTuple):
    outcome: Outcome
    microseconds: Sequence[float]  # of processor for a request: gateway or only process first


Side = Callable[[int, float], Turn]  # measures with so many clients for so many seconds


class Line(NamedTuple):
    """Two figures and their ratio."""

    case: str
    ratio: float
    aim: str
    figures: tuple[str, str]  # of what is measured, and of what it stands beside
    processor: tuple[Sequence[float], Sequence[float]] = ((), ())  # as in `Turn`
    spread: tuple[float, float] | None = None  # the least and the greatest ratio of a round

    def cells(self) -> list[str]:
        costs = map(as_sum, self.processor)
        return [self.case, f"{self.ratio:.2f}", self.aim, *self.figures, *costs]


class Missing(Exception):
    """A peer is not installed."""


@dataclass
class Run:
    """The options, and the servers of the case under way."""

    clients: int
    rounds: int
    seconds: float  # of one turn
    items: int  # of YCSB's table
    tree: Path | None
    folder: Path | None
    stack: contextlib.ExitStack = field(default_factory=contextlib.ExitStack)

    def start(self, server: Server, *flags: str) -> Server:
        """A copy of the server with these flags too, running until the case ends."""
        if not server.needs.exists():
            raise Missing(f"no {server.needs} (`make peers` builds it)")
        server = replace(server, words=[*server.words, *flags])
        if self.tree is not None and server.needs == STATOR:
            server = of_tree(server, server.name, self.tree.resolve())
        parent = self._new_folder()
        self.stack.callback(server.stop)
        server.start(parent)
        return server

    def start_etcd(self) -> Etcd:
        if why := Etcd.missing():
            raise Missing(why)
        etcd, parent = Etcd(), self._new_folder()
        self.stack.callback(etcd.stop)
        etcd.start(parent)
        return etcd

    def turns(self, *sides: Side, clients: int = 0, length: float = 1.0) -> list[list[Turn]]:
        """The turns of each side. `length` is a multiple of the usual one. Ends at an error."""
        found: list[list[Turn]] = [[] for _ in sides]
        with on_generator_core():
            for _ in range(self.rounds):
                for side, turns in zip(sides, found, strict=True):
                    turns.append(side(clients or self.clients, length * self.seconds))
                    if (outcome := turns[-1].outcome).errors:
                        raise SystemExit(f"{outcome.errors} errors: {outcome.first_error!r}")
        return found

    def _new_folder(self) -> Path:
        folder = tempfile.TemporaryDirectory(prefix="stator-bench-", dir=self.folder)
        return Path(self.stack.enter_context(folder))


@contextlib.contextmanager
def on_generator_core() -> Iterator[None]:
    """Start no server within: it would inherit the one core."""
    before = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {GENERATOR_CORE} & before or before)
    try:
        yield
    finally:
        os.sched_setaffinity(0, before)


@dataclass
class Load:
    """A side in a closed loop. Each turn goes on in `requests` where the last one ended."""

    server: Server
    requests: list[bytes]
    warm_up: float = WARM_UP_SECONDS
    settle: Callable[[], object] = lambda: None  # waits for the work that a turn leaves behind
    others: Sequence[Server] = ()  # whose CPU time is shown too

    def __call__(self, clients: int, seconds: float) -> Turn:
        processes = [pid for each in (self.server, *self.others) for pid in processes_of(each)]
        with contextlib.closing(Connections(self.server.port, clients)) as opened:
            self._send(opened, self.warm_up)
            turn = timed(processes, lambda: self._send(opened, seconds))
        self.settle()
        return turn

    def _send(self, opened: Connections, seconds: float) -> Outcome:
        outcome = opened.run(self.requests, seconds)
        sent = (len(outcome.latencies) + outcome.cancelled) % len(self.requests)
        self.requests = self.requests[sent:] + self.requests[:sent]
        return outcome


def etcd_side(etcd: Etcd, operation: str) -> Side:
    def turn(clients: int, seconds: float) -> Turn:
        members = [each.pid for each in etcd.processes]
        outcome, used = timed(members, lambda: etcd.measure(operation, clients, seconds))
        counted = seconds / (seconds + ETCD_WARM_UP_SECONDS)
        return Turn(outcome, [each * counted for each in used])

    return turn


def processes_of(server: Server) -> list[int]:
    assert server.process is not None
    return [server.process.pid, *children_of(server.process.pid)]


def timed(processes: Sequence[int], send: Callable[[], Outcome]) -> Turn:
    before = [given_to(each) for each in processes]
    outcome = send()
    used = (given_to(each) - was for each, was in zip(processes, before, strict=True))
    return Turn(outcome, [each / max(1, len(outcome.latencies)) / 1000 for each in used])


def by_rate(case: str, aim: str, turns: Sequence[Turn], beside: Sequence[Turn]) -> Line:
    return _line(case, aim, turns, beside, lambda it: it.operations_per_second, "{:,.0f}/s")


def by_p50(case: str, aim: str, turns: Sequence[Turn], beside: Sequence[Turn]) -> Line:
    return _line(case, aim, turns, beside, lambda it: it.percentile_ms(50), "{:.1f} ms")


def _line(
    case: str,
    aim: str,
    turns: Sequence[Turn],
    beside: Sequence[Turn],
    figure: Callable[[Outcome], float],
    form: str,
) -> Line:
    own, other = ([figure(turn.outcome) for turn in side] for side in (turns, beside))
    line = of_pairs(case, aim, [*zip(own, other, strict=True)], form)
    return line._replace(processor=(processor_of(turns), processor_of(beside)))


def of_pairs(case: str, aim: str, pairs: Sequence[tuple[float, float]], form: str) -> Line:
    """The ratio is that of the two medians, so it agrees with the figures that are shown."""
    own, other = (statistics.median(each) for each in zip(*pairs, strict=True))
    ratios, figures = [a / b for a, b in pairs], (form.format(own), form.format(other))
    return Line(case, own / other, aim, figures, spread=(min(ratios), max(ratios)))


def processor_of(turns: Sequence[Turn]) -> list[float]:
    """The median for each process. A worker may be there in some turns only."""
    columns = zip_longest(*(turn.microseconds for turn in turns), fillvalue=0.0)
    return [statistics.median(each) for each in columns]
