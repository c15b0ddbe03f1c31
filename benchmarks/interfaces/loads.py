"""The programs that send the load, and the sides that take turns with them."""

from __future__ import annotations

import os
import statistics
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import orjson

from harness.comparison import Missing, Run, Turn, on_generator_core, timed
from harness.load import Outcome
from harness.processor_time import children_of
from harness.servers import ACCESS_KEY, CACHE, SECRET
from interfaces.workloads import Table, Workload, prepare

GO_LOAD = CACHE / "go_load" / "go_load"
BY_GO = ("http", "unary", "stream")
BY_PYTHON = ("boto3", "async", "blocking")
OVER_HTTP = ("http", "boto3")
SETTLE_SECONDS = 0.05  # for the followers to apply what was written


@dataclass(frozen=True)
class Target:
    """A server that runs."""

    process_id: int
    port: int
    grpc_port: int


def started(run: Run, words: Sequence[str | Path]) -> subprocess.Popen[bytes]:
    """Start a program, which runs until the case ends."""
    key = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET}
    # The client is interpreted, as in its wheel, whichever build PYTHONPATH gives the servers.
    environment = os.environ | key | {"PYTHONPATH": ""}
    pipe = subprocess.PIPE
    process = subprocess.Popen(words, stdin=pipe, stdout=pipe, env=environment)
    run.stack.enter_context(process)
    run.stack.callback(process.kill)
    return process


def line_of(process: subprocess.Popen[bytes]) -> Any:
    assert process.stdout is not None
    if not (line := process.stdout.readline()):
        raise SystemExit(f"{process.args!r} has ended")
    return orjson.loads(line)


def go_load(run: Run) -> subprocess.Popen[bytes]:
    if not GO_LOAD.exists():
        raise Missing(f"no {GO_LOAD} (`make bench-interfaces` builds it, which needs Go)")
    with on_generator_core():
        return started(run, [GO_LOAD])


def python_program(run: Run, name: str) -> subprocess.Popen[bytes]:
    return started(run, [sys.executable, Path(__file__).with_name(name)])


@dataclass(frozen=True)
class Callers:
    """A side: so many callers of one program that send one workload by one interface."""

    program: subprocess.Popen[bytes]
    target: Target
    interface: str
    workload: Path
    count: int
    refilled: Table | None = None  # before each turn
    may_be_refused: bool = False

    def __call__(self, _clients: int, seconds: float) -> Turn:
        if self.refilled is not None:
            prepare(self.target.port, self.refilled)
        time.sleep(min(SETTLE_SECONDS, seconds))
        server = self.target.process_id
        return timed([server, *children_of(server)], lambda: self.send(seconds))

    def send(self, seconds: float) -> Outcome:
        self.begin(seconds)
        return self.outcome()

    def begin(self, seconds: float) -> None:
        turn = {
            "interface": self.interface,
            "port": self.target.port if self.interface in OVER_HTTP else self.target.grpc_port,
            "workload": str(self.workload),
            "callers": self.count,
            "seconds": seconds,
        }
        assert self.program.stdin is not None
        self.program.stdin.write(orjson.dumps(turn) + b"\n")
        self.program.stdin.flush()

    def outcome(self) -> Outcome:
        """Wait for the turn's end. A wrong answer ends the run."""
        found = line_of(self.program)
        if found["errors"]:
            raise SystemExit(f"{self.interface}: {found['errors']} errors: {found['first_error']}")
        if found["refusals"] and not self.may_be_refused:
            raise SystemExit(f"{self.interface}: the server refused {found['refusals']} requests")
        return Outcome(found["seconds"], sorted(found["latencies"]), 0, None, found["refusals"])


@dataclass(frozen=True)
class Bench:
    """One server, and the programs that load it."""

    run: Run
    target: Target
    go: subprocess.Popen[bytes]
    python: subprocess.Popen[bytes]
    folder: Path

    @classmethod
    def start(cls, run: Run, target: Target) -> Bench:
        folder = Path(run.stack.enter_context(tempfile.TemporaryDirectory()))
        return cls(run, target, go_load(run), python_program(run, "python_load.py"), folder)

    def saved(self, workload: Workload) -> Path:
        file = self.folder / f"{uuid.uuid4()}.json"
        file.write_bytes(orjson.dumps(workload))
        return file

    def callers(self, interface: str, workload: Path, count: int) -> Callers:
        program = self.python if interface in BY_PYTHON else self.go
        return Callers(program, self.target, interface, workload, count)

    def turns(self, *sides: Callers, length: float = 1.0) -> list[list[Turn]]:
        """The sides' turns, after one call of each caller that is not counted."""
        for side in sides:
            side(0, 0.0)
        return self.run.turns(*sides, length=length)


def microseconds(turns: Sequence[Turn]) -> float:
    """The CPU time of a request in all of the server's processes."""
    return statistics.median(sum(turn.microseconds) for turn in turns)


def rate(turns: Sequence[Turn]) -> float:
    return statistics.median(turn.outcome.operations_per_second for turn in turns)
