"""When runs are due: time zones, missed runs, clocks that change, and what is no schedule."""

from datetime import datetime, timedelta

import pytest

from samples.sample_backups import body_of
from stator_operator.backups import rehearsal_plan, scheduled_plan
from stator_operator.backups.outcome import Blocked
from stator_operator.backups.schedule import Runs, runs


def runs_at(now, last=None, **spec):
    body = body_of("Rehearsal", **spec) | {"status": {"lastScheduleTime": last}}
    return runs(body, datetime.fromisoformat(now))


def test_the_first_run_waits_for_its_time_unless_it_is_immediate():
    now, created = "2026-01-02T02:59:59.5Z", "2026-01-01T12:00:00Z"

    assert runs_at(now) == Runs(None, "2026-01-02T03:00:00Z", 0.5)
    assert runs_at(now, immediate=True).due == created
    assert runs_at(now, created, immediate=True).due is None
    assert runs_at("2026-01-02T03:00:00Z").due == "2026-01-02T03:00:00Z"


def test_one_missed_run_is_made_good_and_none_is_repeated():
    now, newest = "2026-06-01T12:00:00Z", "2026-06-01T03:00:00Z"

    assert runs_at(now, "2026-01-02T03:00:00Z").due == newest
    assert runs_at(now, newest).due is None
    assert runs_at("2026-05-01T12:00:00Z", newest).due is None
    assert runs_at(now, suspend=True) == Runs()


@pytest.mark.parametrize("day, due", [("2026-03-29", "01:00"), ("2026-10-25", "00:30")])
def test_a_daily_run_happens_once_on_a_day_when_clocks_change(day, due):
    begun = [f"{day}T00:00:00Z"]
    for minutes in range(0, 240, 10):
        now = datetime.fromisoformat(begun[0]) + timedelta(minutes=minutes)
        found = runs_at(now.isoformat(), begun[-1], schedule="30 2 * * *", timeZone="Europe/Berlin")
        assert found.seconds > 0
        begun += [found.due] if found.due else []

    assert begun[1:] == [f"{day}T{due}:00Z"]


@pytest.mark.parametrize(
    "field, value",
    [
        *(("schedule", each) for each in ("daily", "0 0 3 * * *", "61 * * * *", "0 0 30 2 *")),
        *(("schedule", each) for each in ("*/0 * * * *", "² * * * *")),
        *(("timeZone", each) for each in ("Berlin", "Europe", "../UTC", "zone.tab")),
    ],
)
def test_a_mistake_is_named_with_its_field(field, value):
    with pytest.raises(Blocked) as held:
        runs_at("2026-01-02T00:00:00Z", **{field: value})

    assert held.value.message.startswith(f"spec.{field}: {value!r}")


@pytest.mark.parametrize(
    "kind, outcome",
    [
        ("ScheduledBackup", lambda body, now: scheduled_plan.plan(body, [], now).outcome),
        ("Rehearsal", lambda body, now: rehearsal_plan.outcome(body, None, now)),
    ],
)
def test_a_schedule_does_not_fall_silent_after_a_clock_that_was_ahead(kind, outcome):
    body, now = body_of(kind), datetime.fromisoformat("2026-01-09T03:00:00Z")
    ahead = now + timedelta(days=365)
    body["status"] = {"lastScheduleTime": outcome(body, ahead).fields["lastScheduleTime"]}

    with pytest.raises(Blocked, match="2027-01-09T03:00:00Z, is in the future") as held:
        outcome(body, now)
    assert held.value.reason == "ClockWrong"
    assert outcome(body, ahead - timedelta(seconds=60)).conditions[0].reason == "NotDue"
