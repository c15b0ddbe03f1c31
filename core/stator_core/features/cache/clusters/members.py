"""The members of the requests of `aws dax`: types and constraints.

AWS: Amazon DynamoDB API Reference, "DynamoDB Accelerator". What needs a record to be judged is in
`cluster_operations.py` and `group_operations.py`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any, Final

from stator_core.features.cache.rules import is_cache_name
from stator_core.json_types import Json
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
from stator_core.services import DAX, ServiceError, named

PAGE_MAX: Final = 100
TEXT_CHARACTERS_MAX: Final = 1_024
LIST_MEMBERS_MAX: Final = 100

_ARN: Final = re.compile(r"arn:aws[a-z-]*:dax:[\w.-]+:\d{12}:cache/(.+)", re.ASCII)
_TIME: Final = r"(?:sun|mon|tue|wed|thu|fri|sat):(?:[01]\d|2[0-3]):[0-5]\d"
_FORMS: Final = {
    "IamRoleArn": (r"arn:aws[a-z-]*:iam::\d{12}:role/\S+", "the ARN of a role"),
    "NotificationTopicArn": (r"(arn:aws[a-z-]*:sns:\S+)?", "the ARN of a topic"),
    "PreferredMaintenanceWindow": (f"{_TIME}-{_TIME}", "a range such as sun:05:00-sun:09:00"),
    "NotificationTopicStatus": ("active|inactive", "active or inactive"),
    "ClusterEndpointEncryptionType": ("NONE|TLS", "NONE or TLS"),
    "NetworkType": ("ipv4|ipv6|dual_stack", "ipv4, ipv6 or dual_stack"),
    "SourceType": (
        "CLUSTER|PARAMETER_GROUP|SUBNET_GROUP",
        "CLUSTER, PARAMETER_GROUP or SUBNET_GROUP",
    ),
}
_IN_SMALL_LETTERS: Final = (
    *("ClusterName", "ParameterGroupName", "SubnetGroupName", "SourceName"),
    *("ClusterNames", "ParameterGroupNames", "SubnetGroupNames", "PreferredMaintenanceWindow"),
)
# The others are text.
_SHAPES: Final[dict[str, Shape]] = {
    **dict.fromkeys(("ReplicationFactor", "NewReplicationFactor"), INTEGER),
    **dict.fromkeys(("MaxResults", "Duration"), INTEGER),
    **dict.fromkeys(("StartTime", "EndTime"), DOUBLE),
    **dict.fromkeys(("ClusterNames", "ParameterGroupNames", "SubnetGroupNames"), STRING_LIST),
    **dict.fromkeys(("AvailabilityZones", "SecurityGroupIds", "SubnetIds"), STRING_LIST),
    **dict.fromkeys(("NodeIdsToRemove", "TagKeys"), STRING_LIST),
    "Tags": TAG_LIST,
    "ParameterNameValues": List(
        Structure("ParameterNameValue", {"ParameterName": STRING, "ParameterValue": STRING})
    ),
    "SSESpecification": Structure("SSESpecification", {"Enabled": BOOLEAN}),
}
_CHANGEABLE: Final = (
    "Description ParameterGroupName SecurityGroupIds PreferredMaintenanceWindow"
    " NotificationTopicArn"
)
_FOR_GOOD: Final = "SubnetGroupName SSESpecification ClusterEndpointEncryptionType NetworkType"
_PAGE: Final = "MaxResults NextToken"
# By operation: the members that it requires, and its others.
MEMBERS: Final = {
    "CreateCluster": (
        "ClusterName NodeType ReplicationFactor IamRoleArn",
        f"{_CHANGEABLE} {_FOR_GOOD} AvailabilityZones Tags",
    ),
    "DescribeClusters": ("", f"ClusterNames {_PAGE}"),
    "UpdateCluster": ("ClusterName", f"{_CHANGEABLE} NotificationTopicStatus"),
    "DeleteCluster": ("ClusterName", ""),
    "IncreaseReplicationFactor": ("ClusterName NewReplicationFactor", "AvailabilityZones"),
    "DecreaseReplicationFactor": (
        "ClusterName NewReplicationFactor",
        "AvailabilityZones NodeIdsToRemove",
    ),
    "RebootNode": ("ClusterName NodeId", ""),
    "TagResource": ("ResourceName Tags", ""),
    "UntagResource": ("ResourceName TagKeys", ""),
    "ListTags": ("ResourceName", "NextToken"),
    "CreateParameterGroup": ("ParameterGroupName", "Description"),
    "UpdateParameterGroup": ("ParameterGroupName ParameterNameValues", ""),
    "DeleteParameterGroup": ("ParameterGroupName", ""),
    "DescribeParameterGroups": ("", f"ParameterGroupNames {_PAGE}"),
    "DescribeParameters": ("ParameterGroupName", f"Source {_PAGE}"),
    "DescribeDefaultParameters": ("", _PAGE),
    "CreateSubnetGroup": ("SubnetGroupName SubnetIds", "Description"),
    "UpdateSubnetGroup": ("SubnetGroupName", "Description SubnetIds"),
    "DeleteSubnetGroup": ("SubnetGroupName", ""),
    "DescribeSubnetGroups": ("", f"SubnetGroupNames {_PAGE}"),
    "DescribeEvents": ("", f"SourceName SourceType StartTime EndTime Duration {_PAGE}"),
}
OPERATIONS: Final = named(DAX, *MEMBERS)


def checked(operation: str, body: Json) -> Json:
    """Return the operation's checked members, with names in lower case. Raises DynamoDBError."""
    required, optional = (each.split() for each in MEMBERS[operation])
    shapes = {name: _SHAPES.get(name, STRING) for name in (*required, *optional)}
    check(body, Structure("Request", shapes))
    for name in required:
        if body.get(name) is None:
            raise invalid(f"The parameter {name} must be provided.")
    return {name: _value(name, body[name]) for name in shapes if body.get(name) is not None}


