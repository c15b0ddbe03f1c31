"""AWS's cron of six fields: minute, hour, day of month, month, day of week (1 is Sunday), year.

`cronsim` walks the calendar and knows daylight saving time. It has five fields, counts days of the
week from 0 and lacks `W`, so each field is spelt out for it, and years and `W` are filters.
AWS: "Schedule recurring scaling actions using Application Auto Scaling".
"""

from __future__ import annotations

import calendar
import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta, tzinfo
from typing import NamedTuple

from cronsim import CronSim, CronSimError

MONTHS = ("JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC")
WEEKDAYS = ("SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT")
_TERM = re.compile(r"(?:\*|(\w{1,4})(?:-(\w{1,4}))?)(?:/([0-9]{1,4}))?", re.ASCII)


class Unreadable(ValueError):
    """A cron expression is invalid. `position` is where the field begins in it, counted from 0."""

    def __init__(self, position: int, why: str) -> None:
        super().__init__(f"error at position {position}, details: {why}")


class _Field(NamedTuple):
    name: str
    least: int
    most: int
    words: tuple[str, ...] = ()


class _Word(NamedTuple):
    text: str
    position: int

    def illegal(self) -> Unreadable:
        return Unreadable(self.position, f"Illegal characters for this position: '{self.text}'")


_MINUTE, _HOUR, _DAY = _Field("Minute", 0, 59), _Field("Hour", 0, 23), _Field("Day of month", 1, 31)
_MONTH, _WEEKDAY = _Field("Month", 1, 12, MONTHS), _Field("Day of week", 1, 7, WEEKDAYS)
_YEAR = _Field("Year", 1970, 2199)


@dataclass(frozen=True, slots=True)
class Cron:
    """A parsed cron schedule.

    `fields` is cronsim's expression. With `near`, only the working day nearest to that day of the
    month counts.
    """

    fields: str
    years: frozenset[int]
    near: int | None
    zone: tzinfo

    def following(self, after: float) -> float | None:
        return next((each for each in self._walk(after, back=False) if each > after), None)

    def newest(self, until: float) -> float | None:
        return next((it for it in self._walk(until + 1, back=True) if it <= until), None)

    def _walk(self, start: float, *, back: bool) -> Iterator[float]:
        """Yield the firing times after `start`, or before it with `back`.

        A year or day that does not count is skipped in one step.
        """
        end = datetime(_YEAR.most + 1, 1, 2, tzinfo=self.zone).timestamp()
        moment = datetime.fromtimestamp(min(start, end), self.zone)
        while True:
            try:
                found = next(CronSim(self.fields, moment, reverse=back))
            except CronSimError, StopIteration:  # a day that none of its months has
                return
            if found.year not in self.years:
                years = [it for it in self.years if (it < found.year) == back]
                if not years:
                    return
                edge = datetime(max(years) + 1 if back else min(years), 1, 1, tzinfo=self.zone)
            elif self.near and found.day != _working_day(found.year, found.month, self.near):
                edge = found.replace(hour=0, minute=0) + timedelta(days=not back)
            else:
                yield found.timestamp()
                moment = found
                continue
            moment = edge - timedelta(seconds=not back)


def parse(expression: str, zone: tzinfo) -> Cron:
    """Parse a cron expression. Raises Unreadable."""
    words = [_Word(it[0].upper(), it.start()) for it in re.finditer(r"\S+", expression)]
    fields = (_MINUTE, _HOUR, _DAY, _MONTH, _WEEKDAY, _YEAR)
    for word in words:
        if not re.search(r"[0-9*?]|^LW?$", word.text) and word.text[:3] not in MONTHS + WEEKDAYS:
            raise word.illegal()
    if len(words) < len(fields):
        raise Unreadable(len(expression), "Unexpected end of expression.")
    if len(words) > len(fields):
        raise words[len(fields)].illegal()
    minute, hour, day, month, weekday, year = words
    near = re.fullmatch(r"([0-9]{1,2})W", day.text)
    near_day = _number(near[1], day, _DAY) if near else None
    spelt = (
        _spelt(minute, _MINUTE),
        _spelt(hour, _HOUR),
        _days(day) if near_day is None else f"{max(near_day - 2, 1)}-{min(near_day + 2, 31)}",
        _spelt(month, _MONTH),
        _weekdays(weekday),
    )
    if (day.text == "?") == (weekday.text == "?"):
        raise Unreadable(weekday.position, "Exactly one of day of month and day of week is '?'.")
    return Cron(" ".join(spelt), frozenset(_values(year, _YEAR)), near_day, zone)


def _days(word: _Word) -> str:
    if word.text in ("L", "LW"):
        return word.text
    return "*" if word.text == "?" else _spelt(word, _DAY)


def _weekdays(word: _Word) -> str:
    if word.text in ("?", "L"):
        return "*" if word.text == "?" else "6"
    if special := re.fullmatch(r"(\w{1,3})(L|#[1-5])", word.text, re.ASCII):
        return f"{_number(special[1], word, _WEEKDAY) - 1}{special[2]}"
    return _spelt(word, _WEEKDAY, less=1)


def _spelt(word: _Word, field: _Field, less: int = 0) -> str:
    values = _values(word, field)
    if len(values) > field.most - field.least:
        return "*"
    return ",".join(str(each - less) for each in sorted(values))


def _values(word: _Word, field: _Field) -> set[int]:
    """Return the values that a field covers. A range may wrap around, as `FRI-MON` does."""
    values: set[int] = set()
    for term in word.text.split(","):
        match = _TERM.fullmatch(term)
        if match is None or int(match[3] or 1) == 0:
            raise word.illegal()
        first = field.least if match[1] is None else _number(match[1], word, field)
        last = field.most if match[1] is None or match[3] else first
        if match[2] is not None:
            last = _number(match[2], word, field)
        every = [*range(first, field.most + 1), *range(field.least, first)]
        values.update(every[: every.index(last) + 1 : int(match[3] or 1)])
    return values


def _number(text: str, word: _Word, field: _Field) -> int:
    if text in field.words:
        return field.words.index(text) + 1
    if not text.isdecimal():
        raise word.illegal()
    if not field.least <= int(text) <= field.most:
        why = f"{field.name} values must be between {field.least} and {field.most}"
        raise Unreadable(word.position, why)
    return int(text)


def _working_day(year: int, month: int, day: int) -> int | None:
    """Return the working day nearest to `day` in the same month, or None if it has no such day."""
    last = calendar.monthrange(year, month)[1]
    if day > last:
        return None
    weekday = calendar.weekday(year, month, day)
    if weekday == calendar.SATURDAY:
        return day - 1 if day > 1 else day + 2
    if weekday == calendar.SUNDAY:
        return day + 1 if day < last else day - 2
    return day
