"""Says of every operation what a second attempt would do."""

from __future__ import annotations

import enum
import re
from collections.abc import Mapping
from typing import Any, Final


class Effect(enum.Enum):
    NONE = "It changes nothing."
    IDEMPOTENT = "Twice is the same as once."
    DEDUPLICATED = "The server recognizes a second attempt by its invocation id."
    UNREPEATABLE = "A second attempt could do it again, or be refused because of the first."


READS: Final = """
BatchGetItem DescribeBackup DescribeBulkOperation DescribeContinuousBackups
DescribeContributorInsights DescribeEndpoints DescribeExport DescribeGlobalTable
DescribeGlobalTableSettings DescribeImport DescribeKinesisStreamingDestination DescribeLimits
DescribeStream DescribeTable DescribeTableReplicaAutoScaling DescribeTimeToLive GetItem GetRecords
GetResourcePolicy GetShardIterator ListBackups ListBulkOperations ListContributorInsights
ListExports ListGlobalTables ListImports ListStreams ListTables ListTagsOfResource Query Scan
SearchVectors TransactGetItems
"""
ITEM_WRITES: Final = """
BatchExecuteStatement BatchWriteItem DeleteItem ExecuteStatement ExecuteTransaction PutItem
TransactWriteItems UpdateItem
"""
# Their requests always have a ClientToken.
JOBS: Final = "ExportTableToPointInTime ImportTable StartBulkPutItems"
# Also those that look safe to repeat: a late first attempt would undo what the caller does next.
CHANGES: Final = """
CancelBulkOperation CreateBackup CreateGlobalTable CreateTable DeleteBackup DeleteResourcePolicy
DeleteTable DisableKinesisStreamingDestination EnableKinesisStreamingDestination PutResourcePolicy
RestoreTableFromBackup RestoreTableToPointInTime TagResource UntagResource UpdateContinuousBackups
UpdateContributorInsights UpdateGlobalTable UpdateGlobalTableSettings
UpdateKinesisStreamingDestination UpdateTable UpdateTableReplicaAutoScaling UpdateTimeToLive
"""
EFFECTS: Final = {
    **dict.fromkeys(READS.split(), Effect.NONE),
    **dict.fromkeys(ITEM_WRITES.split(), Effect.DEDUPLICATED),
    **dict.fromkeys(JOBS.split(), Effect.IDEMPOTENT),
    **dict.fromkeys(CHANGES.split(), Effect.UNREPEATABLE),
}

STATEMENTS_MEMBER: Final = {
    "BatchExecuteStatement": "Statements",
    "ExecuteTransaction": "TransactStatements",
}
SELECT: Final = re.compile(r"\s*select\b", re.IGNORECASE)


def effect_of(operation: str, members: Mapping[str, Any]) -> Effect:
    if operation == "ExecuteStatement" and _is_select(members):
        return Effect.NONE
    if operation in STATEMENTS_MEMBER:
        statements = members.get(STATEMENTS_MEMBER[operation])
        # Not a generator: that has been used up, and would seem to hold no write.
        if isinstance(statements, list | tuple) and all(map(_is_select, statements)):
            return Effect.NONE
    return EFFECTS.get(operation, Effect.UNREPEATABLE)


def _is_select(statement: object) -> bool:
    return isinstance(statement, Mapping) and bool(SELECT.match(str(statement.get("Statement"))))
