"""Which export comes next, from a status and what the pool says."""

from datetime import UTC, datetime

import pytest

from samples.sample_backups import body_of
from stator_core.clock import stamp_at
from stator_operator.backups.export_plan import PERIOD, plan, token
from stator_operator.backups.outcome import Blocked, status_of
from stator_operator.kubernetes.conditions import condition_of

MINUTE, HOUR, DAY = 60, 3_600, 86_400
THREE = int(datetime(2026, 11, 20, 3, tzinfo=UTC).timestamp())


class Scheduled:
    """An object, and a pool in which each export ends at once, with `outcome`."""

    def __init__(self, **spec):
        self.body = body_of("ScheduledExport", **spec)
        self.body["metadata"] |= {"uid": "u", "generation": 1}
        self.facts = {"table_arn": "arn", "table_id": "1", "earliest": THREE - DAY, "unsure": []}
        self.exports, self.now, self.clock_error = {}, THREE + 5, 0
        self.outcome = {"ExportStatus": "COMPLETED", "ExportManifest": "manifest"}

    def look(self, *, is_killed=False):
        facts = self.facts | {"now": self.now, "export": self.exports.get(token(self.body))}
        own = datetime.fromtimestamp(self.now + self.clock_error, UTC)
        made = plan(self.body, facts, own)
        if made.start is not None:
            assert made.start["ClientToken"] not in self.exports
            shown = {"ExportArn": "arn", "TableId": facts["table_id"], **self.outcome}
            times = dict.fromkeys(("StartTime", "EndTime"), self.now)
            self.exports[made.start["ClientToken"]] = made.start | shown | times
        if not is_killed:
            self.body["status"] = status_of(self.body, made.outcome, own)

    def after(self, seconds):
        """The times of the exports that begin then, in seconds from three o'clock."""
        known, self.now = len(self.exports), self.now + seconds
        for _ in range(10):
            self.look(is_killed=True)
            self.look()
        return [
            (it[PERIOD]["ExportFromTime"] - THREE, it[PERIOD]["ExportToTime"] - THREE)
            if PERIOD in it
            else round(it["ExportTime"] - THREE, 3)
            for it in [*self.exports.values()][known:]
        ]

    def said(self, type_):
        return "{status} {reason}: {message}".format(**condition_of(self.body, type_))

    def misdate(self, since, until):
        span = [stamp_at((THREE + each) * 1000) for each in (since, until, until)]
        self.facts["unsure"] = [[*span, False]]


def begun(**spec):
    scheduled = Scheduled(**spec)
    assert scheduled.after(0) == [-0.001]
    return scheduled


def test_a_full_export_is_followed_by_one_for_each_run_though_the_operator_is_killed():
    scheduled = begun(s3Prefix="music", s3SseKmsKeyId="alias/k")

    assert scheduled.after(HOUR) == []
    assert scheduled.after(DAY) == [(0, DAY)]
    assert scheduled.after(DAY) == [(DAY, 2 * DAY)]
    assert scheduled.body["status"]["chain"]["exportedUntil"] == "2026-11-22T03:00:00Z"
    assert scheduled.said("Continuous").startswith("True")
    members = "S3Bucket", "S3Prefix", "S3SseAlgorithm", "S3SseKmsKeyId"
    assert {tuple(map(it.get, members)) for it in scheduled.exports.values()} == {
        ("lake", "music", "KMS", "alias/k")
    }


def test_periods_have_fifteen_minutes_to_a_day():
    scheduled = begun(schedule="*/5 * * * *")

    assert scheduled.after(10 * MINUTE) == []
    assert scheduled.after(5 * MINUTE) == [(0, 900)]
    end = 900 + 2 * DAY + 300
    assert scheduled.after(2 * DAY + 300) == [
        (900, 900 + DAY),
        (900 + DAY, end - 900),
        (end - 900, end),
    ]


def test_a_run_from_before_recovery_exports_the_present_once_that_is_in_the_window():
    scheduled = Scheduled()
    scheduled.facts["earliest"] = scheduled.now

    assert scheduled.after(0) == []
    assert scheduled.after(1) == [5.999]


