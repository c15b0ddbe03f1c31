"""The outcome of one reconcile of this package's objects, and the status made from it. Pure."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime

from stator_core.times import time_text
from stator_operator.kubernetes.conditions import (
    Condition,
    condition_of,
    merged,
)
from stator_operator.kubernetes.kinds import Object

UNDER_WAY_SECONDS = 1.0
HELD_SECONDS = 3.0
INCOMPLETE = "Incomplete"  # It has all that the table had, but the table lacked items.


class Blocked(Exception):
    """Nothing more can be done now.

    `passes` says that this ends by itself, and `error` is DynamoDB's, if there is one.
    """

    def __init__(self, reason: str, message: str, *, passes: bool = False, error: str = "") -> None:
        super().__init__(message)
        self.reason = reason
        self.message = message
        self.passes = passes
        self.error = error

    def condition(self, type_: str) -> Condition:
        return Condition(type_, None if self.passes else False, self.reason, self.message)

    def outcome(self, type_: str = "Accepted") -> Outcome:
        """Say it in this condition, and look again soon."""
        return Outcome((self.condition(type_),), again=HELD_SECONDS)


@dataclass(frozen=True, slots=True)
class Outcome:
    """What changes in a status.

    A field that is None is removed. `again` is the seconds to the next look.
    """

    conditions: tuple[Condition, ...] = ()
    fields: Object = field(default_factory=dict)
    again: float | None = None

    def then(self, later: Outcome) -> Outcome:
        conditions = {each.type: each for each in (*self.conditions, *later.conditions)}
        return Outcome(tuple(conditions.values()), self.fields | later.fields, later.again)


def status_of(body: Object, outcome: Outcome, now: datetime, *, ends: bool = True) -> Object:
    """Return the status after an outcome.

    The object is Accepted unless the outcome says otherwise, and all else stays as it was.
    """
    before, generation = body.get("status", {}), body["metadata"]["generation"]
    old = before.get("conditions", [])
    defaults = [Condition("Accepted", True, "Accepted")]
    if ends:
        defaults += _while_waiting(body, {each.type: each for each in outcome.conditions})
    new = merged((*defaults, *outcome.conditions), old, generation, time_text(now))
    conditions = {each["type"]: each | {"observedGeneration": generation} for each in (*old, *new)}
    fields = {name: each for name, each in (before | outcome.fields).items() if each is not None}
    return fields | {"observedGeneration": generation, "conditions": list(conditions.values())}


def _while_waiting(body: Object, said: dict[str, Condition]) -> list[Condition]:
    """Return the conditions of an object that waits.

    People wait for Succeeded, so that repeats the cause which another condition gives.
    """
    blocking = [said[each] for each in ("Accepted", "Feasible") if each in said]
    obstacle = next((each for each in blocking if not each.is_so), None)
    cause, made = obstacle or said.get("Progressing"), []
    if succeeded(body) is None:
        made.append(Condition("Succeeded", None, "Waiting", cause.message if cause else ""))
    if obstacle is not None and condition_of(body, "Progressing"):
        made.append(Condition("Progressing", None, "NotSeen", obstacle.message))
    return made


def completed(described: Object, text: str = "") -> Condition:
    """Return the condition of a finished backup, restore or export, from its description."""
    if "Warning" in described:
        warning = f"{text}. {described['Warning']}" if text else described["Warning"]
        return Condition("Succeeded", True, INCOMPLETE, warning)
    return Condition("Succeeded", True, "Completed", text)


def is_incomplete(body: Object) -> bool:
    return condition_of(body, "Succeeded").get("reason") == INCOMPLETE


def succeeded(body: Object) -> bool | None:
    """Return whether the object has succeeded, or None if it has not ended."""
    return {"True": True, "False": False}.get(condition_of(body, "Succeeded").get("status", ""))
