"""RestoreTableFromBackup and RestoreTableToPointInTime: the source and the target.

DynamoDB's order (captured 2026-10): members, source, recovery, time, `overrides.py`, target.
"""

from __future__ import annotations

from stator_core.errors import (
    LimitExceededException,
    TableAlreadyExistsException,
    TableInUseException,
)
from stator_core.features.backups.requests import backup, overrides
from stator_core.features.backups.requests.members import invalid
from stator_core.json_types import Members
from stator_core.limits import RESTORES_MAX, TABLE_ARN_CHARACTERS_MAX
from stator_core.model.tables.arn import parse_resource_arn
from stator_core.model.tables.table import Table
from stator_core.requests.members.constraints import TABLE_ARN, Violations
from stator_core.requests.members.shapes import BOOLEAN, DOUBLE, STRING, Shape, Structure, check

TARGET: dict[str, Shape] = {"TargetTableName": STRING, **overrides.MEMBERS}
POINT: dict[str, Shape] = {
    "SourceTableArn": STRING,
    "SourceTableName": STRING,
    "UseLatestRestorableTime": BOOLEAN,
    "RestoreDateTime": DOUBLE,
}
BACKUP_SHAPE = Structure("RestoreTableFromBackupInput", {"BackupArn": STRING, **TARGET})
POINT_SHAPE = Structure("RestoreTableToPointInTimeInput", POINT | TARGET)


def parse_from_backup(body: Members) -> str:
    """Check RestoreTableFromBackup, and return the backup's ARN."""
    check(body, BACKUP_SHAPE)
    _of_target(body).raise_any()
    return backup.parse_arn(body)


def parse_to_point(body: Members, account: str, region: str) -> tuple[str, float | None]:
    """Return the source's name and the time to restore to, which is None for the latest."""
    check(body, POINT_SHAPE)
    violations = _of_target(body)
    name, arn, at = map(body.get, ("SourceTableName", "SourceTableArn", "RestoreDateTime"))
    if name is not None:
        violations.name("sourceTableName", name, both=True)
    violations.length("sourceTableArn", arn, 1, TABLE_ARN_CHARACTERS_MAX)
    violations.raise_any()
    if (name is None) == (arn is None):
        raise invalid("Must provide exactly one of: sourceTableArn, sourceTableName")
    if at is not None and body.get("UseLatestRestorableTime"):
        raise invalid(
            "Both RestoreDateTime and UseLatestRestorableTime cannot be set for point-in-time "
            "restore request. Please specify either RestoreDateTime time or UseLatestRestorableTime"
        )
    if at is None and not body.get("UseLatestRestorableTime"):
        raise invalid(
            "Either one of RestoreDateTime or UseLatestRestorableTime must be specified, but not "
            "both"
        )
    if any("WarmThroughput" in each for each in body.get("GlobalSecondaryIndexOverride", ())):
        raise invalid("WarmThroughput cannot be specified for an index of a restored table")
    if arn is None:
        return body["SourceTableName"], at
    if TABLE_ARN.fullmatch(arn) is None:
        raise invalid("Table ARN is invalid.")
    source = parse_resource_arn(arn)
    source.check_owner(account)
    if source.region != region and "SSESpecificationOverride" not in body:
        raise invalid("sseSpecificationOverride must be provided for cross-region restores")
    return source.table_name, at


def summary(source: Table, backup_arn: str | None, seconds: float) -> Members:
    """Return the RestoreSummary of the new table."""
    shown = {"SourceTableArn": source.arn, "RestoreDateTime": seconds, "RestoreInProgress": True}
    return shown if backup_arn is None else {"SourceBackupArn": backup_arn, **shown}


def check_target(existing: Table | None, running: int) -> None:
    if existing is not None:
        if existing.fill is None or (told := existing.fill.restore_summary) is None:
            raise TableAlreadyExistsException(f"Table already exists: {existing.name}")
        arn = told.get("SourceBackupArn")
        source = f"backup: {arn}" if arn else f"table: {told['SourceTableArn']}"
        raise TableInUseException(f"Table: {existing.name} is already being restored from {source}")
    if running >= RESTORES_MAX:
        raise LimitExceededException(
            f"Only {RESTORES_MAX} restore operations can be done simultaneously"
        )


def _of_target(body: Members) -> Violations:
    violations = Violations()
    violations.require("targetTableName", body.get("TargetTableName"))
    if "TargetTableName" in body:
        violations.name("targetTableName", body["TargetTableName"], both=True)
    overrides.collect(violations, body)
    return violations
