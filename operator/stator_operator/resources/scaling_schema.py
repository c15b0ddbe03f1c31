"""`autoScaling` of a Table and of its global indexes, in the words of Application Auto Scaling.

What `schedule_schema.py` cannot know of a schedule, the supervisor shows in a condition.
"""

from __future__ import annotations

from stator_core.limits import (
    SCALING_TARGET_PERCENT_MAX,
    SCALING_TARGET_PERCENT_MIN,
    SCALING_UNITS_MAX,
)
from stator_operator.resources.schedule_schema import SCALING_RULES, TIME_ZONE_RULE
from stator_operator.resources.schema import Boolean, Integer, ListOf, Rule, Structure, Text

SCHEDULES_MAX = 20
COOLDOWN_SECONDS_MAX = 86_400

_BOUNDS = {
    "minCapacity": Integer("The fewest units.", 1, SCALING_UNITS_MAX),
    "maxCapacity": Integer("The most units.", 1, SCALING_UNITS_MAX),
}
_IN_ORDER = Rule(
    "!has(self.minCapacity) || !has(self.maxCapacity) || self.minCapacity <= self.maxCapacity",
    "maxCapacity cannot be less than minCapacity",
    at=".maxCapacity",
)
_SCHEDULE = Structure(
    "At these times minCapacity and maxCapacity become these, until another schedule sets them.",
    {
        "name": Text("Its name.", 256, 1, "^[A-Za-z0-9_.-]+$"),
        "schedule": Text(
            "cron(MINUTES HOURS DAY MONTH WEEKDAY YEAR), rate(5 minutes) or"
            " at(2030-01-31T08:00:00).",
            256,
            rules=SCALING_RULES,
        ),
        "timeZone": Text(
            "Of cron and at, such as Europe/Berlin. Without it, UTC.",
            64,
            1,
            rules=(TIME_ZONE_RULE,),
        ),
        **_BOUNDS,
    },
    required=("name", "schedule"),
    rules=(
        _IN_ORDER,
        Rule(
            "has(self.minCapacity) || has(self.maxCapacity)",
            "a schedule sets minCapacity, maxCapacity or both",
        ),
    ),
)


def _direction(what: str) -> Structure:
    return Structure(
        f"How the {what} units are scaled.",
        {
            **_BOUNDS,
            "targetValue": Integer(
                "The percentage of the units that is to be in use. Without it, only the bounds and"
                " the schedules move them.",
                SCALING_TARGET_PERCENT_MIN,
                SCALING_TARGET_PERCENT_MAX,
            ),
            "scaleInCooldown": Integer("Seconds between two decreases.", 0, COOLDOWN_SECONDS_MAX),
            "scaleOutCooldown": Integer("Seconds between two increases.", 0, COOLDOWN_SECONDS_MAX),
            "disableScaleIn": Boolean("Whether low use leaves the units as they are."),
            "schedules": ListOf(
                "Changes of the bounds by the clock.", _SCHEDULE, SCHEDULES_MAX, keys=("name",)
            ),
        },
        required=tuple(_BOUNDS),
        rules=(
            _IN_ORDER,
            Rule(
                "has(self.targetValue) || !(has(self.scaleInCooldown) || has(self.scaleOutCooldown)"
                " || has(self.disableScaleIn))",
                "cooldowns and disableScaleIn need a targetValue",
                at=".targetValue",
            ),
        ),
    )


AUTO_SCALING = Structure(
    "Auto scaling of the provisioned units. Those of a direction named here begin as"
    " provisionedThroughput says, which then only shows them. With both named it may be left out.",
    {"read": _direction("read"), "write": _direction("write")},
)


def has_fitting_units(part: str) -> str:
    """Return CEL, for a Table's spec, that this table or index has its billing mode's units."""
    scaled = " && ".join(f"has({part}.autoScaling{each})" for each in ("", ".read", ".write"))
    units = f"has({part}.provisionedThroughput)"
    return f"(self.billingMode == 'PROVISIONED' ? {units} || ({scaled}) : !{units})"
