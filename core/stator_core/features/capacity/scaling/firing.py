"""Fires scheduled actions: each that is due sets its target's bounds, once.

Of the firings that were missed, each action makes up for its newest, in the order of their times.
A clock that is set back repeats none, unless it had been more than a day ahead.
"""

from __future__ import annotations

from dataclasses import replace

from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling import schedules
from stator_core.features.capacity.scaling.schedules import Once, Schedule
from stator_core.features.capacity.scaling.targets import Action, Activity, Given, Plan, Target
from stator_core.model.tables.description import DAY_SECONDS

BOUNDS_CROSS = "Maximum capacity cannot be less than minimum capacity"
_JUST_BEFORE = 0.001


def planned(plan: Plan, before: Action | None, given: Given) -> Action:
    """Return the action for a plan that is put. A rate, and a past `at`, are due at once.

    Raises ValidationException.
    """
    now = given.now
    if before and replace(before.plan, minimum=plan.minimum, maximum=plan.maximum) == plan:
        return replace(before, plan=plan)
    first = now if plan.start is None else plan.start
    schedule = schedules.parse(plan.schedule, plan.zone, given.zones, first)
    due = (
        schedule.moment if isinstance(schedule, Once) else _due(plan, schedule, now - _JUST_BEFORE)
    )
    return Action(plan, before.created if before else now, first, due, now)


def fired(target: Target, given: Given) -> tuple[Target, list[Activity]]:
    """Fire all due actions, and return the new target and the activities.

    Actions that fall due while schedules are suspended are skipped.
    """
    now, due, actions = given.now, [], []
    for action in target.actions:
        is_due = action.due is not None and action.due <= now
        if not is_due and action.reckoned <= now + DAY_SECONDS:
            actions.append(action)
            continue
        plan = action.plan
        first = min(action.first, now) if plan.start is None else plan.start
        try:
            schedule = schedules.parse(plan.schedule, plan.zone, given.zones, first)
        except ValidationException:  # Its time zone is no longer known.
            schedule = schedules.parse(plan.schedule, None, given.zones, first)
        if action.due is not None and is_due:
            newest = schedule.newest(now if plan.end is None else min(now, plan.end))
            due.append((max(action.due, newest or 0), plan))
        actions.append(replace(action, first=first, due=_due(plan, schedule, now), reckoned=now))
    if tuple(actions) == target.actions:
        return target, []
    target, activities = replace(target, actions=tuple(actions)), []
    for _, plan in sorted(due, key=lambda each: (each[0], each[1].name)):
        if not target.schedules_suspended:
            target, activity = _carried_out(target, plan, given)
            activities.append(activity)
    return target, activities


def _due(plan: Plan, schedule: Schedule, after: float) -> float | None:
    if isinstance(schedule, Once):
        return schedule.following(after)
    due = schedule.following(after if plan.start is None else max(after, plan.start - _JUST_BEFORE))
    return None if due is None or (plan.end is not None and due > plan.end) else due


def _carried_out(target: Target, plan: Plan, given: Given) -> tuple[Target, Activity]:
    named = (("min", plan.minimum), ("max", plan.maximum))
    what = " and ".join(f"{name} capacity to {units}" for name, units in named if units)
    minimum, maximum = plan.minimum or target.minimum, plan.maximum or target.maximum
    if minimum > maximum:
        outcome = "Failed", f"Failed to set {what}. Reason: {BOUNDS_CROSS}"
    else:
        outcome = "Successful", f"Successfully set {what}"
        target = replace(target, minimum=minimum, maximum=maximum, is_owed=True)
    said = f"Setting {what}", f"scheduled action name {plan.name} was triggered"
    return target, Activity(target.key, given.fresh(), *said, given.now, given.now, *outcome)
