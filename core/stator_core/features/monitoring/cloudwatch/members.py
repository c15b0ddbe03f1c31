"""Checks the types and constraints of CloudWatch's requests, and makes its errors.

AWS: Amazon CloudWatch API Reference. A ValidationException is shown as `ValidationError`.
"""

from __future__ import annotations

import base64
from functools import cache
from typing import Any, Final

import orjson

from stator_core.json_types import Members
from stator_core.requests.members.constraints import Violations, path_name
from stator_core.requests.members.shapes import (
    BOOLEAN,
    DOUBLE,
    INTEGER,
    STRING,
    STRING_LIST,
    TAG_LIST,
    List,
    Shape,
    Structure,
    check,
)
from stator_core.services import ServiceError

STATISTICS: Final = ("SampleCount", "Average", "Sum", "Minimum", "Maximum")
STATES: Final = ("OK", "ALARM", "INSUFFICIENT_DATA")
ACTIONS: Final = ("OKActions", "AlarmActions", "InsufficientDataActions")
SECONDS_MAX: Final = 253_402_300_799  # the end of the year 9999


def _members(*names: str, **others: Shape) -> dict[str, Shape]:
    """Return the shapes of members by name. Those in `names` are strings."""
    return {**dict.fromkeys(names, STRING), **others}


_METRIC: Final = _members("Namespace", "MetricName") | {
    "Dimensions": List(Structure("Dimension", _members("Name", "Value")))
}
_METRIC_STAT: Final = Structure(
    "MetricStat",
    {"Metric": Structure("Metric", _METRIC), "Period": INTEGER, **_members("Stat", "Unit")},
)
_QUERIES: Final = List(
    Structure(
        "MetricDataQuery",
        _members("Id", "Expression", "Label", "AccountId")
        | {"MetricStat": _METRIC_STAT, "ReturnData": BOOLEAN, "Period": INTEGER},
    )
)
_TIMES: Final[dict[str, Shape]] = {"StartTime": DOUBLE, "EndTime": DOUBLE}
_WATCHED: Final = _METRIC | _members("Statistic", "ExtendedStatistic", "Unit") | {"Period": INTEGER}
_NAMES: Final[dict[str, Shape]] = {"AlarmNames": STRING_LIST}
_OF_RULES: Final = _members(RuleNames=STRING_LIST), "RuleNames"

