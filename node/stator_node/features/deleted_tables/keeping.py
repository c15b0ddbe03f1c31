"""A control role's period for deleted tables, and their metrics.

Most runs of `stator local` keep no table, so `retention.py` is loaded only with the first.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from stator_core.exposition import Family
from stator_core.features.deleted_tables.period import kept_seconds
from stator_core.model.tables.deletion import Cause
from stator_core.model.tables.table import Table
from stator_node.features.deleted_tables.flags import KeptPeriod

if TYPE_CHECKING:
    from stator_node.features.deleted_tables.retention import Retention
    from stator_node.roles.control import ControlRole


class Keeping:
    def __init__(self, role: ControlRole, load: Callable[[], Retention]) -> None:
        self.pool_seconds: int | None = None  # the StoragePool's setting
        self._role, self._load = role, load
        self._retention: Retention | None = None
        role.life.kept_seconds = self._kept_seconds
        role.catalog.on_deleted = self._note
        role.add_metrics(self._families)
        role.run(self._resume)

    @property
    def retention(self) -> Retention:
        if self._retention is None:
            self._retention = self._load()
            self._role.run(self._retention.run)
        return self._retention

    async def _resume(self) -> None:
        if self._role.catalog.kept():
            self.retention.await_earlier_purges()

    def _note(self, table: Table) -> None:
        if table.is_kept or self._retention is not None:
            self.retention.note(table)

    def _kept_seconds(self, cause: Cause) -> int:
        setting = self.pool_seconds
        if setting is None and (flag := self._role.settings.of(KeptPeriod)) is not None:
            setting = flag.seconds
        return kept_seconds(cause, setting)

    def _families(self) -> Iterator[Family]:
        loaded, count = self._retention, len(self._role.catalog.kept())
        size = sum(each.size_bytes or 0 for each in loaded.measured) if loaded else 0
        early = loaded.early_purges if loaded else 0
        yield Family("stator_kept_tables", "gauge", "deleted tables that are kept", [({}, count)])
        text = "bytes of one copy of the deleted tables that are kept"
        yield Family("stator_kept_table_bytes", "gauge", text, [({}, size)])
        text = "deleted tables that were purged before their period ended"
        yield Family("stator_early_purges_total", "counter", text, [({}, early)])
