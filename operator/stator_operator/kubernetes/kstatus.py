"""Derives the conditions `Stalled` and `Reconciling`, which Flux and Helm read through kstatus.

kstatus takes an object for failed if it is `Stalled`. It takes it for in progress if it is
`Reconciling`, if `Ready` is not true, or if `observedGeneration` is behind. Any other object counts
as done. The chart's checks for Argo CD read the same conditions. Pure.

Invariant: an object has at most one of the two, and only while it is true.

The CRDs give a new object a default status, or kstatus would take it for done. A suspended object
is not `Ready`, because scripts wait for that to mean that it serves.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from typing import Final

from stator_core.times import time_text
from stator_operator.kubernetes.conditions import (
    Condition,
    condition_of,
    conditions_of,
    is_true,
    merged,
)
from stator_operator.kubernetes.kinds import Object

STALLED: Final = "Stalled"
RECONCILING: Final = "Reconciling"
STORAGE_READY: Final = "StorageReady"  # of a Table with a pool of its own

# Objects that are applied together arrive in any order, and Flux gives up at the first failure.
# So one that only lacks another is given this long.
DEPENDENCY_SECONDS: Final = 60
_LACKS_DEPENDENCY: Final = frozenset(
    {
        *("PoolUnknown", "TableUnknown", "BackupUnknown", "ServiceUnknown", "DependencyUnknown"),
        *("SecretUnusable", "ServiceAccountMissing", "GatewayCertificateMissing", "RoleLacksRule"),
        "DependencyInvalid",  # It may be the dependency that lacks another.
        "RestoreIncomplete",
        *(
            "NoStream",
            "NoArchive",
            "NoRegion",
            "RecoveryOff",
            "NamespaceNotAllowed",
            "TargetNotAllowed",
        ),
    }
)
# Why a condition outside `_deciding_types` is false until a person acts.
_NEEDS_A_PERSON: Final = frozenset(
    {
        *("StepRefused", "InvalidAutoScaling", "NotProvisioned"),  # Tables
        *("PodRefuses", "ObjectRefused", "Expired"),  # Caches and AccessKeys
        *("TablesDiffer", "HasItems", "NotEmpty", "AnotherGlobalTable", "WrongRegion", "NotListed"),
        *("RegionNameInUse", "ReplicaMissing", "GivenUp", "TooOld", "Diverged", "LogLost", "Ended"),
        *("LossNotAccepted", "Incomplete", "OnlyFullCopy", "NotDeleted", "TableUnknown"),
    }
)
# With these, a GlobalTable has the Regions that its spec asks for, though it is not Replicating.
_REGIONS_AS_WANTED: Final = frozenset({"Alone", "Paused", "PausedThere", "Lagging", "ClockSkew"})


def with_summary(body: Object, status: Object, now: datetime) -> Object:
    """Return the object's new status with the one of the two conditions that it needs, if any."""
    if (summary := _summary(body | {"status": status}, now)) is None:
        return status
    generation = body["metadata"]["generation"]
    added = merged((summary,), conditions_of(body), generation, time_text(now))
    # A reconcile that was refused early has seen this generation too. kstatus looks there first.
    return status | {"observedGeneration": generation, "conditions": status["conditions"] + added}


def _summary(body: Object, now: datetime) -> Condition | None:
    if is_true(body, "Succeeded") and not _is_schedule(body):
        return None
    failures = list(_failures(body))
    for each in failures:
        seconds = (now - datetime.fromisoformat(each["lastTransitionTime"])).total_seconds()
        if each["reason"] not in _LACKS_DEPENDENCY or seconds >= DEPENDENCY_SECONDS:
            return Condition(STALLED, True, each["reason"], each["message"])
    if condition_of(body, "Ready") and not is_true(body, "Ready"):
        return None  # kstatus reads that as in progress.
    cause = next(iter((*failures, *_unfinished(body))), None)
    return (
        None if cause is None else Condition(RECONCILING, True, cause["reason"], cause["message"])
    )


def _is_schedule(body: Object) -> bool:
    """Return whether the object is a schedule.

    Like a CronJob, that is done once it is accepted, however its runs go.
    """
    return "schedule" in body.get("spec", {})


def _deciding_types(body: Object) -> tuple[str, ...]:
    """Return the conditions that mean a failure while false, and progress while unknown."""
    if _is_schedule(body):
        return ("Accepted",)
    return "Accepted", "Feasible", "Succeeded", STORAGE_READY


def _failures(body: Object) -> Iterator[Object]:
    for each in conditions_of(body):
        if each["status"] == "False":
            if each["type"] in _deciding_types(body) or each["reason"] in _NEEDS_A_PERSON:
                yield each


def _unfinished(body: Object) -> Iterator[Object]:
    for each in conditions_of(body):
        match each["type"], each["status"]:
            case "Progressing", "True" if not _is_schedule(body):
                yield each
            case "Replicating", "False" | "Unknown" if each["reason"] not in _REGIONS_AS_WANTED:
                yield each
            case ("Upgrading", "True") | ("CredentialsReady", "False" | "Unknown"):
                yield each
            case type_, "Unknown" if type_ in _deciding_types(body):
                yield each
