"""Isolates Regions on a server without `--regions`: each sees only what its own requests made.

A table's Region is that of its ARN, and so it is with its streams, backups, exports, imports and
auto scaling. The resolver refuses another Region's, and lists leave them out. Stator's own
operations see all Regions, unless they name one by an ARN.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Final

import orjson

from stator_core.json_types import Body
from stator_core.model.tables.arn import region_in_arns, region_of
from stator_core.model.tables.table import Table
from stator_core.requests.references.members import references
from stator_core.requests.references.resolver import Resolver
from stator_core.requests.tables import list_tables
from stator_core.services import SCALING
from stator_node.engine.operations.items import Answer
from stator_node.interfaces import Caller, Executor
from stator_node.pending import as_pending, then

# The list in the answer, and the member of an entry that says whose it is.
LISTS: Final = {
    "ListStreams": ("Streams", "StreamArn"),
    "ListBackups": ("BackupSummaries", "BackupArn"),
    "ListExports": ("ExportSummaries", "ExportArn"),
    "ListImports": ("ImportSummaryList", "ImportArn"),
    "ListBulkOperations": ("BulkOperationsSummaryList", "BulkOperationArn"),
    "ListContributorInsights": ("ContributorInsightsSummaries", "TableName"),
    **{
        f"{SCALING}:Describe{what}": (what, "ResourceId")
        for what in ("ScalableTargets", "ScalingPolicies", "ScheduledActions", "ScalingActivities")
    },
}


class RegionIsolation:
    """An `interfaces.Executor` that hides what other Regions' requests have made."""

    def __init__(self, executor: Executor, tables: Mapping[str, Table], account: str) -> None:
        self.operations = executor.operations
        self._execute = executor.execute
        self._tables = tables
        self._resolver = Resolver(tables.get, account, has_regions=False)

    def execute(self, operation: str, body: Body, caller: Caller) -> Answer:
        region = region_in_arns(caller.region)
        if operation.startswith("Stator"):
            for member, text in references(operation, body):
                if text.startswith("arn:") and text.count(":") >= 5:
                    self._resolver.resolved(operation, {member: text}, region_of(text))
            return self._execute(operation, body, caller)
        if operation == "ListTables":
            own = {name: each for name, each in self._tables.items() if _is_shown(each, region)}
            return orjson.dumps(list_tables.parse(body).answer(own))
        answer = self._execute(operation, self._resolver.resolved(operation, body, region), caller)
        if operation in LISTS:
            return then(as_pending(answer), partial(self._own_entries, *LISTS[operation], region))
        return answer

    def _own_entries(self, member: str, owner: str, region: str, answer: bytes) -> bytes:
        """Drop other Regions' entries from a page. It keeps its token, so more may follow."""
        page = orjson.loads(answer)
        if member in page:
            page[member] = [each for each in page[member] if self._is_own(each[owner], region)]
        return orjson.dumps(page)

    def _is_own(self, text: str, region: str) -> bool:
        """Return whether a name or ARN belongs to the Region.

        A backup stays its Region's when another Region takes the name of its table.
        """
        if text.startswith("arn:"):
            return region_of(text) == region
        return not self._resolver.is_elsewhere(text, region)


def _is_shown(table: Table, region: str) -> bool:
    return region_of(table.arn) == region and not table.is_witness
