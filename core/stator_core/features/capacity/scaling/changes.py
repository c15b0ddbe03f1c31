"""The operations that change a scalable target: each returns the new target and the answer.

In: a body that `members.py` has checked, the target that it names, and its table. All raise
ValidationException or ObjectNotFoundException, in AWS's words where they are known.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling import descriptions, settings
from stator_core.features.capacity.scaling.members import SUSPENSIONS, TRACKING, tracking_of
from stator_core.features.capacity.scaling.settings import Setting
from stator_core.features.capacity.scaling.targets import Given, Key, Plan, Target
from stator_core.json_types import Members
from stator_core.limits import TAGS_PER_RESOURCE_MAX
from stator_core.model.tables.table import Table
from stator_core.requests.tables.tags import RESERVED_PREFIX
from stator_core.services import ServiceError

Outcome = tuple[Target | None, Members]


@dataclass(frozen=True, slots=True)
class Asked:
    body: Members
    key: Key
    target: Target | None
    table: Table | None
    given: Given

    def registered(self, word: str = "registered") -> Target:
        if self.target is None:
            raise _not_found(f"No scalable target {word} for {self.named}")
        return self.target

    @property
    def named(self) -> str:
        return (
            f"service namespace: dynamodb, resource ID: {self.key.resource_id}, "
            f"scalable dimension: {self.key.dimension}"
        )


def register(asked: Asked) -> Outcome:
    body, before = asked.body, asked.target
    if before is not None and body.get("Tags"):
        raise ValidationException(
            "The scalable target that you tried to tag already exists. To update tags on an "
            "existing scalable target, use the TagResource API."
        )
    minimum = body.get("MinCapacity", before and before.minimum)
    maximum = body.get("MaxCapacity", before and before.maximum)
    if minimum is None or maximum is None:
        name = "Minimum" if minimum is None else "Maximum"
        raise ValidationException(f"{name} capacity must be specified")
    settings.check_bounds(minimum, maximum)
    table = settings.check_scalable(asked.key, asked.table)
    setting = Setting(minimum, maximum, before.tracking if before else None)
    target = settings.with_setting(before, asked.key, table, setting, asked.given)
    suspended = body.get("SuspendedState", {})
    flags = {field: suspended[name] for name, field in SUSPENSIONS.items() if name in suspended}
    target = tagged(replace(target, is_owed=True, **flags), body.get("Tags", {}))
    return target, {"ScalableTargetARN": target.arn}


def deregister(asked: Asked) -> Outcome:
    asked.registered("found")
    return None, {}


def put_policy(asked: Asked) -> Outcome:
    body, key, target = asked.body, asked.key, asked.registered()
    before = target.tracking
    is_new = before is None or before.name != body["PolicyName"]
    if (
        body.get("PolicyType", None if is_new else "TargetTrackingScaling")
        != "TargetTrackingScaling"
    ):
        raise ValidationException(
            f"Scalable dimension {key.dimension} only supports TargetTrackingScaling policies"
        )
    if TRACKING in body:
        _check_metric(key, body[TRACKING])
        tracking = tracking_of(body["PolicyName"], body[TRACKING])
        settings.check_tracking(key, tracking)
        if is_new and before is not None:
            raise ValidationException(
                "Only one TargetTrackingScaling policy for a given metric specification is allowed."
            )
        target = settings.with_tracking(target, tracking, asked.given)
    elif is_new:
        raise ValidationException("TargetTrackingScaling policy configuration must be specified")
    return target, {"PolicyARN": target.policy_arn, "Alarms": descriptions.alarm_names(target)}


def delete_policy(asked: Asked) -> Outcome:
    target, name = asked.target, asked.body["PolicyName"]
    if target is None or target.policy is None or target.policy.tracking.name != name:
        raise _not_found(f"No scaling policy found for {asked.named}, policy name: {name}")
    return settings.with_tracking(target, None, asked.given), {}


def put_action(asked: Asked) -> Outcome:
    body, target = asked.body, asked.registered()
    name = body["ScheduledActionName"]
    if before := target.action(name):
        plan = before.plan
    elif "Schedule" in body:
        plan = Plan(name, body["Schedule"])
    else:
        raise ValidationException("Schedule must be set")
    if (bounds := body.get("ScalableTargetAction")) is not None:
        plan = replace(plan, minimum=bounds.get("MinCapacity"), maximum=bounds.get("MaxCapacity"))
    plan = replace(
        plan,
        schedule=body.get("Schedule", plan.schedule),
        zone=body.get("Timezone", plan.zone),
        start=body.get("StartTime"),
        end=body.get("EndTime"),
    )
    return settings.with_plan(target, plan, asked.given), {}


def delete_action(asked: Asked) -> Outcome:
    target, name = asked.registered(), asked.body["ScheduledActionName"]
    if target.action(name) is None:
        raise _not_found(
            "No scheduled action found for service namespace: dynamodb, scalable target ID: "
            f"{target.identifier}, scheduled action name: {name}"
        )
    return settings.without_plan(target, name), {}


def tagged(target: Target, tags: dict[str, str]) -> Target:
    """Return the target with tags added. Raises ValidationException or TooManyTagsException."""
    for key in tags:
        if key.lower().startswith(RESERVED_PREFIX):
            raise ValidationException(f"Tag keys cannot begin with {RESERVED_PREFIX} ({key})")
    merged = dict(target.tags) | tags
    if len(merged) > TAGS_PER_RESOURCE_MAX:
        message = f"A scalable target has at most {TAGS_PER_RESOURCE_MAX} tags"
        raise ServiceError("TooManyTagsException", message)
    return replace(target, tags=tuple(merged.items()))


def untagged(target: Target, keys: list[str]) -> Target:
    return replace(target, tags=tuple(each for each in target.tags if each[0] not in keys))


def _not_found(message: str) -> ServiceError:
    return ServiceError("ObjectNotFoundException", message)


def _check_metric(key: Key, members: Members) -> None:
    metric = members.get("PredefinedMetricSpecification")
    if "CustomizedMetricSpecification" in members:
        raise ValidationException(
            "Only one of PredefinedMetricSpecification or CustomizedMetricSpecification can be set "
            "for target tracking scaling."
            if metric
            else f"Scalable dimension {key.dimension} does not support "
            "CustomizedMetricSpecification."
        )
    if metric is None or metric["PredefinedMetricType"] != key.metric_type:
        raise ValidationException(
            f"Scalable dimension {key.dimension} only supports the following predefined metric "
            f"types: {key.metric_type}"
        )


CHANGES: dict[str, Callable[[Asked], Outcome]] = {
    "RegisterScalableTarget": register,
    "DeregisterScalableTarget": deregister,
    "PutScalingPolicy": put_policy,
    "DeleteScalingPolicy": delete_policy,
    "PutScheduledAction": put_action,
    "DeleteScheduledAction": delete_action,
}