# Each operation has the shapes of its members, and the names of the required ones.
OPERATIONS: Final[dict[str, tuple[dict[str, Shape], str]]] = {
    "GetMetricStatistics": (
        _METRIC
        | _TIMES
        | _members("Unit", Period=INTEGER, Statistics=STRING_LIST, ExtendedStatistics=STRING_LIST),
        "Namespace MetricName StartTime EndTime Period",
    ),
    "GetMetricData": (
        _members(
            "NextToken", "ScanBy", MetricDataQueries=_QUERIES, MaxDatapoints=INTEGER, **_TIMES
        ),
        "MetricDataQueries StartTime EndTime",
    ),
    "ListMetrics": (
        _members("Namespace", "MetricName", "NextToken", "RecentlyActive")
        | {"Dimensions": List(Structure("DimensionFilter", _members("Name", "Value")))},
        "",
    ),
    "PutMetricAlarm": (
        _members("AlarmName", "AlarmDescription", "ComparisonOperator", "TreatMissingData")
        | _WATCHED
        | _members(**dict.fromkeys(ACTIONS, STRING_LIST))
        | _members(EvaluationPeriods=INTEGER, DatapointsToAlarm=INTEGER, Threshold=DOUBLE)
        | _members(ActionsEnabled=BOOLEAN, Metrics=_QUERIES, Tags=TAG_LIST)
        | _members("EvaluateLowSampleCountPercentile"),
        "AlarmName",
    ),
    "DescribeAlarms": (
        _NAMES
        | _members("AlarmNamePrefix", "StateValue", "ActionPrefix", "NextToken")
        | _members("ChildrenOfAlarmName", "ParentsOfAlarmName")
        | {"AlarmTypes": STRING_LIST, "MaxRecords": INTEGER},
        "",
    ),
    "DescribeAlarmsForMetric": (_WATCHED, "Namespace MetricName"),
    "DeleteAlarms": (_NAMES, "AlarmNames"),
    "EnableAlarmActions": (_NAMES, "AlarmNames"),
    "DisableAlarmActions": (_NAMES, "AlarmNames"),
    "SetAlarmState": (
        _members("AlarmName", "StateValue", "StateReason", "StateReasonData"),
        "AlarmName StateValue StateReason",
    ),
    "TagResource": ({"ResourceARN": STRING, "Tags": TAG_LIST}, "ResourceARN Tags"),
    "UntagResource": ({"ResourceARN": STRING, "TagKeys": STRING_LIST}, "ResourceARN TagKeys"),
    "ListTagsForResource": (_members("ResourceARN"), "ResourceARN"),
    "PutInsightRule": (
        _members("RuleName", "RuleState", "RuleDefinition") | {"Tags": TAG_LIST},
        "RuleName RuleDefinition",
    ),
    "DescribeInsightRules": ({"NextToken": STRING, "MaxResults": INTEGER}, ""),
    "DeleteInsightRules": _OF_RULES,
    "EnableInsightRules": _OF_RULES,
    "DisableInsightRules": _OF_RULES,
    "GetInsightRuleReport": (
        _members("RuleName", "OrderBy")
        | _TIMES
        | {"Period": INTEGER, "MaxContributorCount": INTEGER, "Metrics": STRING_LIST},
        "RuleName StartTime EndTime Period",
    ),
}
_REQUIRED_IN: Final = {
    "Dimension": "Name Value",
    "DimensionFilter": "Name",
    "Metric": "Namespace MetricName",
    "MetricStat": "Metric Period Stat",
    "MetricDataQuery": "Id",
    "Tag": "Key Value",
}
# A key is a member's name, or STRUCTURE.MEMBER. `[]` stands for the elements of a list.
_LENGTHS: Final = {
    **dict.fromkeys(("Namespace", "MetricName", "Name", "Id", "AccountId", "Stat"), (1, 255)),
    **dict.fromkeys(("AlarmName", "AlarmNamePrefix", "AlarmNames[]"), (1, 255)),
    **dict.fromkeys(("Value", "ActionPrefix", "ResourceARN"), (1, 1_024)),
    **dict.fromkeys((f"{each}[]" for each in ACTIONS), (1, 1_024)),
    "Label": (0, 2_048),
    "NextToken": (0, 8_192),
    **dict.fromkeys(("Key", "TagKeys[]"), (1, 128)),
    **dict.fromkeys(ACTIONS, (0, 5)),
    "AlarmDescription": (0, 1_024),
    "AlarmNames": (0, 100),
    "Dimensions": (0, 30),
    "Expression": (1, 2_048),
    "ExtendedStatistics": (0, 10),
    **dict.fromkeys(("RuleName", "RuleNames[]"), (1, 128)),
    "RuleDefinition": (1, 8_192),
    "RuleNames": (0, 500),
    "StateReason": (0, 1_023),
    "StateReasonData": (0, 4_000),
    "Statistics": (0, 5),
    "Tag.Value": (0, 256),
}
_RANGES: Final[dict[str, tuple[int, int | None]]] = {
    **dict.fromkeys(("Period", "EvaluationPeriods", "DatapointsToAlarm"), (1, None)),
    **dict.fromkeys(_TIMES, (0, SECONDS_MAX)),
    "MaxDatapoints": (1, None),
    "MaxRecords": (1, 100),
    "MaxResults": (1, 500),
}
_SIZES: Final = ("Bytes", "Kilobytes", "Megabytes", "Gigabytes", "Terabytes")
_AMOUNTS: Final = (*_SIZES, *(each.replace("yte", "it") for each in _SIZES), "Count")
_ENUMS: Final = {
    "AlarmTypes[]": ("CompositeAlarm", "MetricAlarm", "LogAlarm"),
    "ComparisonOperator": (
        *("GreaterThanOrEqualToThreshold", "GreaterThanThreshold", "LessThanThreshold"),
        *("LessThanOrEqualToThreshold", "LessThanLowerOrGreaterThanUpperThreshold"),
        *("LessThanLowerThreshold", "GreaterThanUpperThreshold"),
    ),
    "EvaluateLowSampleCountPercentile": ("evaluate", "ignore"),
    "RecentlyActive": ("PT3H",),
    "ScanBy": ("TimestampDescending", "TimestampAscending"),
    "StateValue": STATES,
    "Statistic": STATISTICS,
    "Statistics[]": STATISTICS,
    "TreatMissingData": ("breaching", "notBreaching", "ignore", "missing"),
    "Unit": (
        *("Seconds", "Microseconds", "Milliseconds", "Percent", "None"),
        *_AMOUNTS,
        *(f"{each}/Second" for each in _AMOUNTS),
    ),
}


