"""What the operations of this room work with. Made by `service.py` where there is an archive."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

from stator_core.archive.lines import Window
from stator_core.tables.table import Table
from stator_node.archive.keeping import Keeping
from stator_node.archive.reader import Reader
from stator_node.backups.filling import Filling
from stator_node.backups.jobs import Jobs
from stator_node.buckets.bucket import Store
from stator_node.doors import Caller, Clock
from stator_node.tables.catalog import Catalog
from stator_node.tables.life import TableLife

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
