"""The dependencies of the backup operations. `service.py` builds them if there is an archive."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from stator_core.features.backups.archive.timelines import RetainedPoint, Window
from stator_core.json_types import Members
from stator_core.model.tables.table import Table
from stator_node.engine.object_store.bucket import Store
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.jobs.jobs import FOR_ARCHIVE, AnyJob, Jobs
from stator_node.features.backups.jobs.table_loader import TableLoader
from stator_node.features.backups.jobs.workers import Workers
from stator_node.interfaces import Caller, Clock

if TYPE_CHECKING:
    from stator_node.features.backups.archive.management.archive_manager import ArchiveManager

LOOK_SECONDS = 1.0
# Raises DynamoDBError, StorageFailed or StoreFailed. A gateway waits eight seconds for it.
Operation = Callable[[Members, Caller], Awaitable[Members]]


@dataclass(frozen=True, slots=True)
class BackupContext:
    catalog: Catalog
    life: TableLifecycle
    archive_manager: ArchiveManager
    store: Store
    reader: Reader
    jobs: Jobs
    loader: TableLoader
    workers: Workers
    clock: Clock

    def window(self, table: Table) -> Window | None:
        """Return the times to which clients may restore a table, or None if recovery is off."""
        return self.life.rules.restorable(self.archive_manager.window(table), self.clock.now())

    def archive_obstacle(self) -> str:
        """Return why the archive does not have all of a retained point yet."""
        status = self.archive_manager.status()
        cause = status["trouble"]["message"] if status["trouble"] else status["awaited"]
        return f"{FOR_ARCHIVE}: {cause}" if cause else FOR_ARCHIVE

    async def until_whole(self, job: AnyJob, point_name: str) -> RetainedPoint:
        """Wait for a point to be whole, with the reason in `waits_for`. Raises NotRestorable."""
        whole, obstacle = (
            asyncio.create_task(self.archive_manager.until_whole(point_name)),
            job.waits_for,
        )
        try:
            while not whole.done():
                job.waits_for = obstacle or self.archive_obstacle()
                await asyncio.wait([whole], timeout=LOOK_SECONDS)
        finally:
            whole.cancel()
        job.waits_for = obstacle
        return whole.result()
