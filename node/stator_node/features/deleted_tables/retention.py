"""Purges kept tables when their period is over, or earlier if the core's `planner.py` says so.

Without a kept table no timer runs. With some, the disks are looked at every few seconds, and the
tables are measured only after news, under pressure, or once a minute.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from stator_core.engine.scheduling import WorkClass
from stator_core.features.deleted_tables.bounds import SETTLE_SECONDS, Kept
from stator_core.features.deleted_tables.disks import FREEING_SECONDS, Disk, Freeing
from stator_core.features.deleted_tables.period import seconds_to_wait
from stator_core.features.deleted_tables.planner import Observed, early_purges
from stator_core.model.evidence.purges import PurgeEvidence, period_over
from stator_core.model.tables.table import Table
from stator_node import maintenance, periodic
from stator_node.features.deleted_tables.space import Space
from stator_node.interfaces import StorageFailed
from stator_node.scheduler import running_scheduler

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole

logger = logging.getLogger(__name__)

LOOK_SECONDS: Final = 2.0
MEASURE_SECONDS: Final = 60.0


class Retention:
    def __init__(self, role: ControlRole, space: Space) -> None:
        self.on_early_purge: Callable[[Table, PurgeEvidence], None] = lambda _table, _why: None
        self.measured: list[Kept] = []
        self.early_purges = 0
        self._role, self._space = role, space
        self._due_at: dict[str, float] = {}  # by TableId, in the time of `maintenance.now`
        self._freeing: dict[str, Freeing] = {}  # by node
        self._disks: list[Disk] = []
        self._news = asyncio.Event()
        self._news_at = self._measured_at = -math.inf
        self._patient_until = -math.inf

    def await_earlier_purges(self) -> None:
        """Allow for tables that the process before has purged, whose space is still to come."""
        self._patient_until = self._role.clock.monotonic() + FREEING_SECONDS

    def note(self, table: Table) -> None:
        """Take note of a deleted table's new state."""
        clock = self._role.clock
        if table.deletion is not None and table.is_kept:
            wait = seconds_to_wait(table.deletion, clock.now())
            self._due_at.setdefault(table.table_id, maintenance.now(clock) + wait)
            self._news_at = clock.monotonic()
            self._news.set()
            return
        for purged in [each for each in self.measured if each.table.table_id == table.table_id]:
            self.measured.remove(purged)
            for disk in self._disks:
                if size := purged.bytes_by_node.get(disk.node):
                    self._freeing[disk.node].add(size, disk, clock.monotonic())

    async def run(self) -> None:
        for table in self._role.catalog.kept():
            self.note(table)
        while await self._news.wait():
            await periodic.tick(LOOK_SECONDS)
            with contextlib.suppress(StorageFailed):  # The next look tries again.
                await self._look()
            if not self._role.catalog.kept():
                self._news.clear()
                self.measured, self._due_at = [], {}

    async def _look(self) -> None:
        space, clock = self._space, self._role.clock
        self._read_disks()
        is_short = any(each.free_bytes < each.wanted_bytes for each in self._disks)
        is_outdated = (
            self._measured_at < self._news_at + SETTLE_SECONDS
            or self._measured_at < clock.monotonic() - MEASURE_SECONDS
            or len(self.measured) != len(self._role.catalog.kept())
        )
        is_due = min(self._due_at.values(), default=math.inf) <= maintenance.now(clock)
        if is_short or is_outdated or is_due or space.unplaced():
            await self._measure()
            await self._purge_due()
            await self._purge_early()

    def _read_disks(self) -> None:
        self._disks, before = self._space.disks(), self._freeing
        known = {*self._role.view.nodes, *(each.node for each in self._disks)}
        self._freeing = {node: before.get(node) or Freeing() for node in known}

    async def _measure(self) -> None:
        self._measured_at, measured = self._role.clock.monotonic(), []
        for table in self._role.catalog.kept():
            await running_scheduler().give_way(WorkClass.HOUSEKEEPING)
            if self._is_present(table):
                measured.append(self._space.measure(table))
        self.measured = [each for each in measured if self._is_present(each.table)]
        self._due_at = {it.table_id: self._due_at[it.table_id] for it in self._role.catalog.kept()}

    async def _purge_due(self) -> None:
        clock = self._role.clock
        for table in self._role.catalog.kept():
            has_waited = self._due_at[table.table_id] <= maintenance.now(clock)
            if has_waited and (evidence := period_over(table, clock.now())):
                await self._purge(table, evidence)

    async def _purge_early(self) -> None:
        self._read_disks()
        space, now = self._space, self._role.clock.monotonic()
        disks = [each for each in self._disks if each.is_nearly_full or now >= self._patient_until]
        coming = {each.node: self._freeing[each.node].coming_bytes(each, now) for each in disks}
        kept = [each for each in self.measured if self._may_purge(each.table)]
        observed = Observed(kept, self._role.clock.now(), disks, coming, space.unplaced())
        for each, evidence in early_purges(observed).items():
            if await self._purge(each.table, evidence):
                text = "the deleted table %s was purged before its period ended: %s"
                logger.warning(text, each.table.name, evidence.reason)
                self.early_purges += 1
                self.on_early_purge(each.table, evidence)

    async def _purge(self, table: Table, evidence: PurgeEvidence) -> bool:
        await asyncio.sleep(0)  # Each purge syncs, so requests are served between them.
        if not self._may_purge(table):
            return False
        try:
            self._role.life.purge(table, evidence)
        except StorageFailed as error:
            self._role.life.storage_failed(error)
            raise
        return True

    def _may_purge(self, table: Table) -> bool:
        role = self._role
        if table.deletion is not None and table.deletion.is_endless:
            return False
        is_free = self._is_present(table) and role.life.why_not_collected(table) is None
        return is_free and role.leadership.why_away() is None and self._space.confirms(table)

    def _is_present(self, table: Table) -> bool:
        """Return whether the table has been neither undeleted nor purged since it was read."""
        return self._role.catalog.deleted.get(table.identifier) is table
