"""The rules of schedules: cron's five fields for backups, and AWS's expressions for auto scaling.

Invariant: they refuse only what `backups/schedule.py` or the core's `scaling/schedules.py` would.
A pattern knows neither the calendar nor the time zones, so those modules still refuse the 30th of
February, a range that runs backwards and an unknown zone, in a condition.
"""

from __future__ import annotations

from stator_core.features.capacity.scaling.cron import MONTHS, WEEKDAYS
from stator_operator.resources.schema import Rule, matches

_BLANK, _WORD = r"[\s\pZ]", r"[^\s\pZ]+"
_MINUTE = r"0*[1-5]?\d"
_HOUR = r"0*(1?\d|2[0-3])"
_DAY = r"0*([1-9]|[12]\d|3[01])"
_MONTH = f"(0*([1-9]|1[0-2])|{'|'.join(MONTHS)})"
_YEAR = r"(19[7-9]\d|2[01]\d\d)"
_WEEKDAY_FROM_0 = f"(0*[0-7]|{'|'.join(WEEKDAYS)})"
_WEEKDAY_FROM_1 = f"(0*[1-7]|{'|'.join(WEEKDAYS)})"
_STEP = r"(/0*[1-9]\d*)?"
_LISTS = "or *, a list, a range or a step"
_MINUTES = f"minute is 0 to 59, {_LISTS}"
_HOURS = f"hour is 0 to 23, {_LISTS}"
_MONTHS = f"month is 1 to 12 or JAN to DEC, {_LISTS}"


def _terms(value: str, *specials: str) -> str:
    """Return the pattern of a field: a list of values, ranges and specials, each with a step."""
    term = f"({'|'.join((r'\*', f'{value}(-{value})?', *specials))}){_STEP}"
    return f"{term}(,{term})*"


def _field_is(place: int, pattern: str, opening: str = "", closing: str = "") -> str:
    """Return CEL that the field at this place, counted from 0, has the pattern."""
    before = f"{_BLANK}*({_WORD}{_BLANK}+){{{place}}}"
    return matches(rf"(?i)^{opening}{before}({pattern})({_BLANK}|{closing}$)")


def _aws_field_is(place: int, pattern: str) -> str:
    return _field_is(place, pattern, r"cron\(", r"\)")


def _fields(count: int) -> str:
    return f"{_BLANK}*{_WORD}({_BLANK}+{_WORD}){{{count - 1}}}{_BLANK}*"


_CRON_FIELDS = (
    (_terms(_MINUTE), _MINUTES),
    (_terms(_HOUR), _HOURS),
    (_terms(_DAY, "LW?"), f"day of month is 1 to 31, L or LW, {_LISTS}"),
    (_terms(_MONTH), _MONTHS),
    (
        _terms(_WEEKDAY_FROM_0, "0*[0-7]L", f"{_WEEKDAY_FROM_0}#0*[1-5]"),
        f"day of week is 0 to 7, SUN to SAT, 5L or 5#2, {_LISTS}",
    ),
)
_HAS_FIVE_FIELDS = matches(f"^{_fields(len(_CRON_FIELDS))}$")
CRON_RULES = (
    Rule(
        _HAS_FIVE_FIELDS,
        "give five fields: minute, hour, day of month, month and day of week, such as 0 3 * * *",
    ),
    *(
        Rule(f"!{_HAS_FIVE_FIELDS} || {_field_is(place, pattern)}", f"the {message}")
        for place, (pattern, message) in enumerate(_CRON_FIELDS)
    ),
)

_AWS_FIELDS = (
    (_terms(_MINUTE), _MINUTES),
    (_terms(_HOUR), _HOURS),
    (rf"\?|LW?|{_DAY}W|{_terms(_DAY)}", f"day of month is ?, 1 to 31, L, LW or 15W, {_LISTS}"),
    (_terms(_MONTH), _MONTHS),
    (
        rf"\?|L|{_WEEKDAY_FROM_1}(L|#[1-5])|{_terms(_WEEKDAY_FROM_1)}",
        f"day of week is ?, 1 to 7, SUN to SAT, L, 6L or 6#2, {_LISTS}",
    ),
    (_terms(_YEAR), f"year is 1970 to 2199, {_LISTS}"),
)
_AT = r"at\(\d{4}-(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01])T([01]\d|2[0-4])(:[0-5]\d){2}\)"
_RATE = r"rate\(0*[1-9]\d{0,8}\s?(minute|hour|day)s?\)"
_IS_NO_CRON = "!self.startsWith('cron(')"
SCALING_RULES = (
    Rule(
        matches(rf"^({_AT}|{_RATE}|cron\({_fields(len(_AWS_FIELDS))}\))$"),
        "write cron(MINUTES HOURS DAY MONTH WEEKDAY YEAR), rate(5 minutes) with minutes, hours or"
        " days, or at(2030-01-31T08:00:00)",
    ),
    *(
        Rule(f"{_IS_NO_CRON} || {_aws_field_is(place, pattern)}", f"the {message}")
        for place, (pattern, message) in enumerate(_AWS_FIELDS)
    ),
    Rule(
        f"{_IS_NO_CRON} || {_aws_field_is(2, r'\?')} != {_aws_field_is(4, r'\?')}",
        "write ? for exactly one of day of month and day of week",
    ),
)

TIME_ZONE_RULE = Rule(
    matches("^[A-Za-z][-+_/A-Za-z0-9]*$"), "name a time zone such as Europe/Berlin or UTC"
)
