"""What is wrong with a part of a pool that still answers.

A part that has died is found by its silence. A part that answers and gets nothing done must say so
itself, and says it as a `Problem`. Leadership, readiness, status, conditions and alerts all read
the same problems, so they never disagree about a part.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, fields
from enum import Enum
from typing import Any

from stator_core.exposition import Family, Reading, by

# How the last line of a storage node begins, if an earlier release has shut it out for good.
NODE_EXCLUDED = "NodeExcluded: "


class Cause(Enum):
    """The kinds of problem. Conditions use the values as reasons, and metrics as labels."""

    CHECK_OVERDUE = "CheckOverdue"
    CHECK_UNDECIDED = "CheckUndecided"
    CLOCK_WRONG = "ClockWrong"
    COLLECTION_TOO_LARGE = "CollectionTooLarge"
    DISK_HANGING = "DiskHanging"
    DISK_SLOW = "DiskSlow"
    DISK_FULL = "DiskFull"
    FILE_DAMAGED = "FileDamaged"
    KEY_TOO_HOT = "KeyTooHot"
    LINK_CUT = "LinkCut"
    MESSAGE_TOO_LARGE = "MessageTooLarge"
    OBJECT_STORE_FAILING = "ObjectStoreFailing"
    SUPERVISOR_RESIGNED = "SupervisorResigned"
    VOLUME_REWOUND = "VolumeRewound"
    VOLUME_SEALED = "VolumeSealed"
    VOLUME_SUPERSEDED = "VolumeSuperseded"


@dataclass(frozen=True, slots=True)
class Problem:
    """One problem of one process. `detail` is a sentence for whoever is paged."""

    cause: Cause
    detail: str


def forbid_leading(problems: Iterable[Problem]) -> bool:
    """Return whether a storage node with these problems should leave leading to healthy ones."""
    causes = Cause.CLOCK_WRONG, Cause.DISK_HANGING, Cause.DISK_SLOW, Cause.VOLUME_REWOUND
    return any(each.cause in causes for each in problems)


def to_json(problems: Iterable[Problem]) -> list[dict[str, str]]:
    return [{"cause": each.cause.value, "detail": each.detail} for each in problems]


_CAUSES = {each.value: each for each in Cause}


def from_json(reported: Iterable[Mapping[str, Any]]) -> list[Problem]:
    """Read reported problems, leaving out the causes that only a newer version knows."""
    return [
        Problem(_CAUSES[it["cause"]], it["detail"]) for it in reported if it["cause"] in _CAUSES
    ]


@dataclass(frozen=True, slots=True)
class PartProblem:
    """A problem with the part of the pool that has it, as status, conditions and console show it.

    `part` is `storage`, `gateway`, `cache` or `supervisor`. `pod` is the name of its machine, and
    `node_id` is empty unless it is a storage node. `cause` is text, so that a cause of a later
    release is shown too.
    """

    part: str
    pod: str
    zone: str
    node_id: str
    cause: str
    detail: str

    @classmethod
    def from_json(cls, told: Mapping[str, Any]) -> PartProblem:
        """Read a problem from JSON. Raises KeyError."""
        return cls(*(str(told[each.name]) for each in fields(cls)))

    def to_json(self) -> dict[str, str]:
        return asdict(self)

    @property
    def where(self) -> str:
        """Where the problem is, such as `storage pod music-a-0 in zone-1`."""
        return f"{self.part} pod {self.pod}" + (f" in {self.zone}" if self.zone else "")

    @property
    def headline(self) -> str:
        return f"{self.cause} at {self.where}"


def family(problems: Iterable[Problem]) -> Family:
    """Return the metric of one process, with a series for every cause."""
    present = {each.cause for each in problems}
    return family_of(by("cause", {each.value: int(each in present) for each in Cause}))


def family_of(samples: Iterable[Reading]) -> Family:
    return Family("stator_problem", "gauge", "1 while a process has this problem", samples)
