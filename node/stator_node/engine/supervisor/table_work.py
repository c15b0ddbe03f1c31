"""Activates and deletes tables, and fills and removes indexes, in a cluster.

`tables/states.py` asks for each step. The pods do the work, directed by `supervisor.py`, and
this waits until they report what the next status promises. Invariant: a status is recorded only
when each partition has acknowledged the revision before it, so it is the record of that.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable
from functools import partial

from stator_core.model.tables import status as table_status
from stator_core.model.tables.description import TableStatistics
from stator_core.model.tables.table import Index, Table
from stator_node.engine.cluster_client.reports import identifiers_of
from stator_node.engine.cluster_client.view import NEWS_SECONDS, ClusterView
from stator_node.engine.supervisor.deleted_tables import check_whole
from stator_node.engine.supervisor.supervisor import Supervisor
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import StorageFailed

logger = logging.getLogger(__name__)

LOOK_SECONDS = 0.05
LOOKS_PER_SECOND_MAX = 400
FOLLOWERS_SECONDS_MAX = 2.0


class ClusterTableWork:
    """The `TableWork` of a cluster."""

    def __init__(
        self,
        catalog: Catalog,
        view: ClusterView,
        supervisor: Supervisor,
        *,
        other_gateways: bool = False,
    ) -> None:
        """`other_gateways`: clients come through processes that have views of their own."""
        self._other_gateways = other_gateways
        self._catalog = catalog
        self._view = view
        self._paused = 0
        self._supervisor = supervisor

    async def activate(self, table: Table) -> None:
        """Wait for leaders everywhere, and for this gateway to know them."""
        tables, ready = self._catalog.tables, self._supervisor.ready

        def active(present: Table) -> Table | None:
            return None if present.status == "DELETING" else table_status.table_active(present)

        # Read the table again each time: an index deleted meanwhile never gets its leaders.
        await self._until(lambda: ready.issuperset(identifiers_of(tables[table.name])))
        if table.undeletions and table.fill is not None:
            await self._until_indexed(table.name)
        await self._change(table.name, active)

    async def _until_indexed(self, name: str) -> None:
        """Have an undeleted table that a job left unfinished fill its indexes."""
        descriptions = self._supervisor.descriptions
        while (table := self._catalog.tables[name]).fill is not None:
            if descriptions.is_acknowledged(table) and descriptions.has_indexed(table):
                self._catalog.save(table.changed(fill=None))
            else:
                await self._pause()

    async def close(self, table: Table) -> None:
        """Wait until each partition has committed the deletion, or is sealed on a majority."""
        # The client is answered after the commit, and the table must serve for a moment after that.
        if not (leadership := self._supervisor.leadership).is_committed():
            await leadership.confirm()
        await asyncio.sleep(LOOK_SECONDS)
        words, sealed = self._supervisor.deleted_tables.words, set[str]()
        while not await words.is_closed(table, sealed):
            self._supervisor.descriptions.send(self._catalog.tables[table.name])
            await self._pause()

    def awaited_partitions(self, table: Table) -> str | None:
        return self._supervisor.deleted_tables.words.awaited(table)

    def purge(self, table: Table) -> None:
        """Do nothing, because the supervisor's rounds follow the catalog."""

    def check_undeletion(self, kept: Table, _new: Table) -> Iterable[str]:
        """Refuse an undeletion unless every partition is there. See `before_undeletion`."""
        check_whole(kept, self._view)
        return ()

    async def remove_index(self, table: Table, index: Index) -> None:
        """Wait until no pod holds anything of the index, then record the table without it."""
        await self._until(lambda: index.identifier in self._supervisor.gone)
        await self._change(
            table.name, lambda present: table_status.index_removed(present, index.name)
        )

    async def fill_index(self, table: Table, index: Index) -> None:
        """Wait for the partitions of the index, and until those of the table have filled them."""
        tables, ready = self._catalog.tables, self._supervisor.ready

        def is_wanted() -> bool:
            present = tables[table.name]
            known = present.index(index.name)
            return present.status != "DELETING" and known is not None and known.status == "CREATING"

        async def change(step: Callable[[Table, str], Table]) -> None:
            await self._change(table.name, lambda it: step(it, index.name) if is_wanted() else None)

        await self._until(lambda: index.identifier in ready or not is_wanted())
        await change(table_status.index_backfilling)
        descriptions = self._supervisor.descriptions
        await self._until(lambda: descriptions.has_filled(table, index) or not is_wanted())
        if is_wanted():
            self._catalog.save(table_status.index_filled(tables[table.name], index.name))
        await change(table_status.index_active)

    async def _change(self, name: str, change: Callable[[Table], Table | None]) -> None:
        """Wait until all partitions have acknowledged the record, then record its next status.

        If the record changes meanwhile, this waits for the new one, because the next status would
        also promise that change. It does nothing more once `change` returns None.
        """
        while (after := change(record := self._catalog.tables[name])) is not None:
            await self._until_acknowledged(record)
            if not self._is_outdated(record):
                self._supervisor.descriptions.send(self._catalog.save(after))
                return

    def _is_outdated(self, record: Table) -> bool:
        return self._catalog.tables[record.name].revision > record.revision

    async def _until_acknowledged(self, record: Table) -> None:
        """Wait until every partition's leader has this revision, or the record is outdated.

        Followers answer eventual reads, so they are awaited too, but briefly: one may be
        unavailable.
        """
        descriptions = self._supervisor.descriptions
        is_outdated = partial(self._is_outdated, record)

        def is_in_view() -> bool:
            seen = self._view.tables.get(record.name)
            return seen is not None and seen.revision >= record.revision

        await self._until(lambda: is_outdated() or descriptions.is_acknowledged(record))
        await self._until(lambda: is_outdated() or is_in_view())
        if self._other_gateways and not is_outdated():
            # A client that sees ACTIVE may write through any gateway, so let each poll the pods.
            await asyncio.sleep(NEWS_SECONDS)
        now = asyncio.get_running_loop().time
        deadline = now() + FOLLOWERS_SECONDS_MAX
        await self._until(
            lambda: now() >= deadline or is_outdated() or descriptions.is_applied_by_all(record)
        )

    def statistics(self, table: Table) -> TableStatistics:
        """Return what the table's partitions have counted."""
        return self._view.statistics(table)

    def when_counted(self, _table: Table, answer: Callable[[], bytes]) -> bytes:
        return answer()

    def warming(self, table: Table) -> frozenset[int]:
        return self._supervisor.warming.unready(table)

    def storage_failed(self, error: StorageFailed) -> None:
        """Log the failure. Table operations report it themselves until the store recovers."""
        logger.error("the control store refuses: %s", error)

    async def _until(self, is_so: Callable[[], bool]) -> None:
        while not is_so():  # It depends on other processes, so no event signals it.
            await self._pause()

    async def _pause(self) -> None:
        """Wait before the next look, for longer the more tables wait, to bound all their looks."""
        self._paused += 1
        try:
            await asyncio.sleep(max(LOOK_SECONDS, self._paused / LOOKS_PER_SECOND_MAX))
        finally:
            self._paused -= 1
