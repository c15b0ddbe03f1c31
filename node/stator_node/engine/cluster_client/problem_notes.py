"""Carries the problems of processes that write no reports: gateways, supervisors, ended nodes.

Such a process adds a note to its requests for reports. Each storage node keeps the note for a
while, and repeats it in its own reports. So the leading supervisor learns of a problem as long as
one node reaches both, also from a gateway that lacks it and from a supervisor that stands by.

    a note   {"process", "seconds", "problems": [`PartProblem`, ...]}
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

from stator_core.problems import PartProblem, Problem
from stator_node import machine
from stator_node.engine.transport.frame_format import Hello
from stator_node.interfaces import Clock

Note = dict[str, Any]

NOTE: Final = "note"  # the member of a request for a report
NOTES: Final = "notes"  # the member of a report
RUNNING_SECONDS: Final = 8.0  # A process that runs asks each node every four seconds at least.
ENDED_SECONDS: Final = 360.0  # Kubernetes starts a failing pod again after five minutes at most.
NOTES_MAX: Final = 32  # Every report repeats them, and more would say nothing new.


def of_process(name: str, zone: str, problems: Iterable[Problem]) -> list[PartProblem]:
    """Add where they occur to a gateway's or supervisor's problems. `name` begins with its role."""
    place = name.partition("-")[0], machine.host_name(), zone, ""
    return [PartProblem(*place, each.cause.value, each.detail) for each in problems]


def of_running(hello: Hello, problems: Iterable[Problem]) -> Note:
    """Return a running process's note. A note without problems clears the previous one."""
    told = of_process(hello.sender_id, hello.zone, problems)
    return _note(hello.sender_id, RUNNING_SECONDS, told)


def of_ended_node(node_id: str, zone: str, problem: Problem | None) -> Note:
    """Return a note on why a storage node of this machine has ended. None clears the note."""
    place = "storage", machine.host_name(), zone, node_id
    told = [] if problem is None else [PartProblem(*place, problem.cause.value, problem.detail)]
    return _note(node_id, ENDED_SECONDS, told)


def _note(process: str, seconds: float, problems: list[PartProblem]) -> Note:
    return {"process": process, "seconds": seconds, "problems": [it.to_json() for it in problems]}


class ProblemNotes:
    """The notes that this process has received, each kept until it expires."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._notes: dict[str, tuple[float, list[PartProblem]]] = {}

    def take(self, note: Mapping[str, Any]) -> None:
        """Keep a note, in place of its process's previous one. Raises ValueError if malformed."""
        try:
            process, seconds = str(note["process"]), min(note["seconds"], ENDED_SECONDS)
            problems = [PartProblem.from_json(each) for each in note["problems"]]
        except (KeyError, TypeError) as error:
            raise ValueError(f"a note of problems cannot be read: {error!r}") from error
        self._drop_old()
        if not problems:
            self._notes.pop(process, None)
        elif process in self._notes or len(self._notes) < NOTES_MAX:
            self._notes[process] = self._clock.monotonic() + seconds, problems

    def report(self) -> dict[str, list[dict[str, str]]]:
        """Return the problems by process."""
        self._drop_old()
        return {name: [it.to_json() for it in told] for name, (_, told) in self._notes.items()}

    def _drop_old(self) -> None:
        if self._notes:
            now = self._clock.monotonic()
            self._notes = {name: each for name, each in self._notes.items() if each[0] > now}
