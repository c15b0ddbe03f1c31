"""Which facts of a status an object's record keeps, and when they replace that status. Pure.

A record is written before its status, so it is usually at least as far. If the pool's records are
older than the object, or it had none, the status is further. The one that is further counts.

The records of schedules and their Backups are not archived, because each run would store the whole
catalog again. So a Backup also has its ARN in the annotation `stator.dev/backup`.
"""

from __future__ import annotations

import json
from datetime import datetime
from typing import Final

from stator_operator.backups.backup_plan import GONE, NAME_REUSED, arn_of, policy_of
from stator_operator.backups.outcome import Outcome, status_of, succeeded
from stator_operator.backups.scheduled_plan import HAS_LEFT, has_left, history_of, schedule_of
from stator_operator.kubernetes.conditions import Condition, conditions_of, is_true
from stator_operator.kubernetes.kinds import Object
from stator_operator.object_records import ObjectRecord, claimed_identity

MESSAGE_CHARACTERS_MAX: Final = 1_000
_DERIVED: Final = ("conditions", "observedGeneration", "nextScheduleTime")


def subject(body: Object) -> str:
    """Return what cannot change in the spec. An object that differs in this is another one."""
    if body["kind"] != "Restore":
        return str(body["spec"]["tableName"])
    fixed = {name: each for name, each in body["spec"].items() if name != "cancel"}
    return json.dumps(fixed, sort_keys=True)


def is_archived(body: Object) -> bool:
    """Return whether an object's record belongs in the archive.

    That of a schedule or of its Backups does not. They change with each run, and a restored table
    starts new runs.
    """
    return "schedule" not in body["spec"] and schedule_of(body) is None


def facts_of(body: Object) -> Object:
    """Return the lasting part of the status, in the shape of an object, or nothing."""
    status = {name: it for name, it in body.get("status", {}).items() if name not in _DERIVED}
    if "percent" in status and succeeded(body) is None:  # The restore's job knows how far it is.
        status |= {"percent": 0, "items": 0}
    conditions = [
        {name: each[name] for name in ("type", "status", "reason")}
        | {"message": each["message"][:MESSAGE_CHARACTERS_MAX]}
        for each in sorted(conditions_of(body), key=lambda it: it["type"])
        if _is_lasting(each)
    ]
    if not status and not conditions:
        return {}
    return {"status": status | {"conditions": conditions}, "schedule": schedule_of(body)}


def to_record(body: Object, record: ObjectRecord) -> Object:
    """Return the facts of the status, and what a later object must know of the spec."""
    lasting = facts_of(body)
    if body["kind"] == "ScheduledBackup":
        return lasting | {"history": history_of(body, record)}
    if body["kind"] == "Backup" and lasting:
        left = {HAS_LEFT: True} if has_left(body, record) else {}
        return lasting | {"policy": policy_of(body, record), **left}
    return lasting


def undeleted_arn(record: ObjectRecord) -> str | None:
    """Return the backup that the earlier object's finalizer has deleted, if that ever ran."""
    earlier = record.earlier or {}
    return arn_of(earlier) if earlier.get("policy", {}).get("deletes") else None


def earlier_result(body: Object) -> Outcome:
    text = (
        f"nothing new was done, since this continues a {body['kind']} of this name that Kubernetes"
        " has lost: keep it if status.time is what you mean, or delete it and apply its manifest"
    )
    return Outcome((Condition("EarlierResult", True, "EarlierResult", text),))


def recalled(body: Object, record: ObjectRecord) -> Outcome:
    """Return the changes that bring the status as far as the record is."""
    own = facts_of(body)
    if _progress(body["kind"], record.facts) <= _progress(body["kind"], own):
        return Outcome()
    fields = dict.fromkeys(own.get("status", ())) | record.facts["status"]
    conditions = (
        Condition(each["type"], each["status"] == "True", each["reason"], each["message"])
        for each in fields.pop("conditions")
    )
    known = Outcome(tuple(conditions), fields)
    is_manifest = record.uid != record.identity and not claimed_identity(body)
    if is_manifest and "schedule" not in body["spec"]:  # Its author may have meant new work.
        return known.then(earlier_result(body))
    return known


def after(body: Object, outcome: Outcome, now: datetime) -> Object:
    return body if outcome == Outcome() else body | {"status": status_of(body, outcome, now)}


def as_first_created(body: Object, record: ObjectRecord) -> Object:
    """Return the object with the UID and the creation time that it first had.

    The planners' tokens and first runs follow from these two.
    """
    first = {"uid": record.identity, "creationTimestamp": record.created}
    return body | {"metadata": body["metadata"] | first}


def _is_lasting(condition: Object) -> bool:
    if condition["type"] == "Succeeded":
        return condition["status"] != "Unknown" and condition["reason"] not in (GONE, "Overdue")
    if condition["type"] == "Feasible":
        return bool(condition["status"] == "True")
    return condition["type"] in ("Continuous", NAME_REUSED)


def _progress(kind: str, facts: Object) -> tuple[int | str, ...]:
    status, has_ended = facts.get("status", {}), succeeded(facts) is not None
    if kind == "Backup":  # One that names a backup never comes to mean another.
        return "backupArn" in status, "backupArn" in status or has_ended
    if kind == "Restore":
        return has_ended, is_true(facts, "Feasible"), "percent" in status
    run = status.get("lastScheduleTime", "")
    return status.get("endedExports", 0), run, not status.get("running")
