"""Judges the last hour from the minutes of usage: what clients have felt, and what has been wrong.

A few failures are no problem, because SDKs retry. Many are one, but only while they are recent.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from stator_core.json_types import Members
from stator_core.model import samples
from stator_core.model.samples import UNLISTED, Point, Sample

MINUTE: Final = 60
HOUR: Final = 3_600
FAILURES_MIN: Final = 10
SHARE_MIN: Final = 0.05

SERVED: Final = "SuccessfulRequestLatency"
SHED: Final = f"{UNLISTED}ShedRequests"
INCIDENT: Final = f"{UNLISTED}IncidentSeconds"
# The metrics that count failed requests, with the names of their findings.
FAILURES: Final = {
    "ThrottledRequests": "TableThrottled",
    SHED: "GatewaysOverloaded",
    "SystemErrors": "TableRequestsFail",
}

Minutes = Sequence[tuple[int, Point]]  # oldest first, in epoch seconds


def hour_start(now: float) -> int:
    return int(now - HOUR) // MINUTE * MINUTE


def recent_start(now: float) -> int:
    """The present minute may have just begun, so the one before it counts too."""
    return (int(now) // MINUTE - 1) * MINUTE


def incident_sample(name: str, where: str, seconds: float, now: float) -> Sample:
    """Its least and greatest values are times, so a sum of points has the first and the last."""
    return samples.series(INCIDENT, Name=name, Where=where), Point(1, seconds, now, now)


def incident(name: str, where: str, minutes: Minutes, now: float) -> Members:
    return {
        "Name": name,
        "Where": where,
        "Seconds": round(sum(point.total for _, point in minutes)),
        "SecondsAgo": max(0, round(now - minutes[-1][1].most)),
    }


def failure(name: str, where: str, failed: Minutes, served: int, now: float) -> Members:
    """`served` counts the like requests that have succeeded since `recent_start`."""
    recent = number_in((at, point) for at, point in failed if at >= recent_start(now))
    return {
        "Name": name,
        "Where": where,
        "Count": number_in(failed),
        "SecondsAgo": max(0, round(now - failed[-1][0] - MINUTE)),
        "RecentCount": recent,
        "RecentlyServed": served,
        "IsProblem": recent >= max(FAILURES_MIN, SHARE_MIN * (recent + served)),
    }


def number_in(minutes: Iterable[tuple[int, Point]]) -> int:
    return sum(point.number for _, point in minutes)
