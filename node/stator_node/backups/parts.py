"""The dependencies of the backup operations. `service.py` builds them if there is an archive."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

from stator_core.archive.lines import Pin, Window
from stator_core.tables.table import Table
from stator_node.archive.keeping import Keeping
from stator_node.archive.reader import Reader
from stator_node.backups.filling import Filling
from stator_node.backups.jobs import FOR_ARCHIVE, Job, Jobs
from stator_node.buckets.bucket import Store
from stator_node.doors import Caller, Clock
from stator_node.tables.catalog import Catalog
from stator_node.tables.life import TableLife

LOOK_SECONDS = 1.0
Members = dict[str, Any]
# Raises DynamoDBError, StorageFailed or StoreFailed. A gateway waits eight seconds for it.
Operation = Callable[[Members, Caller], Awaitable[Members]]


@dataclass(frozen=True, slots=True)
class Parts:
    catalog: Catalog
    life: TableLife
    keeper: Keeping
    store: Store
    reader: Reader
    jobs: Jobs
    filling: Filling
    clock: Clock

    def window(self, table: Table) -> Window | None:
        """What clients may restore of a table; None: it has no recovery."""
        return self.life.rules.restorable(self.keeper.window(table), self.clock.now())

    def archive_obstacle(self) -> str:
        """Why a retained point is not whole yet."""
        problem = self.keeper.status()["trouble"]
        return FOR_ARCHIVE if problem is None else f"{FOR_ARCHIVE}: {problem['message']}"

    async def until_whole(self, job: Job, point_name: str) -> Pin:
        """The job says meanwhile why it waits. Raises NotRestorable."""
        whole, obstacle = asyncio.create_task(self.keeper.until_whole(point_name)), job.waits_for
        try:
            while not whole.done():
                job.waits_for = obstacle or self.archive_obstacle()
                await asyncio.wait([whole], timeout=LOOK_SECONDS)
        finally:
            whole.cancel()
        job.waits_for = obstacle
        return whole.result()
