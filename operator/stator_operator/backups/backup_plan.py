"""Plans a Backup: the request to the supervisor, and the status from its answer. Pure."""

from __future__ import annotations

import re
from typing import Final

from stator_core.model.tables.arn import parse_dated_arn
from stator_core.times import time_text
from stator_operator.backups.outcome import (
    UNDER_WAY_SECONDS,
    Blocked,
    Outcome,
    completed,
    succeeded,
)
from stator_operator.kubernetes.conditions import Condition, condition_of
from stator_operator.kubernetes.kinds import Object
from stator_operator.object_records import ObjectRecord
from stator_operator.resources.custom_resource import GROUP

FINALIZER: Final = f"{GROUP}/backup"
GONE: Final = "BackupGone"
NAME_REUSED: Final = "NameReused"
NAME_CHARACTERS_MIN = 3  # of DynamoDB's BackupName
# NAMESPACE/NAME POOL TIME ARN. A copy of the object names its backup even if the pool is lost.
ANNOTATION: Final = f"{GROUP}/backup"
_ANNOTATED: Final = ("pool", "time", "backupArn")
_ANNOTATION_FORM: Final = re.compile(r"(\S+) ((?:[-a-z0-9]+/)?[-a-z0-9]+) ([-0-9T:.]+Z) (\S+)")
_UNKNOWN_COPY: Final = (
    "this object was restored, and its pool does not know which backup it meant: restore from a"
    " backupArn of `kubectl stator backups`, or delete it and apply its manifest for a new backup"
)
UNKNOWN_COPY: Final = Outcome((Condition("Succeeded", False, GONE, _UNKNOWN_COPY),))


def arn_of(body: Object) -> str | None:
    arn: str | None = body.get("status", {}).get("backupArn")
    return arn


def is_of_table(arn: str | None, body: Object) -> bool:
    parsed = parse_dated_arn(arn or "", "backup")
    return parsed is not None and parsed.table_name == body["spec"]["tableName"]


def annotation(body: Object, status: Object) -> str:
    return " ".join((_full_name(body), *(status.get(each, "") for each in _ANNOTATED)))


def from_annotation(body: Object) -> Outcome:
    """Return what a lost status said. A copy under another name or table is a new Backup."""
    found = _ANNOTATION_FORM.fullmatch(body["metadata"].get("annotations", {}).get(ANNOTATION, ""))
    if arn_of(body) or not (found and found[1] == _full_name(body) and is_of_table(found[4], body)):
        return Outcome()
    return Outcome(fields=dict(zip(_ANNOTATED, found.groups()[1:], strict=True)))


def name_reused(earlier: list[Object], arn: str) -> Outcome:
    """Return a condition if one of the `earlier` statuses of this name had another backup.

    A manifest may be meant as a new backup, or as one of those.
    """
    if not (others := [each for each in earlier if each.get("backupArn", arn) != arn]):
        return Outcome()
    text = (
        f"this is a new backup. An earlier one of this name was of {others[-1].get('time')}: if"
        f" that is meant and was retained, restore from the backupArn {others[-1]['backupArn']}"
    )
    return Outcome((Condition(NAME_REUSED, True, NAME_REUSED, text),))


def namesakes(body: Object, pool: str, summaries: list[Object]) -> list[Outcome]:
    """Return the outcome for each complete backup of this name among ListBackups' `summaries`."""
    return [
        outcome(pool, {"BackupDetails": each})
        for each in summaries
        if (each["BackupName"], each["BackupStatus"]) == (request(body)["BackupName"], "AVAILABLE")
    ]


def _full_name(body: Object) -> str:
    return f"{body['metadata']['namespace']}/{body['metadata']['name']}"


def is_gone(body: Object) -> bool:
    """Return whether the pool no longer has the backup.

    It may come back, because a supervisor that has lost its record finds its backups again.
    """
    return condition_of(body, "Succeeded").get("reason") == GONE


def takes_backup_along(body: Object) -> bool:
    return bool(body["spec"]["deletionPolicy"] == "Delete")


def policy_of(body: Object, record: ObjectRecord) -> Object:
    """Return whether the object `deletes` its backup, and the spec that was seen last.

    Only an edit turns Retain into Delete. A spec that was restored may be older than that Retain.
    """
    asked, own = takes_backup_along(body), body["metadata"]
    seen = {"deletes": asked, "asked": asked, "uid": own["uid"], "generation": own["generation"]}
    last = record.facts.get("policy", seen)
    is_edited = last["uid"] == own["uid"] and last["generation"] < own["generation"]
    if is_edited and asked != last["asked"]:
        return seen
    return seen | {"deletes": asked and last["deletes"]}


def policy_withheld(body: Object, record: ObjectRecord) -> Outcome:
    if policy_of(body, record)["deletes"] == takes_backup_along(body):
        return Outcome()
    text = (
        "spec.deletionPolicy was Retain before this object was restored, so its backup stays when"
        " it is deleted: set Retain, and then Delete again if the backup is to go"
    )
    return Outcome((Condition("Accepted", False, "ChangesWithheld", text),))


def request(body: Object) -> Object:
    """Return the body of StatorCreateBackup. If it is sent twice, it makes one backup."""
    return {
        "TableName": body["spec"]["tableName"],
        "BackupName": body["metadata"]["name"].ljust(NAME_CHARACTERS_MIN, "_"),
        "ClientToken": body["metadata"]["uid"],
    }


def blocked(body: Object, held: Blocked) -> Outcome:
    """Return the outcome if the pool says nothing of the backup.

    One that has ended needs no pool.
    """
    if held.error == "BackupNotFoundException":
        text = (
            "its pool does not have it. A Restore still finds it if `kubectl stator backups` lists"
            " it. For a new backup, delete this object and apply its manifest"
        )
        return Outcome((Condition("Succeeded", False, GONE, text),))
    if succeeded(body) is not None:
        return Outcome()
    if held.error == "ValidationException":
        return Outcome((Condition("Succeeded", False, "Failed", held.message),))
    return held.outcome()


def outcome(pool: str, answer: Object) -> Outcome:
    """Return the outcome for a supervisor's answer.

    `answer` has DynamoDB's BackupDetails, and says what an unfinished backup waits for.
    """
    details = answer["BackupDetails"]
    fields = {
        "pool": pool,
        "backupArn": details["BackupArn"],
        "time": time_text(details["BackupCreationDateTime"]),
        "sizeBytes": details.get("BackupSizeBytes"),
    }
    if details["BackupStatus"] == "AVAILABLE":
        return Outcome((completed(details),), fields)
    text = answer.get("Message", f"if this lasts, see the condition Archiving of pool {pool}")
    reason = answer["Trouble"]["Reason"] if "Trouble" in answer else "Copying"
    return Outcome((Condition("Succeeded", None, reason, text),), fields, UNDER_WAY_SECONDS)
