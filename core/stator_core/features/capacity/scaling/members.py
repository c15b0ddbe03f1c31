"""The members of Application Auto Scaling's requests: JSON types, constraints, the target named.

AWS: Application Auto Scaling API Reference.
"""

from __future__ import annotations

import re
from collections.abc import Container

from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling.targets import DIRECTIONS, Key, Tracking
from stator_core.json_types import Members
from stator_core.limits import (
    TAG_KEY_CHARACTERS_MAX,
    TAG_VALUE_CHARACTERS_MAX,
)
from stator_core.requests.members.constraints import Violations, match_pattern, path_name
from stator_core.requests.members.shapes import (
    BOOLEAN,
    DOUBLE,
    INTEGER,
    STRING,
    STRING_LIST,
    STRING_MAP,
    List,
    Shape,
    Structure,
    check,
)

TRACKING = "TargetTrackingScalingPolicyConfiguration"
UNSUPPORTED = "Unsupported service namespace, resource type or scalable dimension"
NAMESPACES = (
    *("appstream", "cassandra", "comprehend", "custom-resource", "dynamodb", "ec2", "ecs"),
    *("elasticache", "elasticmapreduce", "kafka", "lambda", "neptune", "rds", "sagemaker"),
    "workspaces",
)
SUSPENSIONS = {
    "DynamicScalingInSuspended": "in_suspended",
    "DynamicScalingOutSuspended": "out_suspended",
    "ScheduledScalingSuspended": "schedules_suspended",
}
TRACKING_MEMBERS: dict[str, Shape] = {
    "TargetValue": DOUBLE,
    "ScaleInCooldown": INTEGER,
    "ScaleOutCooldown": INTEGER,
    "DisableScaleIn": BOOLEAN,
}
LIST_ENTRIES_MAX = 50
TAG_KEYS_MAX = 200
SECONDS_MAX = 253_402_300_799  # the end of the year 9999

BOUNDS: dict[str, Shape] = {"MinCapacity": INTEGER, "MaxCapacity": INTEGER}
_TARGET: dict[str, Shape] = dict.fromkeys(
    ("ServiceNamespace", "ResourceId", "ScalableDimension"), STRING
)
_PAGE: dict[str, Shape] = {**_TARGET, "MaxResults": INTEGER, "NextToken": STRING}
_METRIC = Structure("PredefinedMetricSpecification", {"PredefinedMetricType": STRING})
MEMBERS: dict[str, dict[str, Shape]] = {
    "RegisterScalableTarget": {
        **_TARGET,
        **BOUNDS,
        "RoleARN": STRING,
        "SuspendedState": Structure("SuspendedState", dict.fromkeys(SUSPENSIONS, BOOLEAN)),
        "Tags": STRING_MAP,
    },
    "DeregisterScalableTarget": _TARGET,
    "PutScalingPolicy": {
        "PolicyName": STRING,
        **_TARGET,
        "PolicyType": STRING,
        TRACKING: Structure(TRACKING, {**TRACKING_MEMBERS, _METRIC.name: _METRIC}),
    },
    "DeleteScalingPolicy": {"PolicyName": STRING, **_TARGET},
    "PutScheduledAction": {
        **dict.fromkeys(("ScheduledActionName", "Schedule", "Timezone"), STRING),
        **_TARGET,
        "StartTime": DOUBLE,
        "EndTime": DOUBLE,
        "ScalableTargetAction": Structure("ScalableTargetAction", BOUNDS),
    },
    "DeleteScheduledAction": {"ScheduledActionName": STRING, **_TARGET},
    "DescribeScalableTargets": {**_PAGE, "ResourceIds": STRING_LIST},
    "DescribeScalingPolicies": {**_PAGE, "PolicyNames": STRING_LIST},
    "DescribeScheduledActions": {**_PAGE, "ScheduledActionNames": STRING_LIST},
    "DescribeScalingActivities": _PAGE,
    "TagResource": {"ResourceARN": STRING, "Tags": STRING_MAP},
    "UntagResource": {"ResourceARN": STRING, "TagKeys": STRING_LIST},
    "ListTagsForResource": {"ResourceARN": STRING},
}
_REQUIRED = {
    *("ServiceNamespace", "PolicyName", "ScheduledActionName", "ResourceARN", "TagKeys"),
    *("TargetValue", "PredefinedMetricType"),
}
_LENGTHS = {
    **dict.fromkeys(("ResourceId", "RoleARN", "Schedule", "Timezone"), (1, 1_600)),
    **dict.fromkeys(("PolicyName", "ScheduledActionName"), (1, 256)),
    **dict.fromkeys(("ResourceIds", "PolicyNames", "ScheduledActionNames"), (0, LIST_ENTRIES_MAX)),
    "ResourceARN": (1, 1_011),
    "TagKeys": (0, TAG_KEYS_MAX),
}
_RANGES: dict[str, tuple[int, int | None]] = {
    **dict.fromkeys(("StartTime", "EndTime"), (0, SECONDS_MAX)),
    **dict.fromkeys(("MinimumUnits", "MaximumUnits"), (1, None)),
}
_ENUMS = {
    "ServiceNamespace": NAMESPACES,
    "PolicyType": ("StepScaling", "TargetTrackingScaling", "PredictiveScaling"),
}
# As AWS prints each, and one that says the same without going back over the text.
PATTERNS = {
    "PolicyName": (r"\p{Print}+", re.compile(r"[ -~]+")),
    "ScheduledActionName": (
        r"(?!((^[ ]+.*)|(.*([\u0000-\u001f]|[\u007f-\u009f]|[:/|])+.*)|(.*[ ]+$))).+",
        re.compile(r"(?! )[^\x00-\x1f\x7f-\x9f:/|]+(?<! )"),
    ),
}
_RESOURCE = re.compile(r"table/([^/]+)(?:/index/([^/]+))?")


