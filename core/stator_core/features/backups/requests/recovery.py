"""DescribeContinuousBackups, UpdateContinuousBackups, and the times of a window.

Invariant: both times that a client is shown can be restored, also with their fractions cut off,
unless a wrong clock has made them unsure. Neither is in the future.

The earliest restorable time is shown rounded down to a second, so a time in that second may count
as the beginning of the window.
"""

from __future__ import annotations

from stator_core.clock import last_stamp_at, milliseconds_of
from stator_core.errors import InvalidRestoreTimeException, PointInTimeRecoveryUnavailableException
from stator_core.features.backups.archive.timelines import Moment, Window
from stator_core.features.backups.archive.unsure_times import span_around
from stator_core.features.backups.requests.members import in_milliseconds, invalid, shown_time
from stator_core.json_types import Members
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
    """Check UpdateContinuousBackups, and return the table's name and the days (0 means off)."""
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


def answer(window: Window | None, days: int = 0) -> Members:
    """Return the answer that describes a table's recovery.

    With `days` but no window, recovery is on, and no time is known to be restorable yet.
    """
    recovery: Members = {"PointInTimeRecoveryStatus": "DISABLED"}
    if window is not None:
        recovery = {"PointInTimeRecoveryStatus": "ENABLED", **shown(window)}
    elif days:
        recovery = {"PointInTimeRecoveryStatus": "ENABLED", "RecoveryPeriodInDays": days}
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
    latest = _latest_time(window)
    earliest = min(milliseconds_of(window.earliest), latest) // 1000
    return earliest, latest / 1000 if window.latest > window.earliest else earliest


def _latest_time(window: Window) -> int:
    """Return the latest restorable time in milliseconds, which is never in the future."""
    return milliseconds_of(min(window.latest, window.present or window.latest))


def why_unsure(window: Window, stamp: int, table_name: str) -> str | None:
    """Explain why a moment cannot be restored if a wrong clock made it unsure, or return None."""
    if (span := span_around(window.unsure, stamp)) is None:
        return None
    since, until = (shown_time(milliseconds_of(each) / 1000) for each in span[:2])
    times = f"between '{since}' and '{until}'" if span.since else f"before '{until}'"
    return (
        f"A clock was wrong, so it is not known when the writes to table '{table_name}' {times} "
        "were made. Choose another time, the latest restorable time, or a backup"
    )


def seconds_of(window: Window | None, moment: Moment) -> float:
    """Return the time that a restore of the latest state shows."""
    return (milliseconds_of(moment.stamp) if window is None else _latest_time(window)) / 1000


def holds(window: Window, seconds: float) -> bool:
    return times_of(window)[0] * 1000 <= in_milliseconds(seconds) <= milliseconds_of(window.latest)


def required_window(window: Window | None, table_name: str) -> Window:
    if window is None:
        raise PointInTimeRecoveryUnavailableException(
            f"Point in time recovery is not enabled for table '{table_name}'"
        )
    return window


def moment_in(window: Window | None, seconds: float | None, table_name: str) -> Moment:
    """Return the moment at the end of that time's millisecond, or the latest one for None."""
    window = required_window(window, table_name)
    if seconds is None:
        return Moment(window.timeline, window.latest)
    if not holds(window, seconds):
        asked, earliest, latest = map(shown_time, (seconds, *times_of(window)))
        raise InvalidRestoreTimeException(
            f"RestoreDateTime '{asked}' must be within EarliestRestorableDateTime '{earliest}' and "
            f"LatestRestorableDateTime '{latest}' for table '{table_name}'"
        )
    stamp = last_stamp_at(in_milliseconds(seconds))
    if why := why_unsure(window, stamp, table_name):
        raise InvalidRestoreTimeException(why)
    return Moment(window.timeline, min(max(stamp, window.earliest), window.latest))
