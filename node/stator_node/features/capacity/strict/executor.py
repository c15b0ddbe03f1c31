"""Enforces the strict rules for backups, batches and global tables, in front of the router.

It stands behind the forwarding to other Regions, so each Region keeps its own rules. Those that
change a table's descriptor are applied by `tables/lifecycle.py`.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from typing import Any, Final

import orjson

from stator_core.errors import (
    ContinuousBackupsUnavailableException,
    ThrottlingException,
    ValidationException,
)
from stator_core.features.capacity.scaling.targets import Key
from stator_core.features.global_tables import legacy_requests
from stator_core.model.tables.table import Table
from stator_core.requests.items.batch_get_item import BY_PARTITION
from stator_core.requests.members.constraints import table_name_of
from stator_core.requests.tables import update_table
from stator_core.requests.tables.update_table import UpdateTable
from stator_core.services import SCALING
from stator_node.engine.operations.items import Answer
from stator_node.engine.tables import no_regions
from stator_node.interfaces import Caller, Clock, Executor
from stator_node.pending import as_pending

# AWS: API reference, each of these operations.
CALLS_PER_SECOND_MAX: Final = {
    "CreateBackup": 50,
    "DeleteBackup": 10,
    "DescribeBackup": 10,
    "DescribeContinuousBackups": 10,
    "RestoreTableFromBackup": 10,
    "ListBackups": 5,
}
# From CreateTable on. In DynamoDB it is up to six seconds after the table became ACTIVE.
BACKUPS_READY_SECONDS: Final = 5.0
NEED_BACKUPS: Final = ("CreateBackup", "UpdateContinuousBackups")


class StrictExecutor:
    """An `interfaces.Executor` that checks the strict rules before it passes a request on."""

    def __init__(self, executor: Executor, tables: Mapping[str, Table], clock: Clock) -> None:
        self.operations = executor.operations
        self._execute = executor.execute
        self._tables = tables
        self._clock = clock
        self._calls: dict[str, deque[float]] = {
            operation: deque(maxlen=most) for operation, most in CALLS_PER_SECOND_MAX.items()
        }

    def execute(self, operation: str, body: dict[str, Any], caller: Caller) -> Answer:
        if operation in legacy_requests.MEMBERS:
            return no_regions.answer(operation, body, caller)
        if operation in self._calls:
            self._count(self._calls[operation])
        if operation in NEED_BACKUPS:
            self._check_backups_ready(body.get("TableName"))
        elif operation == "UpdateTable" and "ReplicaUpdates" in body:
            self._check_auto_scaled(update_table.parse(body), caller)
        elif operation == "BatchGetItem":
            body = {**body, BY_PARTITION: True}
        return self._execute(operation, body, caller)

    def _count(self, taken: deque[float]) -> None:
        """Count a call, or throttle it. `taken` has the times of the latest accepted calls."""
        now = self._clock.now()
        if len(taken) == taken.maxlen and 0 <= now - taken[0] < 1:
            raise ThrottlingException("Rate exceeded")
        taken.append(now)

    def _check_auto_scaled(self, request: UpdateTable, caller: Caller) -> None:
        """Refuse a replica of a provisioned table unless all its write units have a policy."""
        table, replicas = self._tables.get(request.table_name), request.replicas
        if table is None or not table.is_served or table.billing_mode != "PROVISIONED":
            return
        if replicas is None or replicas.kind != "Create":
            return
        for index in ("", *(each.name for each in table.global_secondary_indexes)):
            asked = Key(table.name, index, "write").members()
            found = as_pending(self._execute(f"{SCALING}:DescribeScalingPolicies", asked, caller))
            if not orjson.loads(found.result())["ScalingPolicies"]:  # It is answered from memory.
                word = "GSI" if index else "Table"
                raise ValidationException(
                    f"{word} write capacity should either be Pay-Per-Request or AutoScaled."
                )

    def _check_backups_ready(self, name: object) -> None:
        table = self._tables.get(table_name_of(name)) if isinstance(name, str) else None
        if table is None or not table.is_served:
            return
        if 0 <= self._clock.now() - table.created < BACKUPS_READY_SECONDS:
            raise ContinuousBackupsUnavailableException(
                f"Backups are being enabled for the table: {table.name}. Please retry later"
            )
