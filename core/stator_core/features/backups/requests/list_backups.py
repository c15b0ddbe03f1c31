"""ListBackups: one page, the oldest first. The order of its refusals is UNCONFIRMED."""

from __future__ import annotations

from collections.abc import Iterable

from stator_core.errors import ValidationException
from stator_core.features.backups.requests.backup import Backup
from stator_core.features.backups.requests.members import LAST_SECOND, in_milliseconds, invalid
from stator_core.json_types import Members
from stator_core.limits import (
    BACKUP_ARN_CHARACTERS_MAX,
    BACKUP_ARN_CHARACTERS_MIN,
    LIST_BACKUPS_LIMIT_MAX,
)
from stator_core.model.tables.arn import parse_dated_arn
from stator_core.model.values.rules import INVALID
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import DOUBLE, INTEGER, STRING, Structure, check
from stator_core.requests.tables.members import read_table_name

SHAPE = Structure(
    "ListBackupsInput",
    {
        "TableName": STRING,
        "Limit": INTEGER,
        "TimeRangeLowerBound": DOUBLE,
        "TimeRangeUpperBound": DOUBLE,
        "ExclusiveStartBackupArn": STRING,
        "BackupType": STRING,
    },
)
BACKUP_TYPE = ("ALL", "AWS_BACKUP", "USER", "SYSTEM")


def answer(body: Members, backups: Iterable[Backup], account: str, region: str) -> Members:
    check(body, SHAPE)
    table_name = read_table_name(body) if "TableName" in body else None
    kind, limit = body.get("BackupType", "USER"), body.get("Limit", LIST_BACKUPS_LIMIT_MAX)
    start, violations = body.get("ExclusiveStartBackupArn"), Violations()
    violations.enum("backupType", kind, BACKUP_TYPE)
    violations.range("limit", limit, 1, LIST_BACKUPS_LIMIT_MAX)
    violations.length(
        "exclusiveStartBackupArn", start, BACKUP_ARN_CHARACTERS_MIN, BACKUP_ARN_CHARACTERS_MAX
    )
    violations.raise_any()
    lower = in_milliseconds(body.get("TimeRangeLowerBound", 0))
    upper = in_milliseconds(body.get("TimeRangeUpperBound", LAST_SECOND))
    if lower > upper:
        raise ValidationException(
            f"{INVALID}Time range lower bound must be less than or equal to upper bound"
        )
    chosen = [each for each in backups if table_name in (None, each.pin.table.name)]
    # A page may end with a backup of any Region: all Regions are one.
    if start is not None and all(each.arn != start for each in chosen):
        _check_start(start, table_name, account, region)
    chosen = [
        each
        for each in chosen
        if kind in ("ALL", each["BackupType"])
        and lower <= in_milliseconds(each["BackupCreationDateTime"]) < upper
        and _place(each.arn) > _place(start or "")
    ]
    chosen.sort(key=lambda each: _place(each.arn))
    page: Members = {"BackupSummaries": [each.summary() for each in chosen[:limit]]}
    if len(chosen) > limit:
        page["LastEvaluatedBackupArn"] = chosen[limit - 1].arn
    return page


def _place(arn: str) -> tuple[str, str]:
    return arn.rpartition("/")[2], arn


def _check_start(text: str, table_name: str | None, account: str, region: str) -> None:
    arn, supplied = parse_dated_arn(text, "backup"), "The supplied ExclusiveStartBackupArn"
    if arn is None or not arn.is_valid:
        raise invalid(f"{supplied} is not a valid backup arn")
    if arn.region != region:
        raise invalid(f"{supplied} does not match the region")
    if arn.account != account:
        raise invalid(f"{supplied} does not match the account")
    if table_name not in (None, arn.table_name):
        raise invalid(f"{supplied} does not match the table name predicate")
