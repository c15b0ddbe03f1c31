"""Reads an object's status conditions, and merges them, keeping their transition times.

In: the conditions that hold now, those in the present status, the time. Out: the list that is
written. Invariant: `lastTransitionTime` moves only when the status of a condition does, so a
reconcile that finds nothing new writes nothing new.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final

LAG_STEPS: Final = (0, 5, 15, 60, 300, 900, 3_600, 21_600, 86_400)


@dataclass(frozen=True, slots=True)
class Condition:
    """One condition of a status. `is_so` is None if nobody knows."""

    type: str
    is_so: bool | None
    reason: str
    message: str = ""


def merged(
    conditions: Iterable[Condition], before: list[dict[str, Any]], generation: int, now: str
) -> list[dict[str, Any]]:
    """Return the conditions in the form that a status has. `now` is in RFC 3339."""
    known = {each["type"]: each for each in before}
    words = {True: "True", False: "False", None: "Unknown"}
    result = []
    for each in conditions:
        status, old = words[each.is_so], known.get(each.type)
        since = old["lastTransitionTime"] if old and old["status"] == status else now
        result.append(
            {
                "type": each.type,
                "status": status,
                "observedGeneration": generation,
                "lastTransitionTime": since,
                "reason": each.reason,
                "message": each.message,
            }
        )
    return result


def conditions_of(body: dict[str, Any]) -> list[dict[str, Any]]:
    return body.get("status", {}).get("conditions") or []


def condition_of(body: dict[str, Any], type_: str) -> dict[str, Any]:
    """Return an object's condition of this type, or an empty dictionary if it has none."""
    return next((each for each in conditions_of(body) if each["type"] == type_), {})


def is_true(body: dict[str, Any], type_: str) -> bool:
    return condition_of(body, type_).get("status") == "True"


def with_cause(message: str, awaited: dict[str, Any] | None) -> str:
    """Add to a waiting object's message what keeps the awaited one from being ready.

    `awaited` is the other object, such as a Table's pool.
    """
    if awaited is None:
        return message
    for type_ in ("Managed", "Accepted", "Ready", "StandbyReady", "Succeeded"):
        said = condition_of(awaited, type_)
        if said and said["status"] != "True" and said["message"]:
            return f"{message} ({awaited['kind']} {awaited['metadata']['name']}: {said['message']})"
    return message


def lag_step(seconds: float) -> int:
    """Round a lag down for a status, so that one that only wavers causes no write."""
    return max((step for step in LAG_STEPS if step <= seconds), default=0)