def cluster_names(asked: Json) -> list[str]:
    """Return the clusters that a checked request names. Raises ServiceError."""
    if "ResourceName" in asked:
        match = _ARN.fullmatch(asked["ResourceName"])
        if match is None or not is_cache_name(match[1]):
            text = f"{asked['ResourceName']} is no arn:aws:dax:REGION:ACCOUNT:cache/NAME."
            raise ServiceError("InvalidARNFault", text)
        return [match[1].lower()]
    return [asked["ClusterName"]] if "ClusterName" in asked else asked.get("ClusterNames", [])


def page(names: Iterable[str], asked: Json) -> tuple[list[str], Json]:
    """Return one page of the names, and the NextToken member if more follow."""
    rest = sorted({each for each in names if each > asked.get("NextToken", "")})
    shown = rest[: asked.get("MaxResults", PAGE_MAX)]
    return shown, {"NextToken": shown[-1]} if len(rest) > len(shown) else {}


def invalid(message: str) -> ServiceError:
    return ServiceError("InvalidParameterValueException", message)


def contradictory(message: str) -> ServiceError:
    return ServiceError("InvalidParameterCombinationException", message)


def _value(name: str, value: Any) -> Any:
    if isinstance(value, list):
        if len(value) > LIST_MEMBERS_MAX or None in value:
            raise invalid(f"{name} has at most {LIST_MEMBERS_MAX} members, and none is null.")
        return [_value(name, each) for each in value]
    if name == "MaxResults" and not 1 <= value <= PAGE_MAX:
        raise invalid(f"MaxResults must be between 1 and {PAGE_MAX}.")
    if not isinstance(value, str):
        return value
    if len(value) > TEXT_CHARACTERS_MAX:
        raise invalid(f"{name} has at most {TEXT_CHARACTERS_MAX} characters.")
    text = value.lower() if name in _IN_SMALL_LETTERS and value.isascii() else value
    if name in _FORMS and not re.fullmatch(_FORMS[name][0], text, re.ASCII):
        raise invalid(f"{name} must be {_FORMS[name][1]}.")
    return text
