"""DescribeContinuousBackups, UpdateContinuousBackups, and the times of a window.

Invariant: both times that a client is shown can be restored, also with their fractions cut off.
"""

from __future__ import annotations

from stator_core.clock import last_stamp_at, milliseconds_of
from stator_core.errors import InvalidRestoreTimeException, PointInTimeRecoveryUnavailableException
from stator_core.features.backups.archive.timelines import Moment, Window
from stator_core.features.backups.requests.members import (
    Members,
    in_milliseconds,
    invalid,
    shown_time,
)
from stator_core.limits import RECOVERY_DAYS_MAX
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import BOOLEAN, INTEGER, STRING, Structure, check
from stator_core.requests.tables.members import read_table_name

SPECIFICATION = "PointInTimeRecoverySpecification"
DESCRIBE_SHAPE = Structure("DescribeContinuousBackupsInput", {"TableName": STRING})
UPDATE_SHAPE = Structure(
    "UpdateContinuousBackupsInput",
    {
        "TableName": STRING,
        SPECIFICATION: Structure(
            SPECIFICATION, {"PointInTimeRecoveryEnabled": BOOLEAN, "RecoveryPeriodInDays": INTEGER}
        ),
    },
)


def parse_describe(body: Members) -> str:
    check(body, DESCRIBE_SHAPE)
    return read_table_name(body)


def parse_update(body: Members) -> tuple[str, int]:
    """The table's name, and the days; 0 switches recovery off."""
    check(body, UPDATE_SHAPE)
    name, violations = read_table_name(body), Violations()
    path = "pointInTimeRecoverySpecification"
    violations.require(path, body.get(SPECIFICATION))
    violations.raise_any()
    enabled = body[SPECIFICATION].get("PointInTimeRecoveryEnabled")
    days = body[SPECIFICATION].get("RecoveryPeriodInDays")
    violations.require(f"{path}.pointInTimeRecoveryEnabled", enabled)
    violations.range(f"{path}.recoveryPeriodInDays", days, 1, RECOVERY_DAYS_MAX)
    violations.raise_any()
    if days and not enabled:
        raise invalid("Cannot specify RecoveryPeriodInDays when disabling point-in-time recovery.")
    return name, (days or RECOVERY_DAYS_MAX) if enabled else 0


def answer(window: Window | None) -> Members:
    recovery: Members = {"PointInTimeRecoveryStatus": "DISABLED"}
    if window is not None:
        recovery = {"PointInTimeRecoveryStatus": "ENABLED", **shown(window)}
    described = {"ContinuousBackupsStatus": "ENABLED", "PointInTimeRecoveryDescription": recovery}
    return {"ContinuousBackupsDescription": described}


def shown(window: Window) -> Members:
    earliest, latest = times_of(window)
    return {
        "RecoveryPeriodInDays": window.days,
        "EarliestRestorableDateTime": earliest,
        "LatestRestorableDateTime": latest,
    }


def times_of(window: Window) -> tuple[int, float]:
    earliest = milliseconds_of(window.earliest) // 1000
    has_moved = window.latest > window.earliest
    return earliest, milliseconds_of(window.latest) / 1000 if has_moved else earliest


def holds(window: Window, seconds: float) -> bool:
    return times_of(window)[0] * 1000 <= in_milliseconds(seconds) <= milliseconds_of(window.latest)


def moment_in(window: Window | None, seconds: float | None, table_name: str) -> Moment:
    """The end of that millisecond; None: the latest."""
    if window is None:
        raise PointInTimeRecoveryUnavailableException(
            f"Point in time recovery is not enabled for table '{table_name}'"
        )
    if seconds is None:
        return Moment(window.line, window.latest)
    if not holds(window, seconds):
        asked, earliest, latest = map(shown_time, (seconds, *times_of(window)))
        raise InvalidRestoreTimeException(
            f"RestoreDateTime '{asked}' must be within EarliestRestorableDateTime '{earliest}' and "
            f"LatestRestorableDateTime '{latest}' for table '{table_name}'"
        )
    stamp = last_stamp_at(in_milliseconds(seconds))
    return Moment(window.line, min(max(stamp, window.earliest), window.latest))
