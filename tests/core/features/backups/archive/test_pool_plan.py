"""The instant of a pool's restore, and the source of each table. Times here are seconds."""

import pytest

from stator_core.clock import stamp_at
from stator_core.errors import InvalidRestoreTimeException
from stator_core.features.backups.archive import pool_plan
from stator_core.features.backups.archive.pool_objects import PoolRecord
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint, Timeline, Window
from stator_core.features.backups.requests.backup import Backup
from stator_core.model.tables.table import Fill, KeyAttribute, KeySchema, Table

KEY = (KeyAttribute("pk", "S"),)


def at(seconds):
    return stamp_at(seconds * 1000)


def table(name, **changes):
    made = Table(name, 1, name, "arn", KeySchema(KEY), KEY, 1.0, "ACTIVE", archive_timeline=name)
    return made.changed(**changes)


def backup(of, seconds, kind="USER"):
    note = {"backup": {"BackupDetails": {"BackupArn": f"arn-{seconds}", "BackupType": kind}}}
    return Backup(RetainedPoint("pin", Moment("old", at(seconds)), 0, of, note))


def plan_of(record, windows, backups, asked):
    instant = pool_plan.instant_of(record, windows, backups, asked)
    return pool_plan.plan(record, windows, backups, asked, instant)


def planned(windows, backups=(), asked=None, record=1):
    """`windows`: by table, its earliest and latest, or None."""
    tables = tuple(map(table, windows))
    known = {name: [Window(name, *map(at, it), 35)] for name, it in windows.items() if it}
    return plan_of(PoolRecord("o", record, tables), known, backups, asked and at(asked))


def times(plan):
    """Of each table: its time, and whether it is said to be apart from the others."""
    return [(pool_plan.seconds_of(each.stamp), bool(each.message)) for each in plan.tables]


def test_the_latest_instant_is_the_first_end_of_a_window():
    plan = planned({"a": (10, 104), "b": (10, 101), "c": (10, 103)})
    assert (times(plan), plan.instant, plan.warnings) == ([(101, False)] * 3, at(101), [])


def test_a_table_that_holds_all_back_is_named():
    plan = planned({"a": (10, 500), "b": (10, 100)})
    assert times(plan) == [(100, False)] * 2
    assert plan.warnings[0].startswith("The archive of table b ends at 1970-01-01T00:01:40")
    with pytest.raises(InvalidRestoreTimeException, match="table b ends"):
        planned({"a": (10, 500), "b": (10, 100)}, asked=101)


def test_the_instant_that_is_shown_can_be_asked_for():
    windows = {"a": [Window("a", 0, at(100) + 5, 35)]}
    plan = plan_of(PoolRecord("o", 1, (table("a"),)), windows, (), pool_plan.stamp_of(100))
    assert plan.tables[0].stamp == plan.instant == at(100) + 5


@pytest.mark.parametrize(
    "window, backups, asked, expected",
    [
        ((10, 100), [40], 50, (50, False)),
        (None, [], 50, (0, True)),
        (None, [30, 40, 60], 50, (40, True)),
        (None, [60, 70], 50, (60, True)),
        (None, [90, 102], None, (102, True)),
        ((80, 100), [], 50, (80, True)),
        ((80, 100), [40], 50, (40, True)),
    ],
)
def test_a_table_without_the_instant_has_its_nearest_state(window, backups, asked, expected):
    its = [backup(table("a"), 45), *(backup(table("b"), each) for each in backups)]
    plan = planned({"a": (10, 100), "b": window}, its, asked)
    assert times(plan) == [(asked or 100, False), expected]


def test_an_empty_table_is_told_why():
    record = PoolRecord("o", 1, (table("a"), table("b", recovery_days=7)))
    messages = [each.message for each in plan_of(record, {}, (), None).tables]
    assert messages == [pool_plan.EMPTY, pool_plan.UNARCHIVED]


def test_a_timeline_that_was_given_up_holds_no_other_table_back():
    windows = {"a": [Window("a", 0, at(100), 35)], "b": [Window("before", 0, at(20), 35)]}
    plan = plan_of(PoolRecord("o", 1, (table("a"), table("b"))), windows, (), None)
    assert times(plan) == [(100, False), (20, True)]


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("asked, timeline", [(None, "a"), (60, "a"), (30, "excluded")])
def test_a_former_timeline_counts_only_until_the_present_one_begins(order, asked, timeline):
    windows = {"a": [Window("excluded", 0, at(200), 35), Window("a", at(50), at(100), 35)][::order]}
    plan = plan_of(PoolRecord("o", 1, (table("a"),)), windows, (), asked and at(asked))
    assert plan.tables == [pool_plan.TablePlan("a", timeline, at(asked or 100))]


def test_in_an_archive_without_records_an_idle_table_holds_no_other_back():
    plan = planned({"a": (10, 503), "b": (10, 501), "idle": (10, 20)}, record=0)
    assert times(plan) == [(501, False), (501, False), (20, True)]
    assert plan.warnings == [pool_plan.NO_RECORD]


def test_without_a_record_the_tables_are_the_last_of_each_name_that_was_not_deleted():
    older, newer = table("a", table_id="older"), table("a", table_id="newer", created=50.0)
    timelines = [Timeline("l1", newer, 0, 7), Timeline("l2", table("backed-up"), 0, 0)]
    backups = [backup(older, 20), backup(table("backed-up"), 20), backup(table("gone"), 20)]
    backups.append(backup(table("gone"), 40, "SYSTEM"))

    def found(asked):
        tables = pool_plan.without_record("o", timelines, backups, asked).tables
        return {each.table_id: each.recovery_days for each in tables}

    assert found(None) == {"newer": 7, "backed-up": 0}
    assert found(at(30)) == {"older": 0, "backed-up": 0, "gone": 0}


def test_what_is_passing_is_in_no_record():
    passing = [table("a", status="DELETING"), table("a", fill=Fill())]
    passing.append(table("stator-rehearsal-7", table_id="7"))
    assert not any(map(pool_plan.is_lasting, passing))
    assert pool_plan.is_lasting(table("stator-rehearsal-7"))


@pytest.mark.parametrize("asked, found", [(None, 30), (9, 0), (10, 10), (29, 20)])
def test_a_record_holds_until_the_next(asked, found):
    assert pool_plan.record_at([10, 20, 30], asked) == found


@pytest.mark.parametrize("known, warnings", [(499, 0), (100, 1)])
def test_the_instant_is_never_later_than_the_settings_are_known(known, warnings):
    record, windows = PoolRecord("o", 1, (table("a"),)), {"a": [Window("a", 0, at(500), 35)]}
    instant = pool_plan.instant_of(record, windows, (), None, holds_until=at(known))

    assert instant == at(known)
    assert len(pool_plan.plan(record, windows, (), None, instant).warnings) == warnings
