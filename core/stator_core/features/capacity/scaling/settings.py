"""Validates a target's settings (bounds, policy, schedules), wherever they come from.

The API brings them piece by piece (`changes.py`), a `Table` object all at once (`specs.py`), and
other Regions bounds and policy (`replicas.py`).
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from stator_core.errors import LimitExceededException, ValidationException
from stator_core.features.capacity.scaling import firing
from stator_core.features.capacity.scaling.targets import Given, Key, Plan, Policy, Target, Tracking
from stator_core.limits import (
    SCALING_ACTIONS_MAX,
    SCALING_TARGET_PERCENT_MAX,
    SCALING_TARGET_PERCENT_MIN,
    SCALING_UNITS_MAX,
)
from stator_core.model.tables.table import Table
from stator_core.records import Record

NOT_SCALABLE = (
    "Validation failed for scalable target. Reason: PAY_PER_REQUEST table mode is not scalable."
)


@dataclass(frozen=True, slots=True)
class Setting(Record):
    minimum: int
    maximum: int
    tracking: Tracking | None = None

    def check(self, key: Key) -> None:
        """Check the bounds and the policy. Raises ValidationException."""
        check_bounds(self.minimum, self.maximum)
        if self.tracking is not None:
            check_tracking(key, self.tracking)


def setting_of(target: Target) -> Setting:
    return Setting(target.minimum, target.maximum, target.tracking)


def check_scalable(key: Key, table: Table | None) -> Table:
    if table is None:
        raise ValidationException(f"DynamoDB table does not exist: table/{key.table}")
    if key.index and not any(each.name == key.index for each in table.global_secondary_indexes):
        raise ValidationException(f"DynamoDB index does not exist: {key.resource_id}")
    if key.throughput(table) is None:
        raise ValidationException(NOT_SCALABLE)
    return table


def check_bounds(minimum: int | None, maximum: int | None) -> None:
    if minimum is not None and maximum is not None and maximum < minimum:
        raise ValidationException(firing.BOUNDS_CROSS)
    for name, units in (("Minimum", minimum), ("Maximum", maximum)):
        if units is not None and not 1 <= units <= SCALING_UNITS_MAX:
            raise ValidationException(f"{name} capacity must be between 1 and {SCALING_UNITS_MAX}")


def check_tracking(key: Key, tracking: Tracking) -> None:
    if not SCALING_TARGET_PERCENT_MIN <= tracking.percent <= SCALING_TARGET_PERCENT_MAX:
        raise ValidationException(
            f"For predefined metric type {key.metric_type}, target value must be between "
            f"'{SCALING_TARGET_PERCENT_MIN:.1f}' and '{SCALING_TARGET_PERCENT_MAX:.1f}', but was "
            f"'{float(tracking.percent)}'."
        )
    if min(tracking.in_cooldown or 0, tracking.out_cooldown or 0) < 0:
        raise ValidationException("A cooldown cannot be less than 0")


def with_setting(
    target: Target | None, key: Key, table: Table, setting: Setting, given: Given
) -> Target:
    """Return the target with this setting. Raises ValidationException.

    A new target belongs to its table's Region and account.
    """
    setting.check(key)
    bounds = setting.minimum, setting.maximum
    if target is None:
        region, account = table.arn.split(":")[3:5]
        target = Target(key, given.fresh(), region, account, given.now, *bounds)
    elif bounds != (target.minimum, target.maximum):
        target = replace(target, minimum=setting.minimum, maximum=setting.maximum, is_owed=True)
    return with_tracking(target, setting.tracking, given)


def with_tracking(target: Target, tracking: Tracking | None, given: Given) -> Target:
    if tracking is None:
        return replace(target, policy=None, scaled_in=None, scaled_out=None)
    if target.policy is not None and target.policy.tracking.name == tracking.name:
        return replace(target, policy=replace(target.policy, tracking=tracking))
    return replace(target, policy=Policy(tracking, given.fresh(), given.now))


def with_plan(target: Target, plan: Plan, given: Given) -> Target:
    """Return the target with this scheduled action.

    Raises ValidationException or LimitExceededException.
    """
    if plan.start is not None and plan.end is not None and plan.start >= plan.end:
        raise ValidationException("StartTime must be before EndTime")
    action = firing.planned(plan, target.action(plan.name), given)
    if plan.minimum is None and plan.maximum is None:
        raise ValidationException("At least one of minimum or maximum capacity must be specified")
    check_bounds(plan.minimum, plan.maximum)
    others = without_plan(target, plan.name).actions
    if len(others) >= SCALING_ACTIONS_MAX:
        raise LimitExceededException(
            f"A scalable target has at most {SCALING_ACTIONS_MAX} scheduled actions"
        )
    return replace(target, actions=tuple(sorted((*others, action), key=lambda it: it.plan.name)))


def without_plan(target: Target, name: str) -> Target:
    return replace(target, actions=tuple(it for it in target.actions if it.plan.name != name))
