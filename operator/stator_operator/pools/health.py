"""The pool's condition `Healthy`: which part has which problem. Pure.

The supervisor tells the problems of the processes that run. A pod that has ended for a damaged file
says so in its last words, which are read also while no supervisor answers.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from stator_core.problems import Cause, PartProblem
from stator_operator.kubernetes.conditions import Condition
from stator_operator.pools.observation import ObservedPool
from stator_operator.resources.storage_pool import Pool

HEALTHY = "Healthy"
PROBLEMS_NAMED_MAX = 10
DETAIL_CHARACTERS_MAX = 600


def health_conditions(
    pool: Pool, observed: ObservedPool, before: dict[str, Any]
) -> tuple[Condition, ...]:
    """Return the condition Healthy, unless the pool is suspended."""
    if pool.is_suspended:
        return ()
    if problems := _problems(observed):
        return (Condition(HEALTHY, False, problems[0].cause, _message(problems, before)),)
    if observed.nodes is None:
        return (Condition(HEALTHY, None, "NotAsked", "no supervisor answers"),)
    heard = {each.pod for each in observed.nodes if each.is_heard}
    silent = [each.name for each in observed.pods if each.name not in heard]
    if silent or not heard:
        text = f"pod {silent[0]} does not answer" if silent else "no storage pod has answered yet"
        return (Condition(HEALTHY, None, "NotAsked", text),)
    return (Condition(HEALTHY, True, "NoProblems"),)


def _problems(observed: ObservedPool) -> list[PartProblem]:
    found = {(it.pod, it.cause): it for it in (*_of_ended_pods(observed), *observed.problems)}
    return sorted(found.values(), key=lambda each: (each.part != "storage", each.headline))


def _of_ended_pods(observed: ObservedPool) -> Iterator[PartProblem]:
    for part, pods in (("storage", observed.pods), ("supervisor", observed.supervisors.pods)):
        for pod in pods:
            if pod.damage:
                yield PartProblem(
                    part, pod.name, pod.zone, "", Cause.FILE_DAMAGED.value, pod.damage
                )


def _message(problems: list[PartProblem], before: dict[str, Any]) -> str:
    """Return the condition's message.

    It stays while the same parts have the same causes, because the details hold figures that
    change.
    """
    named = problems[:PROBLEMS_NAMED_MAX]
    more = f", and {len(problems) - len(named)} more" if len(problems) > len(named) else ""
    head = f"{', '.join(each.headline for each in named)}{more}. "
    for each in before.get("conditions", ()):
        if each["type"] == HEALTHY and each["message"].startswith(head):
            return str(each["message"])
    return head + "; ".join(f"{it.pod}: {it.detail[:DETAIL_CHARACTERS_MAX]}" for it in named)
