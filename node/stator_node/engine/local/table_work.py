"""Activates and deletes tables, and fills and removes indexes, in a single process.

`tables/states.py` asks for each step, which changes stored entries and then saves the table's
next state. After a crash, the state on disk says which step to begin again.
Invariant: an index is ACTIVE only when it holds every entry that follows from the table.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from functools import partial

import orjson

from stator_core.engine.partitions.partition import index_writes
from stator_core.engine.scheduling import WorkClass
from stator_core.model.feeds import expiry
from stator_core.model.feeds.indexes import index_change
from stator_core.model.formats import item_format
from stator_core.model.formats.transaction_format import MEMO, REGION_LOG, TOMBSTONE
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import IDENTIFIER_BYTES
from stator_core.model.tables import status as table_status
from stator_core.model.tables.description import TableStatistics
from stator_core.model.tables.table import Index, Table
from stator_node import machine, periodic
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.sliced_walk import Entries, SlicedWalk
from stator_node.engine.commit.storage_errors import name_of
from stator_node.engine.commit.sync_pace import STALL_SECONDS_MAX
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.states import RETRY_SECONDS
from stator_node.engine.tables.statistics import TableCounter
from stator_node.interfaces import Family, StorageDamaged, StorageFailed, StorageLocked
from stator_node.pending import Pending

logger = logging.getLogger(__name__)


class LocalTableWork:
    """The `TableWork` of `stator local`."""

    def __init__(self, catalog: Catalog, executor: ItemExecutor, counter: TableCounter) -> None:
        self._catalog = catalog
        self._executor = executor
        self._counter = counter

    def statistics(self, table: Table) -> TableStatistics:
        return self._counter.statistics(table)

    def when_counted(self, table: Table, answer: Callable[[], bytes]) -> bytes | Pending[bytes]:
        return self._counter.when_counted(table, answer)

    def warming(self, _table: Table) -> frozenset[int]:
        """One process has no partitions to wait for."""
        return frozenset()

    def storage_failed(self, error: StorageFailed) -> None:
        """Pass the failure to the commit, which handles the recovery."""
        self._executor.commit.storage_failed(error)

    async def activate(self, table: Table) -> None:
        self._catalog.save(table_status.table_active(table))

    async def close(self, table: Table) -> None:
        self._catalog.withdraw(table.name)
        await self._executor.commit.drain()
        # It needs no index by expiry, because it comes back without time to live.
        self._executor.store.delete_range("expiries", *expiry.partition_bounds(table.identifier))

    def awaited_partitions(self, _table: Table) -> str | None:
        """One process has no locks, and no partitions to wait for."""
        return None

    @periodic.timer
    def purge(self, table: Table) -> None:
        """Each start repeats this while the streams last, so nothing is deleted twice."""
        try:
            ranges = (each for identifier in _identifiers(table) for each in _ranges(identifier))
            if has_items := any(self._has_entries(*each) for each in ranges):
                for identifier in _identifiers(table):
                    self._delete_identifier(identifier)
            self._counter.forget(table)
            if not self._has_feed(table):
                self._catalog.remove_deleted(table)
            elif has_items:
                self._executor.store.sync()
        except StorageFailed as error:
            logger.error("the purge of table %s waits for storage: %s", table.name, error)
            self.storage_failed(error)
            asyncio.get_running_loop().call_later(RETRY_SECONDS, self.purge, table)

    def _has_feed(self, table: Table) -> bool:
        return self._catalog.feeds is not None and self._catalog.feeds.has_feed(table)

    async def remove_index(self, table: Table, index: Index) -> None:
        await self._executor.commit.drain()
        self._delete_identifier(index.identifier)
        self._catalog.save(table_status.index_removed(self._catalog.tables[table.name], index.name))

    def _delete_identifier(self, identifier: int) -> None:
        for family, start, end in _ranges(identifier):
            if family != "transactions" or self._has_entries(family, start, end):
                self._executor.store.delete_range(family, start, end)

    def _has_entries(self, family: Family, start: bytes, end: bytes) -> bool:
        try:
            return bool(self._executor.store.cursor(family, start, end).take(1))
        except StorageLocked, StorageDamaged:
            return True

    async def fill_index(self, table: Table, index: Index) -> None:
        """Backfill: scan the table in slices, and write each item's entry.

        Clients' writes maintain the index meanwhile, since the descriptor names it. An item is read
        and its entry written in one iteration of the loop, so no write comes between.
        """
        name = table.name
        # Writes evaluated before the descriptor named the index know nothing of it: they must be
        # in the store before it is read.
        await self._executor.commit.drain()
        if self._is_deleting(name, index.name):
            return
        table = self._catalog.tables[name]
        self._catalog.save(table_status.index_backfilling(table, index.name))
        reopenings = self._executor.commit.reopenings

        def wanted(start: bytes, end: bytes) -> tuple[bytes, bytes] | None:
            return None if self._is_deleting(name, index.name) else (start, end)

        for start, end in keys.scan_bounds(table, None, 0, 1):
            walk = machine.part(SlicedWalk)(self._executor.store, "items")
            bounds = partial(wanted, start, end)
            while not walk.is_over:
                if await walk.next_slice(WorkClass.FEEDS, bounds) is None:
                    return
                is_disk_full = self._executor.commit.space
                if is_disk_full or not self._put_entries(name, index, walk.entries(start, end)):
                    await asyncio.sleep(STALL_SECONDS_MAX)
        await self._executor.commit.drain()
        if self._executor.commit.reopenings != reopenings:
            return  # Unsynced entries may be lost. The index stays CREATING, and is filled again.
        if not self._is_deleting(name, index.name):
            self._catalog.save(table_status.index_active(self._catalog.tables[name], index.name))

    def _is_deleting(self, name: str, index_name: str) -> bool:
        index = self._catalog.tables[name].index(index_name)
        return index is not None and index.status == "DELETING"

    def _put_entries(self, name: str, index: Index, items: Entries) -> bool:
        """Write these items' entries. Return False if the store is stalled and took only some."""
        table, store = self._catalog.tables[name], self._executor.store
        for key, stored in items:
            # Use the stored item: a write in flight carries its own change of the entry, and its
            # batch comes after this one.
            try:
                found = item_format.read(key, stored)
            except item_format.Damaged as error:
                logger.error(
                    "%s has no entry in index %s: %s", name_of(key, [table]), index.name, error
                )
                continue
            change = index_change(table, index, None, orjson.loads(found.payload))
            if change is not None:
                entry = index_writes([change], found.timestamp)
                if not store.offer(entry, sync=False):
                    return False
        return True


def _identifiers(table: Table) -> list[int]:
    return [table.identifier, *(index.identifier for index in table.global_indexes)]


def _ranges(identifier: int) -> list[tuple[Family, bytes, bytes]]:
    """Return where the entries of a table or global index are, apart from its feed."""
    start, end = (each.to_bytes(IDENTIFIER_BYTES, "big") for each in (identifier, identifier + 1))
    return [
        ("items", start, end),
        ("indexes", start, end),
        ("transactions", MEMO + start, MEMO + end),
        ("transactions", TOMBSTONE + start, TOMBSTONE + end),
        ("transactions", REGION_LOG + start, REGION_LOG + end),
    ]
