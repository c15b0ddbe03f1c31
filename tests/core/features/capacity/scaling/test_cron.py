"""AWS's cron against a model that asks of every day whether it is meant."""

import calendar
from datetime import UTC, date, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.capacity.scaling import cron


def last_of(day):
    return calendar.monthrange(day.year, day.month)[1]


def nearest(day, number):
    if abs(day.day - number) > 3:
        return False
    days = (day.replace(day=each) for each in range(1, last_of(day) + 1))
    working = [each.day for each in days if each.weekday() < 5]
    return number <= last_of(day) and day.day == min(working, key=lambda it: abs(it - number))


DAYS = {
    "* * ?": lambda day: True,
    "1,15 * ?": lambda day: day.day in (1, 15),
    "2/10 * ?": lambda day: day.day in (2, 12, 22),
    "31 * ?": lambda day: day.day == 31,
    "29 FEB ?": lambda day: (day.month, day.day) == (2, 29),
    "30 2 ?": lambda day: False,
    "L NOV-FEB ?": lambda day: day.month in (11, 12, 1, 2) and day.day == last_of(day),
    "LW * ?": lambda day: nearest(day, last_of(day)),
    "1W * ?": lambda day: nearest(day, 1),
    "31W * ?": lambda day: nearest(day, 31),
    "? * 1": lambda day: day.weekday() == calendar.SUNDAY,
    "? * L": lambda day: day.weekday() == calendar.SATURDAY,
    "? */6 mon-fri": lambda day: day.month in (1, 7) and day.weekday() < 5,
    "? * FRI-MON": lambda day: day.weekday() in (4, 5, 6, 0),
    "? * 6L": lambda day: day.weekday() == calendar.FRIDAY and day.day + 7 > last_of(day),
    "? * TUE#2": lambda day: day.weekday() == calendar.TUESDAY and 8 <= day.day <= 14,
}
TIMES = {
    "0 0": [(0, 0)],
    "59 23": [(23, 59)],
    "10/25 23-1": [(hour, minute) for hour in (0, 1, 23) for minute in (10, 35)],
}
YEARS = {"2027": [2027], "2026,2028": [2026, 2028], "2026-2028": [2026, 2027, 2028]}
ZONES = st.sampled_from([UTC, ZoneInfo("Asia/Kathmandu"), ZoneInfo("America/Los_Angeles")])


def check(days, times, years, zone, *moments):
    dates = (date(2026, 1, 1) + timedelta(each) for each in range(1_096))
    every = [
        datetime(day.year, day.month, day.day, *time, tzinfo=zone).timestamp()
        for day in dates
        if day.year in YEARS[years] and DAYS[days](day)
        for time in TIMES[times]
    ]
    parsed = cron.parse(f"{times} {days} {years}", zone)
    for now in (*moments, *every[:40]):
        assert parsed.following(now) == min((it for it in every if it > now), default=None)
        assert parsed.newest(now) == max((it for it in every if it <= now), default=None)


@pytest.mark.parametrize("days", DAYS)
def test_each_kind_of_day_is_that_of_the_model(days):
    check(days, "0 0", "2026-2028", UTC, 0, 1_800_000_000)


@given(
    *(st.sampled_from(list(each)) for each in (DAYS, TIMES, YEARS)),
    ZONES,
    st.integers(1_750_000_000, 1_870_000_000),
)
def test_the_times_around_a_moment_are_those_of_the_model(days, times, years, zone, now):
    check(days, times, years, zone, now)


def test_an_hour_that_is_skipped_or_comes_twice_fires_once():
    berlin = ZoneInfo("Europe/Berlin")
    parsed = cron.parse("30 2 * * ? *", berlin)

    def three_after(month, day):
        moment, found = datetime(2027, month, day, tzinfo=berlin).timestamp(), []
        for _ in range(3):
            moment = parsed.following(moment)
            found.append(f"{datetime.fromtimestamp(moment, berlin):%d %H:%M%z}")
        return found

    assert three_after(3, 27) == ["27 02:30+0100", "28 03:00+0200", "29 02:30+0200"]
    assert three_after(10, 30) == ["30 02:30+0200", "31 02:30+0200", "01 02:30+0100"]


def test_a_clock_beyond_the_last_year_finds_nothing_more():
    assert cron.parse("0 0 * * ? *", UTC).following(2.7e11) is None


def test_a_day_that_never_comes_is_not_looked_for_minute_by_minute():
    assert cron.parse("* * 30W FEB ? *", UTC).following(1_800_000_000) is None


def test_every_minute_goes_through_an_hour_that_comes_twice():
    berlin = ZoneInfo("Europe/Berlin")
    parsed = cron.parse("* * * * ? *", berlin)
    first = datetime(2027, 10, 31, 1, 58, tzinfo=berlin).timestamp()

    for now in range(int(first), int(first) + 7_500, 60):
        assert (parsed.newest(now + 1), parsed.following(now)) == (now, now + 60)


@pytest.mark.parametrize(
    "expression, position, why",
    [
        ("nonsense", 0, "Illegal characters for this position: 'NONSENSE'"),
        ("0 x1 * * ? *", 2, "Illegal characters for this position: 'X1'"),
        ("0 8 * * ?", 9, "Unexpected end of expression."),
        ("0 8 * * ? * *", 12, "Illegal characters for this position: '*'"),
        ("60 8 * * ? *", 0, "Minute values must be between 0 and 59"),
        ("*/0 8 * * ? *", 0, "Illegal characters for this position: '*/0'"),
        ("0 8 ? * 0 *", 8, "Day of week values must be between 1 and 7"),
        ("0 8 * * * *", 8, "Exactly one of day of month and day of week is '?'."),
    ],
)
def test_what_cannot_be_read_is_named_with_its_place(expression, position, why):
    with pytest.raises(cron.Unreadable) as caught:
        cron.parse(expression, UTC)

    assert str(caught.value) == f"error at position {position}, details: {why}"


@given(st.lists(st.text("0123*?/-,LW#MON²", min_size=1, max_size=4), min_size=6, max_size=6))
def test_any_text_is_refused_or_can_be_walked(words):
    try:
        parsed = cron.parse(" ".join(words), UTC)
    except cron.Unreadable:
        return
    parsed.following(1_800_000_000)
