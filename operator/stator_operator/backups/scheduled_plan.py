"""Which Backup a ScheduledBackup makes next, and which ones go. Pure.

Its Backups have its label and no owner, so they outlive it. A good one goes only when `history`
newer ones are good: failures never push the last good backups out. One that its pool does not find
may still be good, so it stays as long. An incomplete one pushes out no whole one.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from stator_core.features.operator_api.object_records import State
from stator_operator.backups.backup_plan import ANNOTATION, annotation, arn_of, is_gone, is_of_table
from stator_operator.backups.evidence import has_failed
from stator_operator.backups.outcome import Outcome, is_incomplete, succeeded
from stator_operator.backups.schedule import (
    check_not_in_future,
    not_running,
    overdue,
    running,
    runs,
)
from stator_operator.kubernetes.conditions import Condition, condition_of
from stator_operator.kubernetes.kinds import Object, is_ending, new_object
from stator_operator.object_records import ObjectRecord
from stator_operator.resources.custom_resource import GROUP

SCHEDULE_LABEL: Final = f"{GROUP}/scheduled-backup"
HAS_LEFT: Final = "has_left_schedule"  # the fact in a Backup's record
FAILURES_KEPT = 3


@dataclass(frozen=True, slots=True)
class ScheduledPlan:
    make: Object | None
    delete: list[Object]  # by their statuses, which `evidence.py` has yet to confirm
    kept: list[Object]  # the newest good ones, and the newest whole ones
    outcome: Outcome


def plan(body: Object, labelled: list[Object], now: datetime) -> ScheduledPlan:
    """Plan a ScheduledBackup. `labelled` has the Backups with its label. Raises Blocked."""
    spec, times = body["spec"], runs(body, now)
    check_not_in_future(body.get("status", {}).get("lastScheduleTime"), now)
    own = [
        each
        for each in sorted(labelled, key=_name)
        if each["spec"]["tableName"] == spec["tableName"] and not is_ending(each)
    ]
    ended = [each for each in own if succeeded(each) is not None]
    good = sorted(filter(succeeded, ended), key=_time)
    failed = [each for each in ended if has_failed(each)]
    fields: Object = {"nextScheduleTime": times.following, "lastBackup": None}
    if good:
        fields |= {"lastBackup": _name(good[-1]), "lastSuccessfulTime": _time(good[-1])}
    conditions = tuple(_as_it_ended(each) for each in ended[-1:])
    make = None if times.due is None else _backup(body, _name_of_run(body, times.due))
    unfinished = [each for each in own if succeeded(each) is None]
    if make is not None:
        if earlier := [each for each in unfinished if _name(each) != _name(make)]:
            make, conditions = None, (overdue(_said_by(earlier[0])),)
        else:
            fields["lastScheduleTime"] = times.due
    under_way = next(iter(unfinished), make)
    conditions += (not_running(times) if under_way is None else running(_said_by(under_way)),)
    whole = [each for each in good if not is_incomplete(each)][-spec["history"] :]
    delete = [each for each in good[: -spec["history"]] if each not in whole]
    delete += failed[:-FAILURES_KEPT]
    if len(whole) == spec["history"]:
        oldest_kept = _time(whole[0])
        delete += [each for each in ended if is_gone(each) and _time(each) < oldest_kept]
    kept = [each for each in good if each not in delete]
    return ScheduledPlan(make, delete, kept, Outcome(conditions, fields, times.seconds))


def history_of(body: Object, record: ObjectRecord) -> Object:
    """Return how many backups are `kept`, and the spec that was seen last.

    Only an edit lowers that number. A spec that was restored may be older than the backups.
    """
    asked, generation = body["spec"]["history"], body["metadata"]["generation"]
    seen = {"kept": asked, "asked": asked, "uid": record.uid, "generation": generation}
    last = record.facts.get("history", seen)
    is_edited = last["uid"] == record.uid and last["generation"] < generation
    if is_edited and asked != last["asked"]:
        return seen
    return seen | {"kept": max(asked, last["kept"])}


def history_withheld(body: Object, kept: int) -> Outcome:
    if kept == body["spec"]["history"]:
        return Outcome()
    text = (
        f"spec.history was {kept} before this object was restored, so {kept} backups are kept:"
        " change spec.history, or delete this object and apply its manifest to keep fewer"
    )
    return Outcome((Condition("Accepted", False, "ChangesWithheld", text),))


def schedule_of(backup: Object) -> str | None:
    name: str | None = backup["metadata"].get("labels", {}).get(SCHEDULE_LABEL)
    return name


def has_left(backup: Object, record: ObjectRecord) -> bool:
    """Return whether a person has ever removed the Backup's label, which a restore brings back."""
    is_removed = record.facts.get("schedule") and schedule_of(backup) is None
    return bool(is_removed or record.facts.get(HAS_LEFT))


def forgotten(body: Object, labelled: list[Object], records: list[ObjectRecord]) -> list[Object]:
    """Return its Backups that Kubernetes has lost. Nothing else would ever delete their backups."""
    present, lost = {_name(each) for each in labelled}, []
    for record in records:
        facts = record.facts
        is_own = facts.get("schedule") == _name(body) and is_of_table(arn_of(facts), body)
        if is_own and record.state is State.FORGOTTEN and record.name not in present:
            backup = _backup(body, record.name)
            backup["metadata"]["annotations"] = {ANNOTATION: annotation(backup, facts["status"])}
            lost.append(backup)
    return lost


def _as_it_ended(backup: Object) -> Condition:
    reason = condition_of(backup, "Succeeded")["reason"]
    return Condition("Succeeded", succeeded(backup), reason, _said_by(backup))


def _said_by(backup: Object) -> str:
    message = condition_of(backup, "Succeeded").get("message", "")
    return f"Backup {_name(backup)}: {message}".removesuffix(": ")


def _name_of_run(body: Object, due: str) -> str:
    """Return the name of a run's Backup.

    It has the run's time, so that no run is made twice and names sort by time.
    """
    return f"{_name(body)}-{re.sub('[^0-9]', '', due)}"


def _backup(body: Object, name: str) -> Object:
    metadata = {
        "name": name,
        "namespace": body["metadata"]["namespace"],
        "labels": {SCHEDULE_LABEL: _name(body)},
    }
    spec = {"tableName": body["spec"]["tableName"], "deletionPolicy": "Retain"}
    return new_object("Backup", metadata, spec=spec)


def _time(backup: Object) -> str:
    return str(backup["status"].get("time", ""))


def _name(body: Object) -> str:
    return str(body["metadata"]["name"])
