"""The two halves of the planner's decision, for tests that look at one of them."""

from __future__ import annotations

from stator_core.engine.placement.planner import decide
from stator_core.engine.placement.types import Action, Observation, Reason, Specification


def plan(specification: Specification, observation: Observation, now: float) -> tuple[Action, ...]:
    return decide(specification, observation, now).actions


def explain(
    specification: Specification, observation: Observation, now: float
) -> tuple[Reason, ...]:
    return decide(specification, observation, now).reasons
