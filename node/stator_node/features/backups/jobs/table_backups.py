"""On-demand backups, point-in-time recovery settings, and the backup taken at a deletion.

Invariants: a backup stays while a restore reads it; nothing is retained of a table whose items may
have begun to go.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial

from stator_core.errors import BackupInUseException, BackupNotFoundException, DynamoDBError
from stator_core.features.backups.archive.timelines import Moment, Timeline
from stator_core.features.backups.evidence import (
    PointEvidence,
    backup_deletion_requested,
    backup_expired,
    backup_unfinished,
)
from stator_core.features.backups.requests import backup, list_backups, recovery
from stator_core.features.backups.requests.backup import Backup
from stator_core.features.backups.requests.members import not_found, source_table
from stator_core.json_types import Members
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.tables.owner import is_found
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.engine.tables.missing_keys import unless_locked
from stator_node.features.backups.jobs.context import BackupContext, Operation
from stator_node.features.backups.jobs.jobs import ARCHIVE_WAIT_SECONDS_MAX, OVERDUE
from stator_node.interfaces import Caller

logger = logging.getLogger(__name__)
AGAIN_SECONDS = 2.0


class TableBackups:
    def __init__(self, context: BackupContext) -> None:
        self._context = context
        self._archive_manager = context.archive_manager
        self._tables = context.catalog.tables
        # These hold the TableIds of the tables that can no longer be backed up, and of those that
        # requests are backing up now.
        self._leaving = {t.table_id for t in self._tables.values() if t.status == "DELETING"}
        self._held: list[str] = []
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
        self._context.catalog.check_key(table)
        with self._holding(table):
            statistics = self._context.life.statistics(table)
            described = backup.described(table, statistics, name, now, machine.new_uuid().hex)
            return await self._retain(table, described, token)

    async def before_deletion(self, table: Table) -> None:
        """Return when the store has all that is to outlive the table. Raises StorageFailed."""
        self._leaving &= {each.table_id for each in self._tables.values()}
        self._leaving.add(table.table_id)
        self._context.catalog.withdraw(table.name)
        self._archive_manager.keep_access(table)
        is_locked = partial(self._context.catalog.missing_keys.is_locked, table)
        loss = f"table {table.name} leaves only what the archive has already"
        while not await unless_locked(self._archive_all(table), is_locked, loss):
            try:
                await self._keep_archived_state(table)
                return
            except (DynamoDBError, StoreFailed) as error:
                logger.warning("table %s waits for its last backup: %s", table.name, error)

    async def _keep_archived_state(self, table: Table) -> None:
        """Make the last archived state the SYSTEM backup, since the table cannot be read."""
        manager = self._archive_manager
        moment = await self._last_archived(table)
        # Without a window, an earlier process may have made that backup and ended the timeline.
        if manager.window(table) and (last := self._last_backup(table)):
            self._drop_unfinished(last, "its table's key is gone")
        if moment and manager.window(table) and self._last_backup(table) is None:
            statistics, now = self._context.life.statistics(table), self._context.clock.now()
            described = backup.described_at_deletion(table, statistics, now)
            name = backup.pin_name(described["BackupDetails"]["BackupArn"])
            manager.retain(name, table, moment, {"backup": described, "token": None})
        manager.end_timelines(table)

    async def _last_archived(self, table: Table) -> Moment | None:
        """Return the last moment of a table that the store has. Raises StoreFailed.

        The store is read, because the manager knows only the time that a client last asked for, and
        none just after a start.
        """
        manager, found = self._archive_manager, None
        if window := manager.window(table):
            with suppress(NotRestorable):
                timeline = Timeline(window.timeline, table, 0, window.days)
                found = await self._context.reader.window(timeline)
        found = found or manager.stored_window(table)
        return Moment(found.timeline, found.latest) if found else None

    async def _archive_all(self, table: Table) -> None:
        while True:
            try:
                if table.table_id not in self._held:
                    await self._keep_last_state(table)
                    return await self._archive_manager.before_deletion(table)
                await self._archive_manager.send_timeline(table)
            except (DynamoDBError, NotRestorable) as error:
                logger.warning("table %s waits for its last backup: %s", table.name, error)
            await asyncio.sleep(AGAIN_SECONDS)

    async def expire(self) -> None:
        now = asyncio.get_running_loop().time()
        expired = [each for each in self.all() if each.has_expired(self._context.clock.now())]
        self._expired_at = {each.arn: self._expired_at.get(each.arn, now) for each in expired}
        for each in expired:
            hidden_seconds = now - self._expired_at[each.arn]
            evidence = backup_expired(each, self._context.clock.now(), hidden_seconds)
            if evidence and not self.is_in_use(each.arn):
                self._drop(each, evidence)

    def _drop_unfinished(self, last: Backup, obstacle: str) -> None:
        if evidence := backup_unfinished(last, obstacle):
            self._drop(last, evidence)

    def _drop(self, dropped: Backup, evidence: PointEvidence) -> None:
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
        deleted = {table.table_id for table in self._tables.values() if table.status == "DELETING"}
        for each in waiting:
            is_overdue = now - self._waiting_since[each.arn] >= ARCHIVE_WAIT_SECONDS_MAX
            if is_overdue and each.pin.table.table_id not in deleted:
                why = f"{OVERDUE}: {self._context.archive_obstacle()}"
                logger.error("the backup %s has failed: %s", each.arn, why)
                self._archive_manager.fail(each.pin, why)

    async def _keep_last_state(self, table: Table) -> None:
        if self._archive_manager.window(table) or self._last_backup(table):
            self._archive_manager.check_found()  # The store may have a whole one.
        if (last := self._last_backup(table)) and self._archive_manager.failure_of(last.pin.name):
            self._drop_unfinished(last, "it has failed, and is taken again")
        if self._archive_manager.window(table) is not None and self._last_backup(table) is None:
            statistics, now = self._context.life.statistics(table), self._context.clock.now()
            await self._retain(table, backup.described_at_deletion(table, statistics, now))
        if last := self._last_backup(table):
            await self._archive_manager.until_whole(last.pin.name)

    def _last_backup(self, table: Table) -> Backup | None:
        """Return the SYSTEM backup of the table's present deletion.

        A quorum recovery can bring a deleted table back, on a new timeline. The backup of the first
        deletion then lacks its later writes, unless it has come back without any replica.
        """
        window = self._archive_manager.window(table)
        for each in self.all():
            if each.is_system and each.pin.table.table_id == table.table_id:
                is_current = window is not None and window.timeline == each.pin.moment.timeline
                if is_current or not each.pin.whole_at or self._context.workers.is_gone(table):
                    return each
        return None

    async def _retain(self, table: Table, described: Members, token: str | None = None) -> Backup:
        name = backup.pin_name(described["BackupDetails"]["BackupArn"])
        note = {"backup": described, "token": token}
        return Backup(await self._archive_manager.retain_now(name, table, note))

    @contextmanager
    def _holding(self, table: Table) -> Iterator[None]:
        if table.table_id in self._leaving:
            raise not_found(table.name)
        self._held.append(table.table_id)
        try:
            yield
        finally:
            self._held.remove(table.table_id)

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
        self._drop(found, evidence)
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
        if days:
            if not table.recovery_days:  # Its data keys are still in memory, and would give a base.
                self._context.catalog.check_key(table)
            with self._holding(table):
                await self._archive_manager.set_recovery(table, days)
            await self._archive_manager.refresh_windows([table])
        else:
            await self._archive_manager.set_recovery(table, 0)
            # This also frees a deletion that waits for a store which is unavailable.
            last = self._last_backup(table)
            if last and not self.is_in_use(last.arn):
                self._drop_unfinished(last, "a client switched recovery off")
        return self._recovery_of(table, is_new=not table.recovery_days)
