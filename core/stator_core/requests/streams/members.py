"""Members that the operations of DynamoDB Streams share, and how they are refused.

In: a request body whose JSON types are right. Out: violations in DynamoDB's words. Used by
`list_streams.py`, `describe_stream.py`, `get_shard_iterator.py` and `get_records.py`.

The order in which several violations are told is UNCONFIRMED.
"""

from __future__ import annotations

import re
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.limits import (
    SHARD_ID_CHARACTERS_MAX,
    SHARD_ID_CHARACTERS_MIN,
    STREAM_ARN_CHARACTERS_MAX,
)
from stator_core.model.tables.arn import TABLE_ARN_PATTERN
from stator_core.requests.members.constraints import Violations

# What AWS's own tests of its SDKs find in the answer to an ARN that is none.
INVALID_ARN: Final = "Invalid StreamArn"
_STREAM_ARN = re.compile(
    TABLE_ARN_PATTERN + r"/stream/[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}\.[0-9]{3}"
)


def collect_shard_id(violations: Violations, member: str, shard_id: str | None) -> None:
    violations.length(member, shard_id, SHARD_ID_CHARACTERS_MIN, SHARD_ID_CHARACTERS_MAX)


def collect_stream_arn(violations: Violations, member: str, arn: str | None) -> None:
    """Add a violation for an ARN that is too long. `check_stream_arn` finds other mistakes."""
    violations.length(member, arn, 0, STREAM_ARN_CHARACTERS_MAX)


def check_stream_arn(arn: str) -> None:
    """Raise ValidationException for what cannot be a stream's ARN."""
    if _STREAM_ARN.fullmatch(arn) is None:
        raise ValidationException(INVALID_ARN)


def required_arn(body: dict[str, Any]) -> str:
    """Check and return StreamArn, once its violations have been raised."""
    arn: str = body["StreamArn"]
    check_stream_arn(arn)
    return arn
