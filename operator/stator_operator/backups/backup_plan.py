"""Plans a Backup: the request to the supervisor, and the status from its answer. Pure."""

from __future__ import annotations

from typing import Final

from stator_core.times import time_text
from stator_operator.backups.outcome import UNDER_WAY_SECONDS, Blocked, Outcome, succeeded
from stator_operator.kubernetes.conditions import Condition, condition_of
from stator_operator.kubernetes.kinds import Object
from stator_operator.resources.custom_resource import GROUP

FINALIZER: Final = f"{GROUP}/backup"
GONE: Final = "BackupGone"
NAME_CHARACTERS_MIN = 3  # of DynamoDB's BackupName


def arn_of(body: Object) -> str | None:
    arn: str | None = body.get("status", {}).get("backupArn")
    return arn


def is_gone(body: Object) -> bool:
    """It may come back: a supervisor that has lost its record finds its backups again."""
    return condition_of(body, "Succeeded").get("reason") == GONE


def takes_backup_along(body: Object) -> bool:
    return bool(body["spec"]["deletionPolicy"] == "Delete")


def request(body: Object) -> Object:
    """The body of StatorCreateBackup. Asked twice, it makes one backup."""
    return {
        "TableName": body["spec"]["tableName"],
        "BackupName": body["metadata"]["name"].ljust(NAME_CHARACTERS_MIN, "_"),
        "ClientToken": body["metadata"]["uid"],
    }


def blocked(body: Object, held: Blocked) -> Outcome:
    """What it means that the pool says nothing of the backup. One that has ended needs no pool."""
    if held.error == "BackupNotFoundException":
        text = "its pool has it no more: `kubectl stator backups` lists what the store has"
        return Outcome((Condition("Succeeded", False, GONE, text),))
    if succeeded(body) is not None:
        return Outcome()
    if held.error == "ValidationException":
        return Outcome((Condition("Succeeded", False, "Failed", held.message),))
    return held.outcome()


def outcome(pool: str, answer: Object) -> Outcome:
    """`answer` has DynamoDB's BackupDetails, and says what an unfinished backup waits for."""
    details = answer["BackupDetails"]
    fields = {
        "pool": pool,
        "backupArn": details["BackupArn"],
        "time": time_text(details["BackupCreationDateTime"]),
        "sizeBytes": details.get("BackupSizeBytes"),
    }
    if details["BackupStatus"] == "AVAILABLE":
        return Outcome((Condition("Succeeded", True, "Completed"),), fields)
    # The supervisor of an earlier release gives no cause.
    text = answer.get("Message", f"if this lasts, see the condition Archiving of pool {pool}")
    reason = answer["Trouble"]["Reason"] if "Trouble" in answer else "Copying"
    return Outcome((Condition("Succeeded", None, reason, text),), fields, UNDER_WAY_SECONDS)
