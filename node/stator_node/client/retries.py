"""Decides which failed calls the client may retry, and how long it waits before it does."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from stator_core import errors
from stator_core.errors import DynamoDBError
from stator_node.api.grpc.contract import Operation

# The server refused before it did anything, so that even a counter's increment may be repeated.
THROTTLES = (
    errors.ProvisionedThroughputExceededException,
    errors.ThrottlingException,
    errors.RequestLimitExceeded,
)
# These get a client token unless they have one. Under it the server does a repeat only once.
WITH_TOKEN = ("TransactWriteItems", "ExecuteTransaction")
OUTCOME_UNKNOWN = (
    errors.ServiceUnavailable,
    errors.InternalServerError,
    errors.TransactionInProgressException,
)
SELECT = re.compile(r"\s*select\b", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class RetryPolicy:
    """Says how often and how soon a failed call is retried.

    A call is tried until its time is up, or at most `attempts_max` times. Each pause is a random
    part of a time that begins at `first_seconds_max`, and doubles with each failure up to
    `seconds_max`.
    """

    attempts_max: int | None = None
    first_seconds_max: float = 0.05
    seconds_max: float = 2.0

    def pause_seconds(self, failures: int, chance: float) -> float:
        """Return how long to wait after so many failures. `chance` is even in [0, 1).

        All of the time is random ("full jitter"), so that clients that failed together do not
        return together.
        """
        assert failures >= 1
        doublings = min(failures - 1, 64)  # More would change nothing, until a float overflows.
        return chance * min(self.seconds_max, self.first_seconds_max * (1 << doublings))


def may_repeat(error: DynamoDBError, operation: Operation, members: Mapping[str, Any]) -> bool:
    """Return whether the call may be sent again after this error."""
    if isinstance(error, THROTTLES):
        return True
    if operation.name in WITH_TOKEN:
        return isinstance(error, OUTCOME_UNKNOWN)
    # The connection broke, and nobody can tell whether before or after the work was done.
    return isinstance(error, errors.ServiceUnavailable) and is_repeatable(operation, members)


def is_repeatable(operation: Operation, members: Mapping[str, Any]) -> bool:
    """Return whether two such calls have the same effect and the same answer as one."""
    if operation.name in ("PutItem", "DeleteItem"):
        # A condition could be true the first time only, and the old item be gone the second time.
        old_item_wanted = members.get("ReturnValues", "NONE") != "NONE"
        return members.get("ConditionExpression") is None and not old_item_wanted
    if operation.name == "ExecuteStatement":
        return _is_select(members)
    if operation.name == "BatchExecuteStatement":
        # Not a generator: that has been used up, and would seem to hold no write.
        statements = members.get("Statements")
        return isinstance(statements, list | tuple) and all(map(_is_select, statements))
    return operation.repeatable


def _is_select(statement: Mapping[str, Any]) -> bool:
    return SELECT.match(str(statement.get("Statement"))) is not None
