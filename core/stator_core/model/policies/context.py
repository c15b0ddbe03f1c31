"""A request's context: the keys that conditions and variables read.

Names match in any case, so a context has them in small letters. A value is text, or a tuple of
texts for a key with several. Booleans are `true` and `false`, and times are ISO 8601 or seconds.
A key that is None or an empty tuple is absent.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

type Value = str | tuple[str, ...]
type Context = Mapping[str, Value | None]

LEADING_KEYS: Final = "dynamodb:leadingkeys"
ATTRIBUTES: Final = "dynamodb:attributes"
SELECT: Final = "dynamodb:select"
RETURN_VALUES: Final = "dynamodb:returnvalues"
RETURN_CONSUMED_CAPACITY: Final = "dynamodb:returnconsumedcapacity"
ENCLOSING_OPERATION: Final = "dynamodb:enclosingoperation"
FULL_TABLE_SCAN: Final = "dynamodb:fulltablescan"

SERVICE_NAMESPACE: Final = "application-autoscaling:service-namespace"
SCALABLE_DIMENSION: Final = "application-autoscaling:scalable-dimension"
ALARM_ACTIONS: Final = "cloudwatch:alarmactions"
FUNCTION_ARN: Final = "lambda:functionarn"
OWNER: Final = "stator:owner"  # of a table or stream; absent if there is no such table

SOURCE_IP: Final = "aws:sourceip"
USER_AGENT: Final = "aws:useragent"
SECURE_TRANSPORT: Final = "aws:securetransport"
REQUESTED_REGION: Final = "aws:requestedregion"
CURRENT_TIME: Final = "aws:currenttime"
EPOCH_TIME: Final = "aws:epochtime"
TAG_KEYS: Final = "aws:tagkeys"
RESOURCE_ACCOUNT: Final = "aws:resourceaccount"  # the decision takes it from the resource's ARN
TOKEN_ISSUE_TIME: Final = "aws:tokenissuetime"
MULTI_FACTOR: Final = "aws:multifactorauthpresent"
SOURCE_IDENTITY: Final = "aws:sourceidentity"

# Each is followed by a tag's key.
REQUEST_TAG: Final = "aws:requesttag/"
RESOURCE_TAG: Final = "aws:resourcetag/"
PRINCIPAL_TAG: Final = "aws:principaltag/"

# Only `ForAllValues:`, `ForAnyValue:` and `Null` can read these.
SETS: Final = frozenset({LEADING_KEYS, ATTRIBUTES, TAG_KEYS})


def tag_keys(prefix: str, tags: Mapping[str, str]) -> dict[str, Value]:
    """Return tags as context keys. Tags whose keys differ only in case become one key."""
    keys: dict[str, Value] = {}
    for key, value in tags.items():
        name = prefix + key.lower()
        keys[name] = (*values_of(keys[name]), value) if name in keys else value
    return keys


def values_of(value: Value | None) -> tuple[str, ...]:
    """Return a key's values, however many it has."""
    if value is None:
        return ()
    return (value,) if isinstance(value, str) else value
