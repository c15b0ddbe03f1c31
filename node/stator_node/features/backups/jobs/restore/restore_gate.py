"""Keeps a pool that is being restored from taking what its restore could meet.

Invariants: until the records are back, the pool takes no change and makes no table but the
restore's and the audit's; until the restore ends, nobody else takes the name of one of its tables.
"""

from __future__ import annotations

from typing import Final

from stator_core.errors import ResourceInUseException, ServiceUnavailable
from stator_core.model.tables.table import Table
from stator_node.features.backups.jobs.facts import PoolRestoreJob
from stator_node.features.backups.jobs.restore.audit_tables import is_of_audit
from stator_node.interfaces import Caller, RestoringCaller

CLOSED: Final = (
    "This pool is being restored, and takes no change until its first table serves. Wait for that,"
    " or run `stator archive cancel {owner}`"
)
READING_VERBS: Final = ("Describe", "List", "Get", "Search", "Explain")
# `check_creation` judges a CreateTable.
ALLOWED: Final = frozenset(
    ("StatorRestoreAll", "StatorCancelRestore", "StatorUpdateLogLevel", "CreateTable")
)


class RestoreGate:
    def __init__(self, job: PoolRestoreJob | None) -> None:
        self.job = job  # the latest

    def running(self) -> PoolRestoreJob | None:
        return self.job if self.job is not None and self.job.ended is None else None

    def check_operation(self, operation: str) -> None:
        """Raise ServiceUnavailable for a change that must wait for the records."""
        action = operation.rpartition(":")[2].removeprefix("Stator")
        if operation not in ALLOWED and not action.startswith(READING_VERBS):
            self._check_open()

    def check_creation(self, table: Table, caller: Caller) -> None:
        """Raise DynamoDBError unless this table may be made now."""
        if (job := self.running()) is None or isinstance(caller, RestoringCaller):
            return
        if any(name == table.name for name, *_ in job.facts["tables"]):
            raise ResourceInUseException(f"Table is being restored with its pool: {table.name}")
        if not is_of_audit(table):
            self._check_open()

    def _check_open(self) -> None:
        """A job that has failed restores no records, and its clearing up may need a person."""
        if (job := self.running()) and not job.facts["has_records"] and job.failure is None:
            raise ServiceUnavailable(CLOSED.format(owner=job.name))