def test_a_failed_export_is_repeated_ever_later_and_at_once_after_an_edit():
    scheduled = begun()
    good = scheduled.outcome
    scheduled.outcome = {"ExportStatus": "FAILED", "FailureCode": "Code", "FailureMessage": "why"}

    tries = [scheduled.after(seconds) for seconds in (DAY, 59, 1, 119, 1)]
    assert tries == [[(0, DAY)], [], [(0, DAY)], [], [(0, DAY)]]
    assert scheduled.said("Succeeded").startswith("False ExportFailed: the export from")
    assert scheduled.said("Succeeded").endswith("Code: why")
    scheduled.outcome, scheduled.body["metadata"]["generation"] = good, 2
    assert scheduled.after(0) == [(0, DAY)]
    assert "failures" not in scheduled.body["status"]


def test_an_export_that_outlasts_the_next_run_is_overdue_and_that_run_follows():
    scheduled = Scheduled()
    good = scheduled.outcome
    scheduled.outcome = {"ExportStatus": "IN_PROGRESS", "FailureMessage": "Waiting: away"}
    scheduled.after(0)
    assert scheduled.said("Succeeded").startswith("Unknown")

    assert scheduled.after(DAY) == []
    assert "Overdue" in scheduled.said("Succeeded") and "away" in scheduled.said("Succeeded")
    scheduled.outcome = good
    next(iter(scheduled.exports.values())).update(good)
    assert scheduled.after(0) == [(0, DAY)]


@pytest.mark.parametrize(
    "change, cause",
    [
        (lambda it: it.facts.update(earliest=THREE), "recovery reaches back only to"),
        (lambda it: it.facts.update(table_id="2"), "the table was recreated"),
        (lambda it: it.body["spec"].update(s3Prefix="new"), "spec.s3Prefix was changed"),
        (lambda it: it.misdate(-10, 10), "a clock of the pool was wrong"),
    ],
)
def test_a_chain_that_cannot_go_on_begins_again_and_says_why(change, cause):
    scheduled = begun()
    change(scheduled)

    assert scheduled.after(DAY) == [DAY - 0.001]
    assert scheduled.said("Continuous").startswith("False BegunAgain")
    assert cause in scheduled.said("Continuous")
    assert scheduled.after(DAY) == [(DAY, 2 * DAY)]
    assert scheduled.said("Continuous").startswith("True")


def test_an_incremental_export_that_arrives_after_its_chain_broke_is_passed_over():
    scheduled = begun()
    scheduled.now += DAY
    scheduled.look(is_killed=True)
    del scheduled.body["status"]["chain"]

    assert scheduled.after(0) == [DAY - 0.001]


@pytest.mark.parametrize(
    "change, reason",
    [
        (lambda it: setattr(it, "clock_error", 365 * DAY), "ClockWrong"),
        (lambda it: setattr(it, "clock_error", -61), "ClockWrong"),
        (lambda it: setattr(it, "now", THREE - 2 * DAY), "ClockWrong"),
        (lambda it: it.misdate(DAY - 10, DAY + 1), "ClockWrong"),
        (lambda it: it.facts.update(earliest=None), "RecoveryOff"),
        (lambda it: it.body["spec"].update(schedule="daily"), "InvalidSchedule"),
    ],
)
def test_what_cannot_be_known_is_refused(change, reason):
    scheduled = begun()
    change(scheduled)

    with pytest.raises(Blocked) as raised:
        scheduled.after(DAY)
    assert (raised.value.reason, len(scheduled.exports)) == (reason, 1)


def test_the_next_run_spans_misdated_writes():
    scheduled = begun(schedule="0 * * * *")
    scheduled.misdate(HOUR - 10, HOUR + 10)

    assert scheduled.after(2 * HOUR) == [(0, 2 * HOUR)]


def test_no_export_begins_before_the_pools_clock_has_reached_its_run_or_while_suspended():
    scheduled = begun()
    scheduled.clock_error = 30
    assert scheduled.after(DAY - 10) == []
    scheduled.body["spec"]["suspend"] = True
    assert scheduled.after(10) == []
    scheduled.body["spec"]["suspend"] = False
    assert scheduled.after(0) == [(0, DAY)]


def test_an_export_of_an_incomplete_table_says_so_and_its_chain_goes_on():
    scheduled = Scheduled()
    scheduled.outcome["Warning"] = "Items may be missing"

    assert scheduled.after(0) == [-0.001]
    assert scheduled.said("Succeeded").startswith("True Incomplete: the full export")
    del scheduled.outcome["Warning"]
    assert scheduled.after(DAY) == [(0, DAY)]
    assert scheduled.said("Succeeded").startswith("True Completed")
