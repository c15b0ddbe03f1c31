"""The four Describe operations: filters, pages, and their entries as JSON.

A token names the last entry of its page, so a page follows on whatever has come or gone meanwhile.
"""

from __future__ import annotations

import base64
from collections.abc import Callable, Iterable
from functools import partial
from operator import itemgetter

from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling.members import (
    SUSPENSIONS,
    TRACKING,
    present,
    tracking_members,
)
from stator_core.features.capacity.scaling.targets import Action, Activity, Key, Target, role_arn
from stator_core.json_types import Members
from stator_core.services import ServiceError

PAGE_ENTRIES_MAX, PAGE_POLICIES_MAX = 50, 10
ALARMS = ("AlarmHigh", "AlarmLow", "ProvisionedCapacityHigh", "ProvisionedCapacityLow")
_NUMBER_MAX = 10**18

Entry = tuple[str, Callable[[], Members]]  # where it stands, and what is shown of it


def targets(body: Members, found: Iterable[Target]) -> Members:
    names = body.get("ResourceIds")
    asks = _filter(body, names)
    entries = ((_place(it.key), partial(_target, it)) for it in found if asks(it.key))
    return _page(body, "ScalableTargets", entries, PAGE_ENTRIES_MAX)


def policies(body: Members, found: Iterable[Target]) -> Members:
    asks, names = _of_one(body), body.get("PolicyNames")
    entries = (
        (_place(each.key), partial(_policy, each))
        for each in found
        if each.policy and asks(each.key) and (not names or each.policy.tracking.name in names)
    )
    return _page(body, "ScalingPolicies", entries, PAGE_POLICIES_MAX)


def actions(body: Members, found: Iterable[Target]) -> Members:
    asks, names = _of_one(body), body.get("ScheduledActionNames")
    entries = (
        (f"{_place(target.key)} {each.plan.name}", partial(_action, target, each))
        for target in found
        if asks(target.key)
        for each in target.actions
        if not names or each.plan.name in names
    )
    return _page(body, "ScheduledActions", entries, PAGE_ENTRIES_MAX)


def activities(body: Members, found: Iterable[tuple[int, Activity]]) -> Members:
    """Answer DescribeScalingActivities, newest first. `found` is numbered in order of ending."""
    asks = _of_one(body)
    entries = (
        (f"{_NUMBER_MAX - number:019}", partial(_activity, each))
        for number, each in found
        if asks(each.key)
    )
    return _page(body, "ScalingActivities", entries, PAGE_ENTRIES_MAX)


def alarm_kinds(target: Target) -> list[str]:
    never_in = target.policy is not None and target.policy.tracking.never_in
    return [each for each in ALARMS if not (never_in and each == "AlarmLow")]


def alarm_names(target: Target) -> list[Members]:
    names = map(target.alarm_name, alarm_kinds(target))
    return [
        {"AlarmName": it, "AlarmARN": target.arn_of("cloudwatch", f"alarm:{it}")} for it in names
    ]


def _of_one(body: Members) -> Callable[[Key], bool]:
    return _filter(body, [body["ResourceId"]] if "ResourceId" in body else None)


def _filter(body: Members, resources: list[str] | None) -> Callable[[Key], bool]:
    dimension = body.get("ScalableDimension")
    if dimension is not None and not resources:
        raise ValidationException("Scalable dimension cannot be provided without a resource ID.")
    return lambda key: (
        body["ServiceNamespace"] == "dynamodb"
        and (not resources or key.resource_id in resources)
        and dimension in (None, key.dimension)
    )


def _page(body: Members, member: str, entries: Iterable[Entry], most: int) -> Members:
    after, asked = _after(body.get("NextToken"), member), body.get("MaxResults", most)
    if asked < 1:
        raise ValidationException(f"MaxResults must be between 1 and {most}")
    later = sorted((each for each in entries if each[0] > after), key=itemgetter(0))
    page = later[: min(asked, most)]
    answer: Members = {member: [shown() for _, shown in page]}
    if len(later) > len(page):
        answer["NextToken"] = base64.b64encode(f"{member} {page[-1][0]}".encode()).decode()
    return answer


def _after(token: str | None, member: str) -> str:
    if not token:
        return ""
    try:
        kind, place = base64.b64decode(token, validate=True).decode().split(" ", 1)
    except ValueError:
        kind = place = ""
    if kind != member:
        raise ServiceError("InvalidNextTokenException", "The NextToken value is not valid")
    return place


def _place(key: Key) -> str:
    return f"{key.resource_id} {key.direction}"


def _target(target: Target) -> Members:
    return target.key.members() | {
        "MinCapacity": target.minimum,
        "MaxCapacity": target.maximum,
        "RoleARN": role_arn(target.account),
        "CreationTime": round(target.created, 3),
        "SuspendedState": {name: getattr(target, field) for name, field in SUSPENSIONS.items()},
        "ScalableTargetARN": target.arn,
    }


def _policy(target: Target) -> Members:
    assert target.policy is not None
    metric = {"PredefinedMetricSpecification": {"PredefinedMetricType": target.key.metric_type}}
    return target.key.members() | {
        "PolicyARN": target.policy_arn,
        "PolicyName": target.policy.tracking.name,
        "PolicyType": "TargetTrackingScaling",
        TRACKING: tracking_members(target.policy.tracking) | metric,
        "Alarms": alarm_names(target),
        "CreationTime": round(target.policy.created, 3),
    }


def _action(target: Target, action: Action) -> Members:
    plan = action.plan
    return target.key.members() | {
        "ScheduledActionName": plan.name,
        "ScheduledActionARN": target.action_arn(plan.name),
        "Schedule": plan.schedule,
        **present({"Timezone": plan.zone, "StartTime": plan.start, "EndTime": plan.end}),
        "ScalableTargetAction": present({"MinCapacity": plan.minimum, "MaxCapacity": plan.maximum}),
        "CreationTime": round(action.created, 3),
    }


def _activity(activity: Activity) -> Members:
    return activity.key.members() | {
        "ActivityId": activity.identifier,
        "Description": activity.description,
        "Cause": activity.cause,
        "StartTime": round(activity.started, 3),
        "EndTime": round(activity.ended, 3),
        "StatusCode": activity.status,
        "StatusMessage": activity.message,
    }
