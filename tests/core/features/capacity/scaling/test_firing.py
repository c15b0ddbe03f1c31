"""Scheduled actions against a model that is awake in every minute."""

from dataclasses import replace

from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.capacity.scaling.firing import fired
from stator_core.features.capacity.scaling.settings import with_plan
from stator_core.features.capacity.scaling.targets import Plan, Target
from support.capacity.scaling import WRITES, given_at

EIGHT, HOUR, DAY = 1_800_000_000, 3_600, 86_400
# Each with the minutes since eight o'clock in which it is due.
SCHEDULES = {
    "rate(7 minutes)": lambda minute, start: (minute - start) % 7 == 0,
    "rate(1 hour)": lambda minute, start: (minute - start) % 60 == 0,
    "cron(0/20 * * * ? *)": lambda minute, _: minute % 20 == 0,
    "cron(15 9,11 ? * FRI *)": lambda minute, _: minute in (75, 195),
}
PLANS = st.tuples(st.sampled_from(list(SCHEDULES)), st.integers(0, 50), st.integers(51, 400))


def with_plans(*plans):
    target = Target(WRITES, "id", "west", "1", EIGHT, 1, 100)
    for plan in plans:
        target = with_plan(target, plan, given_at(EIGHT))
    return target


def firings(target, *moments):
    counts = []
    for now in moments:
        target, activities = fired(target, given_at(now))
        counts.append(len(activities))
    return counts


@given(st.lists(PLANS, min_size=1, max_size=3), st.lists(st.integers(0, 300), max_size=30))
def test_however_the_clock_goes_the_bounds_are_those_of_the_newest_firing(plans, looks):
    target = with_plans(
        *(
            Plan(f"p{number}", text, None, number + 2, None, EIGHT + 60 * start, EIGHT + 60 * end)
            for number, (text, start, end) in enumerate(plans)
        )
    )
    minimum, reached = 1, -1
    for look in looks:
        due = set()
        for minute in range(reached + 1, look + 1):
            for number, (text, start, end) in enumerate(plans):
                if start <= minute <= end and SCHEDULES[text](minute, start):
                    minimum = number + 2
                    due.add(number)
        reached = max(reached, look)

        target, activities = fired(target, given_at(EIGHT + 60 * look + 1))

        assert (target.minimum, len(activities)) == (minimum, len(due))


def test_at_fires_once_also_where_it_is_past_and_is_put_again():
    plan = Plan("once", "at(2027-01-15T07:00:00)", minimum=4)
    target, (activity,) = fired(with_plans(plan), given_at(EIGHT))

    assert activity.description == "Setting min capacity to 4"
    assert activity.cause == "scheduled action name once was triggered"
    assert firings(with_plan(target, plan, given_at(EIGHT + 1)), EIGHT + 2, EIGHT + DAY) == [0, 0]


def test_a_clock_that_was_a_year_ahead_does_not_silence_a_schedule_for_a_year():
    target = with_plans(Plan("hourly", "cron(30 * * * ? *)", minimum=4))

    assert firings(target, EIGHT + 365 * DAY, EIGHT + 1, EIGHT + HOUR) == [1, 0, 1]


def test_what_is_due_while_schedules_are_suspended_is_not_made_up_for():
    target = replace(with_plans(Plan("a", "rate(1 hour)", minimum=4)), schedules_suspended=True)
    target, activities = fired(target, given_at(EIGHT))

    assert (target.minimum, activities) == (1, [])
    assert firings(replace(target, schedules_suspended=False), EIGHT + 1, EIGHT + HOUR) == [0, 1]


def test_an_action_that_would_cross_the_bounds_fails_and_changes_nothing():
    target, (activity,) = fired(with_plans(Plan("a", "rate(1 day)", minimum=101)), given_at(EIGHT))

    assert (target.minimum, target.maximum, activity.status) == (1, 100, "Failed")
    assert activity.message.endswith("Maximum capacity cannot be less than minimum capacity")
