"""Takes the SYSTEM backup of a deleted table that had point-in-time recovery.

It begins when the table has given up its name, and so takes no more writes. The table feeds its
timeline until that backup is whole, and is not collected while it does. Invariant: a last backup
has the table's last state. If that cannot be read, there is none, and the window stays its days.
"""

from __future__ import annotations

import asyncio
import logging

from stator_core.errors import DynamoDBError, ResourceInUseException
from stator_core.features.backups.evidence import backup_unfinished
from stator_core.features.backups.requests import backup
from stator_core.features.backups.requests.backup import Backup
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.tables.table import Table
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.jobs.context import BackupContext
from stator_node.features.backups.jobs.table_backups import TableBackups
from stator_node.pending import Tasks, doubling_pauses

logger = logging.getLogger(__name__)

LOOK_SECONDS = 0.05
AGAIN_SECONDS = 2.0
SETTLE_SECONDS = 3.0  # A request waits so long after a deletion, to find the backup whole.
PURGE_SECONDS = 2.0


class LastBackups:
    def __init__(self, context: BackupContext, backups: TableBackups) -> None:
        self._context = context
        self._manager = context.archive_manager
        self._backups = backups
        self._tasks = Tasks()
        self._taking: set[str] = set()  # TableIds
        self._expected: dict[str, float] = {}  # by TableId: until when, by the loop's time

    def before_deletion(self, table: Table) -> None:
        """Raises StorageFailed."""
        self._manager.keep_access(table)
        if table.recovery_days and table.table_id not in self._taking:
            self._expected[table.table_id] = asyncio.get_running_loop().time() + SETTLE_SECONDS
            self._begin(table)

    async def round(self) -> None:
        """Take up what an earlier process has left, and tidy up after tables that have gone."""
        kept = self._context.catalog.kept()
        for table in kept:
            if table.recovery_days and table.table_id not in self._taking:
                self._begin(table)
        self._manager.end_windows()
        staying = {each.table_id for each in kept}
        for last in self._backups.all():
            has_failed = last.is_system and self._manager.failure_of(last.pin.name)
            if has_failed and last.pin.table.table_id not in staying:
                self._drop(last, "its table has gone without it")

    async def settle(self) -> None:
        """Wait a moment for the backups of tables that have just been deleted."""
        now = asyncio.get_running_loop().time
        for table_id, until in list(self._expected.items()):
            while now() < until and table_id in self._expected:  # noqa: ASYNC110  # It is brief.
                await asyncio.sleep(LOOK_SECONDS)

    async def check_purge(self, deleted: Table) -> None:
        """Raise ResourceInUseException while a purge would end a backup that can become whole."""
        now = asyncio.get_running_loop().time
        deadline = now() + PURGE_SECONDS
        while (table := self._manager.shared.present(deleted)) and self._is_needed(table):
            if now() < deadline:
                await asyncio.sleep(LOOK_SECONDS)
            elif self._is_held_up(table):
                return
            else:
                raise ResourceInUseException(
                    f"Table {table.name} cannot be purged yet: a backup or export of it is still "
                    "being made. Try again, or undelete it and turn its recovery off."
                )

    def _is_needed(self, table: Table) -> bool:
        if table.archive_timeline is None:
            return False
        last = self._last_backup(table)
        lacks_last = table.recovery_days > 0 and not (last and last.pin.whole_at)
        return lacks_last or self._manager.is_awaited(table.archive_timeline)

    def _is_held_up(self, table: Table) -> bool:
        """Return whether the object store, the key or a partition is away."""
        catalog = self._context.catalog
        lacks_key = catalog.lacks_key(table) or catalog.missing_keys.is_keyless(table)
        is_led = self._context.workers.is_described(table)
        return lacks_key or not is_led or self._manager.health.trouble() is not None

    def stop(self) -> None:
        self._tasks.cancel()

    def _begin(self, table: Table) -> None:
        def ended(_: object) -> None:
            self._taking.discard(table.table_id)
            self._expected.pop(table.table_id, None)

        self._taking.add(table.table_id)
        self._tasks.start(self._take(table)).listen(ended)

    async def _take(self, deleted: Table) -> None:
        now = asyncio.get_running_loop().time
        counted_at = now() + self._manager.shared.partitions.count_seconds
        pauses = doubling_pauses(LOOK_SECONDS, AGAIN_SECONDS)
        while (table := self._feeding(deleted)) is not None:
            try:
                name = await self._whole_backup(table)
                self._expected.pop(table.table_id, None)
                await asyncio.sleep(counted_at - now())
                await self._recount(deleted, name)
                if (table := self._feeding(deleted)) is None or self._manager.end_feed(table):
                    return
            except (DynamoDBError, NotRestorable, StoreFailed) as error:
                logger.warning("table %s waits for its last backup: %s", deleted.name, error)
                await asyncio.sleep(AGAIN_SECONDS)
            await asyncio.sleep(next(pauses))

    def _feeding(self, deleted: Table) -> Table | None:
        """Return the kept table while it has recovery. None: it has ended, or was undeleted."""
        kept = self._context.catalog.deleted.get(deleted.identifier)
        return kept if kept and kept.table_id == deleted.table_id and kept.recovery_days else None

    async def _whole_backup(self, table: Table) -> str:
        """Return the name of its retained point, once the store has all of it."""
        self._manager.check_found()  # The store may have a whole one.
        last = self._last_backup(table)
        if last is not None and self._manager.failure_of(last.pin.name):
            self._drop(last, "it has failed, and is taken again")
        if (last := self._last_backup(table)) is None:
            statistics, now = self._context.life.statistics(table), self._context.clock.now()
            described = backup.described_at_deletion(table, statistics, now)
            last = await self._backups.retain(table, described)
        return (await self._manager.until_whole(last.pin.name)).name

    async def _recount(self, deleted: Table, name: str) -> None:
        point = self._manager.retained_points.get(name)
        if point is not None and (table := self._feeding(deleted)) is not None:
            counted = backup.recounted(point.note["backup"], self._context.life.statistics(table))
            if counted != point.note["backup"]:
                points = self._manager.shared.retained_points
                await points.change_note(point, point.note | {"backup": counted})

    def _last_backup(self, table: Table) -> Backup | None:
        """Return the SYSTEM backup of the table's present deletion.

        An earlier release could bring a deleted table back, on a new timeline. The backup of the
        first deletion then lacks its later writes, unless it has come back without any replica.
        """
        for each in self._backups.all():
            if each.is_system and each.pin.table.table_id == table.table_id:
                is_current = table.archive_timeline == each.pin.moment.timeline
                if is_current or not each.pin.whole_at or self._context.workers.is_gone(table):
                    return each
        return None

    def _drop(self, last: Backup, obstacle: str) -> None:
        if evidence := backup_unfinished(last, obstacle):
            self._backups.drop(last, evidence)
