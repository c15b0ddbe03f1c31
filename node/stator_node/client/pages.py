"""Follows an operation's answers from page to page."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from stator_node.client.checks import checked_request
from stator_node.client.plans import Call

BY_KEY = ("ExclusiveStartKey", "LastEvaluatedKey")
BY_TOKEN = ("NextToken", "NextToken")
# The request's member that says where to begin, and the answer's that says where it ended.
PAGED = {
    "Query": BY_KEY,
    "Scan": BY_KEY,
    "ExecuteStatement": BY_TOKEN,
    "ListTables": ("ExclusiveStartTableName", "LastEvaluatedTableName"),
    "ListBackups": ("ExclusiveStartBackupArn", "LastEvaluatedBackupArn"),
    "ListGlobalTables": ("ExclusiveStartGlobalTableName", "LastEvaluatedGlobalTableName"),
    "ListBulkOperations": BY_TOKEN,
    "ListContributorInsights": BY_TOKEN,
    "ListExports": BY_TOKEN,
    "ListImports": BY_TOKEN,
    "ListTagsOfResource": BY_TOKEN,
    "ListStreams": ("ExclusiveStartStreamArn", "LastEvaluatedStreamArn"),
    "DescribeStream": ("ExclusiveStartShardId", "LastEvaluatedShardId"),
}


class Pages:
    """A cursor that gives each page."""

    def __init__(
        self, name: str, members: Mapping[str, Any], timeout_seconds: float | None
    ) -> None:
        # A copy, since a generator among the members would be empty for the second page.
        self._first = Call(name, checked_request(name, members), timeout_seconds)
        self.next_call: Call | None = self._first

    def take(self, answer: dict[str, Any]) -> list[dict[str, Any]]:
        start, end = PAGED[self._first.name]
        last = answer.get("StreamDescription", answer).get(end)  # DescribeStream has it in there.
        if last is None:
            self.next_call = None
        else:
            self.next_call = self._first._replace(members=self._first.members | {start: last})
        return [answer]
