"""Parses the auto scaling spec of a `Table` object, and derives its targets.

In: `AutoScaling` of a spec: {"Read": SPEC, "Write": SPEC} for the table, and likewise for each
global index. A SPEC is the object's own members with a capital first letter. Invariant: a spec is
applied when it changes, never again, so it does not undo what its schedules or other Regions did.
"""

from __future__ import annotations

from dataclasses import replace

from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling import settings
from stator_core.features.capacity.scaling.members import BOUNDS, TRACKING_MEMBERS, tracking_of
from stator_core.features.capacity.scaling.settings import Setting
from stator_core.features.capacity.scaling.targets import DIRECTIONS, Given, Key, Plan, Target
from stator_core.json_types import Members
from stator_core.model.tables.table import Table
from stator_core.requests.members.shapes import STRING, List, Structure, check

MEMBER = "AutoScaling"
ScalingSpecs = dict[Key, Members]

_PLAN = Structure("Schedule", {**dict.fromkeys(("Name", "Schedule", "TimeZone"), STRING), **BOUNDS})
_SPEC = Structure("Scaling", {**BOUNDS, **TRACKING_MEMBERS, "Schedules": List(_PLAN)})
_BOTH = Structure(MEMBER, {each.title(): _SPEC for each in DIRECTIONS})


def scaling_specs_of(table: str, index: str, members: Members) -> ScalingSpecs:
    """Parse the specs of one table or index.

    Raises SerializationException or ValidationException.
    """
    check(members, _BOTH)
    found = {
        Key(table, index, it): members[it.title()] for it in DIRECTIONS if it.title() in members
    }
    for key, spec in found.items():
        plans = (each or {} for each in spec.get("Schedules", ()))
        if not BOUNDS.keys() <= spec.keys() or any({"Name", "Schedule"} - {*it} for it in plans):
            raise ValidationException(f"{MEMBER} of the {key.spoken} lacks a member")
    return found


def applied(target: Target | None, key: Key, table: Table, spec: Members, given: Given) -> Target:
    """Return the target with an object's spec applied.

    Bounds that a schedule has set stay, unless the spec has other bounds or has lost a schedule.

    Raises ValidationException, LimitExceededException.
    """
    before = target.wished if target else None
    if target is not None and before == spec:
        return target
    setting, plans = _setting(key, spec), _plans(spec)
    setting.check(key)
    if target is not None and before is not None and set(_plans(before)) <= set(plans):
        if all(before[each] == spec[each] for each in BOUNDS):
            setting = replace(setting, minimum=target.minimum, maximum=target.maximum)
    target = settings.with_setting(target, key, table, setting, given)
    names = {each.name for each in plans}
    kept = tuple(each for each in target.actions if each.plan.name in names)
    target = replace(target, actions=kept, wished=spec)
    for plan in plans:
        try:
            target = settings.with_plan(target, plan, given)
        except ValidationException as error:
            raise ValidationException(f"schedule {plan.name}: {error.message}") from None
    return target


def check_leaves_alone(before: Target | None, after: Target | None) -> None:
    """Raise ValidationException if a client does more than suspend or tag an object's target."""
    if before is None or before.wished is None or (after and _said(after) == _said(before)):
        return
    raise ValidationException(
        f"Auto scaling of table {before.key.table} is set by its Table object: change or remove "
        f"autoScaling.{before.key.direction} of {before.key.index or 'the table'} there"
    )


def is_overruled(target: Target) -> bool:
    """Return whether another Region has changed what the object said."""
    if target.wished is None:
        return False
    desired, present = _setting(target.key, target.wished), settings.setting_of(target)
    return desired.tracking != present.tracking if target.actions else desired != present


def _said(target: Target) -> tuple[Setting, list[Plan]]:
    return settings.setting_of(target), [each.plan for each in target.actions]


def _setting(key: Key, spec: Members) -> Setting:
    tracking = tracking_of(key.usual_policy_name, spec) if "TargetValue" in spec else None
    return Setting(spec["MinCapacity"], spec["MaxCapacity"], tracking)


def _plans(spec: Members) -> list[Plan]:
    return [
        Plan(it["Name"], it["Schedule"], it.get("TimeZone"), *(it.get(name) for name in BOUNDS))
        for it in spec.get("Schedules", ())
    ]