def checked(operation: str, body: Members) -> Members:
    """Check a request, and return only its known members.

    Raises SerializationException, ValidationException or ServiceError.
    """
    members, required = OPERATIONS[operation]
    shape, violations = Structure(f"{operation}Input", members), Violations()
    check(body, shape)
    for name in required.split():
        if name not in body:
            raise missing(name)
    known: Members = _known(violations, "", "", body, shape)
    violations.raise_any()
    return known


def _known(violations: Violations, path: str, name: str, value: Any, shape: Shape) -> Any:
    if violations.full:
        return value
    if value is None:
        violations.require(path, None)
    elif isinstance(shape, Structure):
        required, known = _REQUIRED_IN.get(shape.name, "").split(), {}
        prefix = f"{path}." if path else ""
        for member, inner in shape.members.items():
            if member in value or member in required:
                at, rule = _path_and_rule(shape.name, member)
                known[member] = _known(violations, prefix + at, rule, value.get(member), inner)
        return known
    elif name in _LENGTHS:
        violations.length(path, value, *_LENGTHS[name])
    elif name in _RANGES:
        violations.range(path, value, *_RANGES[name])
    elif name in _ENUMS:
        violations.enum(path, value, _ENUMS[name])
    if isinstance(shape, List) and value:
        return [
            _known(violations, f"{path}.{number}.member", f"{name}[]", each, shape.of)
            for number, each in enumerate(value, 1)
        ]
    return value


@cache  # Only the members of known shapes get here.
def _path_and_rule(structure: str, member: str) -> tuple[str, str]:
    own = f"{structure}.{member}"
    return path_name(member), own if own in _LENGTHS else member


def missing(name: str) -> ServiceError:
    message = f"The parameter {name} is required."
    return ServiceError("MissingRequiredParameterException", message, "MissingParameter")


def invalid_value(message: str) -> ServiceError:
    return ServiceError("InvalidParameterValueException", message, "InvalidParameterValue")


def invalid_combination(message: str) -> ServiceError:
    code = "InvalidParameterCombination"
    return ServiceError(f"{code}Exception", message, code)


def token(operation: str, *place: str | int) -> str:
    """Make a NextToken. It names a page's last entry, so it stays valid when entries change."""
    return base64.urlsafe_b64encode(orjson.dumps([operation, *place])).decode()


def place_of(body: Members, operation: str, *first: Any) -> list[Any]:
    """Return the place in a NextToken, or `first` without a token. Their types must agree."""
    if not body.get("NextToken"):
        return list(first)
    try:
        match orjson.loads(base64.urlsafe_b64decode(body["NextToken"])):
            case [its, *place] if its == operation:
                if list(map(type, place)) == list(map(type, first)):
                    return place
    except ValueError:
        pass
    raise ServiceError("InvalidNextToken", "The NextToken is not valid.")