def check_members(operation: str, body: Members) -> None:
    """Check the members of a request. Raises SerializationException or ValidationException."""
    shape, violations = Structure(f"{operation}Request", MEMBERS[operation]), Violations()
    check(body, shape)
    required = _REQUIRED | ({"Tags"} if operation == "TagResource" else set())
    if not operation.startswith("Describe"):
        required |= _TARGET.keys()
    collect(violations, "", body, shape, required)
    for key, value in body.get("Tags", {}).items() if "Tags" in shape.members else ():
        violations.length("tags.key", key, 1, TAG_KEY_CHARACTERS_MAX)
        violations.length("tags.value", value, 0, TAG_VALUE_CHARACTERS_MAX)
        if violations.full:
            break
    violations.raise_any()


def key_of(body: Members) -> Key:
    """Return the key of the target that a request names. Raises ValidationException."""
    match = _RESOURCE.fullmatch(body["ResourceId"])
    if match is not None and body["ServiceNamespace"] == "dynamodb":
        for direction in DIRECTIONS:
            key = Key(match[1], match[2] or "", direction)
            if key.dimension == body["ScalableDimension"]:
                return key
    raise ValidationException(UNSUPPORTED)


def tracking_of(name: str, members: Members) -> Tracking:
    cooldowns = members.get("ScaleInCooldown"), members.get("ScaleOutCooldown")
    return Tracking(name, members["TargetValue"], *cooldowns, members.get("DisableScaleIn"))


def tracking_members(tracking: Tracking) -> Members:
    values = tracking.percent, tracking.in_cooldown, tracking.out_cooldown, tracking.never_in
    return present(dict(zip(TRACKING_MEMBERS, values, strict=True)))


def present(members: Members) -> Members:
    return {name: value for name, value in members.items() if value is not None}


def collect(
    violations: Violations, prefix: str, body: Members, shape: Structure, required: Container[str]
) -> None:
    """Check each member by its name, also in the requests of `replica_requests.py`."""
    for name, inner in shape.members.items():
        path, value = prefix + path_name(name), body.get(name)
        if value is None:
            if name in required:
                violations.require(path, None)
        elif isinstance(inner, Structure):
            collect(violations, f"{path}.", value, inner, required)
        elif isinstance(inner, List) and isinstance(inner.of, Structure):
            violations.length(path, value, 0 if prefix else 1, LIST_ENTRIES_MAX)
            for number, each in enumerate(value[:LIST_ENTRIES_MAX], 1):
                collect(violations, f"{path}.{number}.member.", each or {}, inner.of, required)
        elif name == "IndexName":
            violations.name(path, value)
        elif name in _ENUMS:
            violations.enum(path, value, _ENUMS[name])
        elif name in _RANGES:
            violations.range(path, value, *_RANGES[name])
        elif name in _LENGTHS:
            violations.length(path, value, *_LENGTHS[name])
            if name in PATTERNS and not PATTERNS[name][1].fullmatch(value):
                violations.add(path, value, match_pattern(PATTERNS[name][0]))
