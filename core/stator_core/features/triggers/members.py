"""The members of the requests about triggers, Lambda's and Stator's own: types and constraints.

AWS: AWS Lambda API Reference. What needs a table or a trigger to be judged is in `mappings.py`.
"""

from __future__ import annotations

import re
from typing import Final

from stator_core.json_types import Json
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
from stator_core.services import LAMBDA, ServiceError

CREATE: Final = f"{LAMBDA}:CreateEventSourceMapping"
UPDATE: Final = f"{LAMBDA}:UpdateEventSourceMapping"
EXISTING_ITEMS: Final = "EXISTING_ITEMS"
POSITIONS: Final = ("LATEST", "AT_TIMESTAMP", "TRIM_HORIZON")  # Lambda's
REPORTS_FAILURES: Final = "ReportBatchItemFailures"
LATEST: Final = "$LATEST"

_QUALIFIER: Final = r"\$LATEST|[a-zA-Z0-9_-]{1,128}"
_NAME: Final = rf"([a-zA-Z0-9_.-]{{1,170}})(?::({_QUALIFIER}))?"
FUNCTION: Final = re.compile(
    rf"(?:(?:arn:aws[a-z-]*:lambda:[\w.-]*:)?(?:\d{{12}}:)?function:)?{_NAME}", re.ASCII
)
RESOURCE: Final = re.compile(
    rf"arn:aws[a-z-]*:lambda:[\w.-]+:\d{{12}}:(function|event-source-mapping):{_NAME}", re.ASCII
)
_ARN_OR_NONE: Final = re.compile(r"(arn:aws[a-z-]*:[a-z0-9.-]+:.*)?")
_PATTERNS: Final = {
    "FunctionName": FUNCTION,
    "Qualifier": re.compile(_QUALIFIER),
    "Resource": RESOURCE,
    "KMSKeyArn": _ARN_OR_NONE,
    "Destination": _ARN_OR_NONE,
}
_LENGTHS: Final = {
    "UUID": (1, 256),
    "EventSourceArn": (0, 1024),
    "KMSKeyArn": (0, 2048),
    "Marker": (0, 1024),
    "Destination": (0, 350),
    "Pattern": (0, 4096),
    "FunctionResponseTypes": (0, 1),
}
_RANGES: Final = {
    "BatchSize": (1, 10_000),
    "MaximumBatchingWindowInSeconds": (0, 300),
    "ParallelizationFactor": (1, 10),
    "MaximumRetryAttempts": (-1, 10_000),
    "MaximumRecordAgeInSeconds": (-1, 604_800),
    "TumblingWindowInSeconds": (0, 900),
    "MaxItems": (1, 10_000),
}
_WORDS: Final = {"FunctionResponseTypes": (REPORTS_FAILURES,), "Metrics": ("EventCount",)}

_DESTINATION: Final = Structure("Destination", {"Destination": STRING})
_CHANGEABLE: Final[dict[str, Shape]] = {
    **{name: INTEGER for name in _RANGES if name != "MaxItems"},
    **dict.fromkeys(("FunctionName", "KMSKeyArn"), STRING),
    **dict.fromkeys(("Enabled", "BisectBatchOnFunctionError"), BOOLEAN),
    "FunctionResponseTypes": STRING_LIST,
    "DestinationConfig": Structure(
        "DestinationConfig", {"OnFailure": _DESTINATION, "OnSuccess": _DESTINATION}
    ),
    "FilterCriteria": Structure(
        "FilterCriteria", {"Filters": List(Structure("Filter", {"Pattern": STRING}))}
    ),
    "MetricsConfig": Structure("MetricsConfig", {"Metrics": STRING_LIST}),
}
_SOURCE: Final[dict[str, Shape]] = {"EventSourceArn": STRING}
_FUNCTION: Final[dict[str, Shape]] = {"FunctionName": STRING}
_UUID: Final[dict[str, Shape]] = {"UUID": STRING}
_PAGE: Final[dict[str, Shape]] = {"Marker": STRING, "MaxItems": INTEGER}
_START: Final[dict[str, Shape]] = {"StartingPosition": STRING, "StartingPositionTimestamp": DOUBLE}

