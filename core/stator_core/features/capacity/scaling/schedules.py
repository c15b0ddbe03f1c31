"""When a scheduled action is due: once (`at`), at intervals (`rate`), or by the calendar (`cron`).

Times are epoch seconds. Time zones are files, so the shell hands them in.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, tzinfo
from typing import TYPE_CHECKING

from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling import cron

if TYPE_CHECKING:
    from stator_core.features.capacity.scaling.cron import Cron

Zones = Callable[[str], tzinfo | None]

INVALID = "Invalid schedule expression. Details: "
NO_FORM = (
    rf"{INVALID}Schedule expressions must have the following syntax: rate(<number>\s?(minutes?|"
    "hours?|days?)), cron(<cron_expression>) or at(yyyy-MM-dd'T'HH:mm:ss)."
)
_AT = re.compile(r"at\((\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)\)", re.ASCII)
_RATE = re.compile(r"rate\((\d{1,9})\s?(minute|hour|day)s?\)", re.ASCII)
_CRON = re.compile(r"cron\((.*)\)")
_SECONDS = {"minute": 60, "hour": 3_600, "day": 86_400}


@dataclass(frozen=True, slots=True)
class Once:
    moment: float

    def following(self, after: float) -> float | None:
        return self.moment if self.moment > after else None

    def newest(self, until: float) -> float | None:
        return self.moment if self.moment <= until else None


@dataclass(frozen=True, slots=True)
class Every:
    seconds: int
    first: float

    def following(self, after: float) -> float | None:
        passed = max((after - self.first) // self.seconds + 1, 0)
        found = self.first + passed * self.seconds
        return found if found > after else found + self.seconds  # Floats may round down.

    def newest(self, until: float) -> float | None:
        passed = (until - self.first) // self.seconds
        return None if passed < 0 else self.first + passed * self.seconds


type Schedule = Once | Every | Cron


def parse(text: str, zone_name: str | None, zones: Zones, first: float) -> Schedule:
    """Parse a schedule. A rate counts from `first`. Raises ValidationException."""
    zone = UTC if zone_name is None else zones(zone_name)
    if zone is None:
        raise ValidationException(f"Invalid schedule timezone: {zone_name}")
    if match := _AT.fullmatch(text):
        try:
            return Once(datetime.fromisoformat(match[1]).replace(tzinfo=zone).timestamp())
        except ValueError:
            raise ValidationException(NO_FORM) from None
    if (match := _RATE.fullmatch(text)) and int(match[1]) > 0:
        return Every(int(match[1]) * _SECONDS[match[2]], first)
    if match := _CRON.fullmatch(text):
        try:
            return cron.parse(match[1], zone)
        except cron.Unreadable as error:
            raise ValidationException(f"{INVALID}Invalid CRON expression: {error}") from None
    raise ValidationException(NO_FORM)
