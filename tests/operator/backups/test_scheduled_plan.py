"""Which Backups a schedule makes, and which it deletes."""

from datetime import UTC, datetime

from samples.sample_backups import body_of
from stator_operator.backups.scheduled_plan import plan

NOW = datetime(2026, 1, 9, 12, tzinfo=UTC)
SCHEDULE = body_of("ScheduledBackup")


def backup(day, status, reason="Any", **spec):
    ended = {"type": "Succeeded", "status": status, "reason": reason, "message": ""}
    body = body_of("Backup", f"one-2026010{day}030000", **spec)
    return body | {"status": {"time": f"day {day}", "conditions": [ended]}}


def test_failures_push_no_good_backup_out_nor_do_those_of_another_table():
    good = [backup(day, "True") for day in (1, 2, 3)]
    failed = [backup(day, "False") for day in (4, 5, 6, 7)]

    planned = plan(SCHEDULE, [backup(8, "True", tableName="Art"), *failed, *good], NOW)

    assert planned.delete == [good[0], failed[0]]
    assert planned.outcome.fields["lastSuccessfulTime"] == "day 3"
    assert [each.is_so for each in planned.outcome.conditions if each.type == "Succeeded"] == [
        False
    ]
    assert planned.make["metadata"]["name"] == "one-20260109030000"


def test_backups_that_the_pool_does_not_find_for_now_stay_as_long_as_good_ones():
    gone = [backup(day, "False", "BackupGone") for day in (1, 3, 4, 5, 6)]

    assert plan(SCHEDULE, [*gone, backup(7, "True")], NOW).delete == []
    assert plan(SCHEDULE, [*gone, backup(2, "True"), backup(7, "True")], NOW).delete == gone[:1]


def test_incomplete_backups_push_out_only_each_other():
    whole = [backup(day, "True") for day in (1, 2, 3)]
    incomplete = [backup(day, "True", "Incomplete") for day in (4, 5, 6)]

    planned = plan(SCHEDULE, [*whole, *incomplete], NOW)

    assert planned.delete == [whole[0], incomplete[0]]
    assert planned.outcome.conditions[0].reason == "Incomplete"
    later = [backup(day, "True") for day in (7, 8)]
    assert plan(SCHEDULE, [*incomplete, *later], NOW).delete == incomplete


def test_the_oldest_goes_whatever_its_name():
    good = [backup(day, "True") for day in (1, 2, 3)]
    good[0]["metadata"]["name"] = "with-the-label-by-hand"

    assert plan(SCHEDULE, good, NOW).delete == good[:1]


def test_a_run_waits_for_the_one_before_and_says_so():
    planned = plan(SCHEDULE, [backup(8, "Unknown")], NOW)

    assert planned.make is None
    assert "lastScheduleTime" not in planned.outcome.fields
    assert [each.reason for each in planned.outcome.conditions] == ["Overdue", "Running"]


def test_a_run_that_a_killed_operator_has_made_counts():
    outcome = plan(SCHEDULE, [backup(9, "Unknown")], NOW).outcome

    assert [each.reason for each in outcome.conditions] == ["Running"]
    assert outcome.fields["lastScheduleTime"] == "2026-01-09T03:00:00Z"