# By operation: its members, and those that it requires.
OPERATIONS: Final[dict[str, tuple[dict[str, Shape], str]]] = {
    CREATE: ({**_SOURCE, **_START, **_CHANGEABLE, "Tags": STRING_MAP}, "FunctionName"),
    UPDATE: (_UUID | _CHANGEABLE, "UUID"),
    f"{LAMBDA}:GetEventSourceMapping": (_UUID, "UUID"),
    f"{LAMBDA}:DeleteEventSourceMapping": (_UUID, "UUID"),
    f"{LAMBDA}:ListEventSourceMappings": (_SOURCE | _FUNCTION | _PAGE, ""),
    f"{LAMBDA}:ListTags": ({"Resource": STRING}, "Resource"),
    f"{LAMBDA}:TagResource": ({"Resource": STRING, "Tags": STRING_MAP}, "Resource Tags"),
    f"{LAMBDA}:UntagResource": ({"Resource": STRING, "TagKeys": STRING_LIST}, "Resource TagKeys"),
    f"{LAMBDA}:ListFunctions": (_PAGE, ""),
    f"{LAMBDA}:GetFunction": (_FUNCTION | {"Qualifier": STRING}, "FunctionName"),
    f"{LAMBDA}:GetFunctionConfiguration": (_FUNCTION | {"Qualifier": STRING}, "FunctionName"),
    "StatorListTriggers": ({"TableName": STRING, **_PAGE}, ""),
    "StatorListDeadLetters": (_UUID | _PAGE, "UUID"),
    "StatorRedriveDeadLetters": ({**_UUID, "Marker": STRING, "Continue": BOOLEAN}, "UUID"),
    "StatorDeleteDeadLetters": ({**_UUID, "Marker": STRING}, "UUID"),
}


def checked(operation: str, body: Json) -> Json:
    """Return the operation's checked members.

    Raises SerializationException or ValidationException.
    """
    members, required = OPERATIONS[operation]
    shape, violations = Structure("Request", members), Violations()
    check(body, shape)
    for name in required.split():
        violations.require(path_name(name), body.get(name))
    _collect(violations, body, shape, "")
    violations.raise_any()
    return {name: body[name] for name in members if name in body}


def function_of(text: str) -> tuple[str, str]:
    """Split a checked FunctionName into the name and the version or alias, which may be empty."""
    match = FUNCTION.fullmatch(text)
    assert match is not None
    return match[1], match[2] or ""


def version_of(qualifier: str) -> str:
    """Return the version that runs. Stator keeps no versions, so every alias is the latest."""
    return qualifier if qualifier.isdecimal() else LATEST


def resource_of(arn: str) -> tuple[bool, str]:
    """Return whether a checked Resource is a function, and its name or the mapping's UUID."""
    match = RESOURCE.fullmatch(arn)
    assert match is not None
    return match[1] == "function", match[2]


def function_arn(beside: str, name: str) -> str:
    """Return a function's ARN in the Region and account of the ARN `beside`."""
    return _arn(beside, f"function:{name}")


def mapping_arn(beside: str, uuid: str) -> str:
    return _arn(beside, f"event-source-mapping:{uuid}")


def invalid(message: str) -> ServiceError:
    return ServiceError("InvalidParameterValueException", message)


def not_found(message: str = "The resource you requested does not exist.") -> ServiceError:
    return ServiceError("ResourceNotFoundException", message, status=404)


def _arn(beside: str, resource: str) -> str:
    _, partition, _, region, account, _ = beside.split(":", 5)
    return f"arn:{partition}:{LAMBDA}:{region}:{account}:{resource}"


def _collect(violations: Violations, members: Json, shape: Structure, above: str) -> None:
    for name in (each for each in shape.members if each in members):
        value, path, its = members[name], above + path_name(name), shape.members[name]
        if name in _RANGES:
            violations.range(path, value, *_RANGES[name])
        if name in _LENGTHS:
            violations.length(path, value, *_LENGTHS[name])
        if name in _PATTERNS and not _PATTERNS[name].fullmatch(value):
            violations.add(path, value, match_pattern(_PATTERNS[name].pattern))
        if isinstance(its, Structure):
            _collect(violations, value, its, f"{path}.")
        for number, each in enumerate(value if isinstance(its, List) else (), 1):
            violations.require(f"{path}.{number}.member", each)
            if name in _WORDS:
                violations.enum(f"{path}.{number}.member", each, _WORDS[name])
            elif each and isinstance(its, List) and isinstance(its.of, Structure):
                _collect(violations, each, its.of, f"{path}.{number}.member.")
