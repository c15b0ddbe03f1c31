"""On-demand backups, and point-in-time recovery settings.

Invariant: a backup stays while a restore reads it.
"""

from __future__ import annotations

import asyncio
import logging

from stator_core.errors import (
    BackupInUseException,
    BackupNotFoundException,
    ContinuousBackupsUnavailableException,
)
from stator_core.features.backups.evidence import (
    PointEvidence,
    backup_deletion_requested,
    backup_expired,
)
from stator_core.features.backups.requests import backup, list_backups, recovery, wholeness
from stator_core.features.backups.requests.backup import Backup
from stator_core.features.backups.requests.members import source_table
from stator_core.json_types import Members
from stator_core.model.tables.owner import is_found
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.features.backups.jobs.context import BackupContext, Operation
from stator_node.features.backups.jobs.jobs import ARCHIVE_WAIT_SECONDS_MAX, OVERDUE
from stator_node.interfaces import Caller

logger = logging.getLogger(__name__)


class TableBackups:
    def __init__(self, context: BackupContext) -> None:
        self._context = context
        self._archive_manager = context.archive_manager
        self._tables = context.catalog.tables
        # by ARN, the loop's time at which it was first seen expired
        self._expired_at: dict[str, float] = {}
        # by ARN, the loop's time at which it was first seen waiting
        self._waiting_since: dict[str, float] = {}

    def operations(self) -> dict[str, Operation]:
        return {
            "CreateBackup": self._create,
            "DescribeBackup": self._describe,
            "DeleteBackup": self._delete,
            "ListBackups": self._list,
            "DescribeContinuousBackups": self._describe_recovery,
            "UpdateContinuousBackups": self._update_recovery,
        }

    def all(self) -> list[Backup]:
        return backup.among(self._archive_manager.retained_points.values())

    def find(self, arn: str, caller: Caller) -> Backup:
        self._archive_manager.check_found()
        now = self._context.clock.now()
        return backup.find(
            self._archive_manager.retained_points, arn, caller.account, caller.region, now
        )

    def _named(self, body: Members, caller: Caller) -> Backup:
        found = self.find(backup.parse_arn(body), caller)
        if not is_found(found.pin.table.owner, body):
            raise BackupNotFoundException(f"Backup not found: {found.arn}")
        return found

    def is_in_use(self, arn: str) -> bool:
        summaries = (table.fill.restore_summary for table in self._tables.values() if table.fill)
        return any(each and each.get("SourceBackupArn") == arn for each in summaries)

    async def make(self, table_name: str, name: str, token: str | None = None) -> Backup:
        table, now = source_table(self._tables, table_name), self._context.clock.now()
        wholeness.check_now(table, ContinuousBackupsUnavailableException)
        self._context.catalog.check_key(table)
        statistics = self._context.life.statistics(table)
        described = backup.described(table, statistics, name, now, machine.new_uuid().hex)
        return await self.retain(table, described, token)

    async def expire(self) -> None:
        now = asyncio.get_running_loop().time()
        expired = [each for each in self.all() if each.has_expired(self._context.clock.now())]
        self._expired_at = {each.arn: self._expired_at.get(each.arn, now) for each in expired}
        for each in expired:
            hidden_seconds = now - self._expired_at[each.arn]
            evidence = backup_expired(each, self._context.clock.now(), hidden_seconds)
            if evidence and not self.is_in_use(each.arn):
                self.drop(each, evidence)

    def drop(self, dropped: Backup, evidence: PointEvidence) -> None:
        deletions = self._context.life.deletions
        deletions.of_table("BackupDropped", dropped.pin.table, evidence, BackupArn=dropped.arn)
        self._archive_manager.drop_point(evidence)

    def waiting(self) -> list[Backup]:
        unfinished = (each for each in self.all() if not each.pin.whole_at)
        return [each for each in unfinished if not self._archive_manager.failure_of(each.pin.name)]

    async def end_overdue(self) -> None:
        """Fail overdue backups, except a deleted table's: its items would go without them."""
        now, waiting = asyncio.get_running_loop().time(), self.waiting()
        self._waiting_since = {each.arn: self._waiting_since.get(each.arn, now) for each in waiting}
        fed = self._archive_manager.shared.fed_tables()
        deleted = {table.table_id for table in fed if table.deletion is not None}
        for each in waiting:
            is_overdue = now - self._waiting_since[each.arn] >= ARCHIVE_WAIT_SECONDS_MAX
            if is_overdue and each.pin.table.table_id not in deleted:
                why = f"{OVERDUE}: {self._context.archive_obstacle()}"
                logger.error("the backup %s has failed: %s", each.arn, why)
                self._archive_manager.fail(each.pin, why)

    async def retain(self, table: Table, described: Members, token: str | None = None) -> Backup:
        name = backup.pin_name(described["BackupDetails"]["BackupArn"])
        note = {"backup": described, "token": token}
        return Backup(await self._archive_manager.retain_now(name, table, note))

    async def _create(self, body: Members, _: Caller) -> Members:
        made = await self.make(*backup.parse_create(body))
        return {"BackupDetails": made.details("CREATING")}

    async def _describe(self, body: Members, caller: Caller) -> Members:
        found = self._named(body, caller)
        return found.answer(encrypts=self._context.life.keys.encrypts)

    async def _delete(self, body: Members, caller: Caller) -> Members:
        found = self._named(body, caller)
        evidence = backup_deletion_requested(found, caller.reason)
        if self.is_in_use(found.arn):
            raise BackupInUseException(f"Backup is being used to restore table: {found.arn}")
        self.drop(found, evidence)
        return found.answer("DELETED", encrypts=self._context.life.keys.encrypts)

    async def _list(self, body: Members, caller: Caller) -> Members:
        self._archive_manager.check_found()
        now = self._context.clock.now()
        kept = (each for each in self.all() if not each.has_expired(now))
        found = (each for each in kept if is_found(each.pin.table.owner, body))
        return list_backups.answer(body, found, caller.account, caller.region)

    async def _describe_recovery(self, body: Members, _: Caller) -> Members:
        table = source_table(self._tables, recovery.parse_describe(body))
        manager = self._archive_manager
        await manager.refresh_windows([table])
        # The refusal must not last, because tools that only read the setting must keep working.
        if (window := manager.window(table)) and manager.is_latest_expected(window):
            manager.check_latest_known(table, window)
        return self._recovery_of(table)

    def _recovery_of(self, table: Table, *, is_new: bool = False) -> Members:
        """Describe a table's recovery. As in DynamoDB, a new window is a single moment."""
        context, window = self._context, self._archive_manager.window(table)
        if (stored := self._archive_manager.stored_window(table)) and is_new:
            stored = stored._replace(latest=stored.earliest)
        shown = context.life.rules.restorable(stored, context.clock.now())
        return recovery.answer(shown, window.days if window else 0)

    async def _update_recovery(self, body: Members, _: Caller) -> Members:
        name, days = recovery.parse_update(body)
        table = source_table(self._tables, name)
        if days and not table.recovery_days:  # Its data keys in memory would give a base.
            self._context.catalog.check_key(table)
        await self._archive_manager.set_recovery(table, days)
        if days:
            await self._archive_manager.refresh_windows([table])
        return self._recovery_of(table, is_new=not table.recovery_days)
