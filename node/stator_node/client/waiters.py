"""Asks again and again until a table or a job has reached a state."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from stator_core.errors import ResourceNotFoundException
from stator_node.client.plans import Call, Plan

WAIT_SECONDS = 600.0
# A pause is a part of the time waited so far, so the wait is never much longer than the work.
PAUSE_SHARE = 0.25
PAUSE_SECONDS_MIN = 0.02
PAUSE_SECONDS_MAX = 5.0
CALL_SECONDS_MIN = 1.0  # so that the last look, too, has time for an answer
ABSENT = "absent"


class WaitFailed(Exception):
    """What a waiter waited for can no longer happen. `answer` is the last description."""

    def __init__(self, message: str, answer: dict[str, Any] | None = None) -> None:
        super().__init__(message)
        self.answer = answer or {}


class Goal(NamedTuple):
    """How to read the state from an answer, and the states that end the wait."""

    state_of: Callable[[dict[str, Any]], str]
    reached: tuple[str, ...]
    failed: tuple[str, ...] = ()


def _table_state(answer: dict[str, Any]) -> str:
    table = answer["Table"]
    if table["TableStatus"] == "ACTIVE":
        for index in (*table.get("GlobalSecondaryIndexes", ()), *table.get("VectorIndexes", ())):
            if index["IndexStatus"] != "ACTIVE":
                return f"{index['IndexStatus']} for the index {index['IndexName']}"
    return str(table["TableStatus"])


def _destinations_state(answer: dict[str, Any]) -> str:
    destinations = answer.get("KinesisDataStreamDestinations", ())
    states = {destination["DestinationStatus"] for destination in destinations}
    if "ACTIVE" in states:
        return "ACTIVE"
    if states and states <= {"DISABLED", "ENABLE_FAILED"}:
        return "DISABLED"
    return ", ".join(sorted(states)) or "without a destination"


# By the names of boto3's waiters: the operation to call, and the goal.
WAITERS = {
    "table_exists": ("DescribeTable", Goal(_table_state, ("ACTIVE",))),
    "table_not_exists": ("DescribeTable", Goal(_table_state, (ABSENT,))),
    "export_completed": (
        "DescribeExport",
        Goal(
            lambda answer: answer["ExportDescription"]["ExportStatus"], ("COMPLETED",), ("FAILED",)
        ),
    ),
    "import_completed": (
        "DescribeImport",
        Goal(
            lambda answer: answer["ImportTableDescription"]["ImportStatus"],
            ("COMPLETED",),
            ("FAILED", "CANCELLED"),
        ),
    ),
    "bulk_operation_completed": (
        "DescribeBulkOperation",
        Goal(
            lambda answer: answer["BulkOperationDescription"]["BulkOperationStatus"],
            ("COMPLETED", "COMPLETED_WITH_ERRORS"),
            ("FAILED", "CANCELLED"),
        ),
    ),
    "contributor_insights_enabled": (
        "DescribeContributorInsights",
        Goal(lambda answer: answer["ContributorInsightsStatus"], ("ENABLED",), ("FAILED",)),
    ),
    "kinesis_streaming_destination_active": (
        "DescribeKinesisStreamingDestination",
        Goal(_destinations_state, ("ACTIVE",), ("DISABLED",)),
    ),
}


def wait(
    name: str,
    members: Mapping[str, Any],
    timeout_seconds: float,
    now: Callable[[], float] = time.monotonic,
) -> Plan[dict[str, Any]]:
    """Return the first answer that shows the waiter's goal."""
    operation, goal = WAITERS[name]
    began = now()
    deadline = began + timeout_seconds
    while True:
        answer: dict[str, Any]
        try:
            answer = yield Call(operation, dict(members), max(deadline - now(), CALL_SECONDS_MIN))
            state = goal.state_of(answer)
        except ResourceNotFoundException:
            if operation != "DescribeTable":
                raise
            answer, state = {}, ABSENT
        if state in goal.reached:
            return answer
        told = f"waited for {name} of {', '.join(map(str, members.values()))}, but it is {state}"
        if state in goal.failed:
            raise WaitFailed(f"{told}. This error's `answer` says why", answer)
        seconds_left = deadline - now()
        if seconds_left <= 0:
            raise TimeoutError(f"{told} after {timeout_seconds:g} s. Raise timeout_seconds")
        pause = max(PAUSE_SHARE * (now() - began), PAUSE_SECONDS_MIN)
        yield min(pause, PAUSE_SECONDS_MAX, seconds_left)
