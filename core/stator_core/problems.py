"""What is wrong with a part of a pool that still answers.

A part that has died is found by its silence. A part that answers and gets nothing done must say so
itself, and says it as a `Problem`. Leadership, readiness, status, conditions and alerts all read
the same problems, so they never disagree about a part.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Any


class Cause(Enum):
    """The kinds of problem. Conditions use the values as reasons, and metrics as labels."""

    CLOCK_WRONG = "ClockWrong"
    DISK_HANGING = "DiskHanging"
    DISK_FULL = "DiskFull"
    FILE_DAMAGED = "FileDamaged"
    LINK_CUT = "LinkCut"
    OBJECT_STORE_FAILING = "ObjectStoreFailing"
    SUPERVISOR_RESIGNED = "SupervisorResigned"


@dataclass(frozen=True, slots=True)
class Problem:
    """One problem of one process. `detail` is a sentence for whoever is paged."""

    cause: Cause
    detail: str


def forbid_leading(problems: Iterable[Problem]) -> bool:
    """Whether a storage node with these problems should lead nothing that a well one could."""
    return any(each.cause in (Cause.CLOCK_WRONG, Cause.DISK_HANGING) for each in problems)


def to_json(problems: Iterable[Problem]) -> list[dict[str, str]]:
    return [{"cause": each.cause.value, "detail": each.detail} for each in problems]


def from_json(reported: Iterable[Mapping[str, Any]]) -> list[Problem]:
    """Leaves out the causes that only a later release knows."""
    known = {each.value: each for each in Cause}
    return [
        Problem(known[each["cause"]], each["detail"]) for each in reported if each["cause"] in known
    ]
