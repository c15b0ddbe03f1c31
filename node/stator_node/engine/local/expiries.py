"""Time to live in one process: each table has one index by expiry, under the table's identifier.

Every round fills or removes a table's index to match its setting, and sweeps what is due
(`expiry_sweep.py`). A *mark* in the family "meta", under `expiries/` and the table's identifier,
names the setting that the index was filled for. It is written last, so after a crash during a fill
the old mark is found, and the index is made again from the start.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence

import orjson

from stator_core.model.feeds import expiry
from stator_core.model.formats.item_format import Damaged
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, identifier_of
from stator_core.model.replicas.time_to_live import may_expire
from stator_core.model.tables.table import Table
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.storage_errors import name_of
from stator_node.engine.feeds.expiry_filling import fill_slice
from stator_node.engine.feeds.expiry_sweep import ROUND_SECONDS, Expiries, Pass
from stator_node.engine.feeds.sources import settle
from stator_node.engine.tables.catalog import SERVING, Catalog
from stator_node.interfaces import Clock, StorageDamaged

logger = logging.getLogger(__name__)

MARK_PREFIX = b"expiries/"
MARK_END = b"expiries0"  # the byte after "/"


def mark_key(identifier: int) -> bytes:
    """Return the key of a table's mark, in the family "meta"."""
    return MARK_PREFIX + identifier.to_bytes(IDENTIFIER_BYTES, "big")


def setting_of(table: Table) -> bytes:
    """Encode the table's current setting as a mark, which is empty without time to live."""
    if table.expires_by is None:
        return b""
    assert table.time_to_live is not None
    return orjson.dumps([table.expires_by, table.time_to_live.modified])


class LocalExpiries(Expiries):
    """The indexes by expiry of all tables of one process, and their sweep."""

    def __init__(
        self,
        catalog: Catalog,
        executor: ItemExecutor,
        clock: Clock,
        *,
        round_seconds: float = ROUND_SECONDS,
    ) -> None:
        """Raises StorageFailed."""
        super().__init__(executor.writes, clock, round_seconds)
        self._catalog = catalog
        self._executor = executor
        self._marks = {
            int.from_bytes(key[len(MARK_PREFIX) :], "big"): mark
            for key, mark in executor.store.cursor("meta", MARK_PREFIX, MARK_END)
        }

    def _fills(self) -> Sequence[Pass]:
        tables = {table.identifier: table for table in self._catalog.tables.values()}
        for identifier in self._marks.keys() - tables.keys():
            self._put_mark(identifier, b"")
        return [
            FillPass(self._partition(table), setting_of(table), self._put_mark)
            for identifier, table in tables.items()
            if table.status in SERVING and self._marks.get(identifier, b"") != setting_of(table)
        ]

    def _partitions(self) -> Sequence[LocalSweptPartition]:
        return [
            self._partition(table)
            for table in self._catalog.tables.values()
            if table.expires_by is not None and table.status in SERVING
        ]

    def _partition(self, table: Table) -> LocalSweptPartition:
        return LocalSweptPartition(self._catalog, self._executor, table)

    def _put_mark(self, identifier: int, setting: bytes) -> None:
        """Store a mark durably; an empty one is deleted. Raises StorageFailed."""
        self._executor.store.write([("meta", mark_key(identifier), setting or None)], sync=True)
        if setting:
            self._marks[identifier] = setting
        else:
            self._marks.pop(identifier, None)


class LocalSweptPartition:
    """A table of one process, as an `expiry_sweep.SweptPartition`."""

    def __init__(self, catalog: Catalog, executor: ItemExecutor, table: Table) -> None:
        self.partition_id = table.identifier
        self.executor = executor
        self._catalog = catalog
        self._name = table.name

    def served(self) -> Table | None:
        """Return the table of this name, if it is served and still the same one."""
        table = self._catalog.tables.get(self._name)
        if table is None or table.identifier != self.partition_id or table.status not in SERVING:
            return None
        return table

    def table(self) -> Table | None:
        table = self.served()
        return table if table is not None and may_expire(table) else None

    def holds(self, item_key: bytes) -> bool:
        return identifier_of(item_key) == self.partition_id

    def damaged(self, error: Damaged | StorageDamaged) -> None:
        if isinstance(error, StorageDamaged):
            return  # The round logs the error, and ends this pass.
        table = self.served()
        name = name_of(error.key, [] if table is None else [table])
        logger.error("%s is left alone by time to live: %s", name, error)


class FillPass(Pass):
    """Empties one table's index by expiry, and fills it again if time to live is on."""

    _partition: LocalSweptPartition

    def __init__(
        self, partition: LocalSweptPartition, setting: bytes, put_mark: Callable[[int, bytes], None]
    ) -> None:
        self._partition = partition
        self._setting = setting
        self._put_mark = put_mark
        self._position: bytes | None = None

    async def _advance(self) -> bool:
        partition, commit = self._partition, self._partition.executor.commit
        if self._position is None:
            await settle(commit)
        table = partition.served()
        if table is None or setting_of(table) != self._setting:
            return True  # The setting has changed, so the next round starts again.
        if self._position is None:
            commit.store.delete_range("expiries", *expiry.partition_bounds(table.identifier))
        if self._setting:
            ((start, end),) = keys.scan_bounds(table, None)
            self._position = await fill_slice(
                commit,
                table,
                table.identifier,
                self._position or start,
                end,
                partition.damaged,
                lambda: partition.served() is table,
            )
            if self._position is not None:
                return False
        self._put_mark(table.identifier, self._setting)
        return True
