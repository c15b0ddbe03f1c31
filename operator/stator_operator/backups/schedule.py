"""When the runs of a ScheduledBackup, a ScheduledExport or a Rehearsal are due. Pure.

Of several missed runs only the newest is due. A clock that is set back repeats none.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from cronsim import CronSim, CronSimError

from stator_core.times import epoch_seconds, time_text
from stator_operator.backups.outcome import Blocked
from stator_operator.kubernetes.conditions import Condition
from stator_operator.kubernetes.kinds import Object

CRON_FIELDS = 5
CLOCK_DIFFERENCE_SECONDS_MAX = 60


@dataclass(frozen=True, slots=True)
class Runs:
    """The run that is to begin now, the next one, and the seconds until that.

    Each is None if there is no such run.
    """

    due: str | None = None
    following: str | None = None
    seconds: float | None = None


def runs(body: Object, now: datetime) -> Runs:
    """Return the runs of a schedule. Raises Blocked if the spec has no valid schedule."""
    spec = body["spec"]
    newest, following = _around(spec["schedule"], now.astimezone(_zone(spec["timeZone"])))
    if spec["suspend"]:
        return Runs()
    created = body["metadata"]["creationTimestamp"]
    last = body.get("status", {}).get("lastScheduleTime")
    due = None
    if time_text(newest) > (last or created):
        due = time_text(newest)
    elif spec["immediate"] and last is None:
        due = created
    return Runs(due, time_text(following), following.timestamp() - now.timestamp())


def check_not_in_future(run: str | None, now: datetime) -> None:
    """Raise Blocked if the newest run is in the future, because no other is due until then."""
    if run is not None and epoch_seconds(run) > now.timestamp() + CLOCK_DIFFERENCE_SECONDS_MAX:
        text = f"the newest run, of {run}, is in the future"
        raise Blocked("ClockWrong", f"{text}: set the clocks right, or recreate this object")


def running(cause: str) -> Condition:
    """Return the condition of a run under way.

    `cause` says what it does or waits for. Succeeded still speaks of the run before it.
    """
    return Condition("Progressing", True, "Running", cause)


def not_running(times: Runs) -> Condition:
    text = f"the next run is at {times.following}" if times.following else "spec.suspend is true"
    return Condition("Progressing", False, "NotDue", text)


def overdue(cause: str) -> Condition:
    text = f"a run is due, and the last has not ended: {cause}"
    return Condition("Succeeded", False, "Overdue", text)


def _zone(name: str) -> ZoneInfo:
    try:
        return ZoneInfo(name)
    except ZoneInfoNotFoundError, ValueError, OSError:
        text = f"spec.timeZone: {name!r} is no time zone: name one such as Europe/Berlin or UTC"
        raise Blocked("InvalidSchedule", text) from None


def _around(schedule: str, now: datetime) -> tuple[datetime, datetime]:
    """Return the newest run up to now, and the one after it."""
    try:
        if len(schedule.split()) != CRON_FIELDS:
            raise CronSimError("Wrong number of fields")
        after = (now.astimezone(UTC) + timedelta(seconds=1)).astimezone(now.tzinfo)
        # In an hour that comes twice, the next run by the clock may be over already.
        later = (each for each in CronSim(schedule, now) if each.timestamp() > now.timestamp())
        back = CronSim(schedule, after, reverse=True)
        return next(each for each in back if each.timestamp() <= now.timestamp()), next(later)
    except (CronSimError, ValueError, StopIteration) as error:
        text = (
            f"spec.schedule: {schedule!r}: {str(error) or 'Never due'}: give minute, hour, day of"
            " month, month and day of week, such as '0 3 * * *'"
        )
        raise Blocked("InvalidSchedule", text) from None
