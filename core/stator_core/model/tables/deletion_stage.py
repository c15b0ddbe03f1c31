"""How far a table's deletion has come."""

from __future__ import annotations

from enum import IntEnum

from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table


class Stage(IntEnum):
    LIVING = 0
    DELETING = 1
    KEPT = 2
    PURGED = 3  # or deleted without being kept


def stage_of(table: Table) -> Stage:
    if table.status == DELETED:
        return Stage.KEPT if table.is_kept else Stage.PURGED
    return Stage.DELETING if table.status == "DELETING" else Stage.LIVING
