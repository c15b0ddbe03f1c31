"""Time to live in one process: each table has one index by expiry, under the table's identifier.

Every round fills or removes a table's index to match its setting, and sweeps what is due
(`expiry_sweep.py`). A *mark* in the family "meta", under `expiries/` and the table's identifier,
names the setting that the index was filled for. It is written last, so after a crash during a fill
the old mark is found, and the index is made again from the start.
"""

from __future__ import annotations

import logging
from collections.abc import Sequence

import orjson

from stator_core.model.feeds import expiry
from stator_core.model.formats.item_format import Damaged
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, identifier_of
from stator_core.model.tables.table import Table
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.storage_errors import name_of
from stator_node.engine.feeds.expiry_filling import fill_slice
from stator_node.engine.feeds.expiry_sweep import (
    ROUND_SECONDS,
    Expiries,
    Pass,
    SweptPartition,
)
from stator_node.engine.feeds.sources import settle
from stator_node.engine.tables.catalog import SERVING, Catalog
from stator_node.interfaces import Clock, ItemStore, StorageDamaged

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
        self._marks = Marks(executor.commit.store)

    def _fills(self) -> Sequence[Pass]:
        tables = tuple(self._catalog.tables.values())
        self._marks.forget_others({table.identifier for table in tables})
        return [
            FillPass(self._catalog, self._executor, self._marks, table)
            for table in tables
            if table.status in SERVING and self._marks.of(table) != setting_of(table)
        ]

    def _partitions(self) -> Sequence[SweptPartition]:
        return [
            LocalSweptPartition(self._catalog, self._executor, table)
            for table in self._catalog.tables.values()
            if table.expires_by is not None and table.status in SERVING
        ]


class Marks:
    """The setting for which each table's index is complete."""

    def __init__(self, store: ItemStore) -> None:
        """Raises StorageFailed."""
        self._store = store
        self._marks = {
            int.from_bytes(key[len(MARK_PREFIX) :], "big"): mark
            for key, mark in store.cursor("meta", MARK_PREFIX, MARK_END)
        }

    def of(self, table: Table) -> bytes:
        """Return the setting that this table's index was filled for, or b"" without an index."""
        return self._marks.get(table.identifier, b"")

    def put(self, identifier: int, setting: bytes) -> None:
        """Store a mark durably; an empty one is deleted. Raises StorageFailed."""
        self._store.write([("meta", mark_key(identifier), setting or None)], sync=True)
        if setting:
            self._marks[identifier] = setting
        else:
            self._marks.pop(identifier, None)

    def forget_others(self, identifiers: set[int]) -> None:
        """Delete the marks of all tables but these. Raises StorageFailed."""
        for identifier in self._marks.keys() - identifiers:
            self.put(identifier, b"")


class LocalSweptPartition:
    """A table of one process, as an `expiry_sweep.SweptPartition`."""

    def __init__(self, catalog: Catalog, executor: ItemExecutor, table: Table) -> None:
        self.partition_id = table.identifier
        self.executor = executor
        self._catalog = catalog
        self._name = table.name

    def table(self) -> Table | None:
        """Return the table, or None unless it is still the same one, served, and expires."""
        table = _serving(self._catalog, self._name, self.partition_id)
        return None if table is None or table.expires_by is None else table

    def holds(self, item_key: bytes) -> bool:
        return identifier_of(item_key) == self.partition_id

    def damaged(self, error: Damaged | StorageDamaged) -> None:
        if isinstance(error, StorageDamaged):
            return  # The round logs the error, and ends this pass.
        table = self.table()
        name = name_of(error.key, [] if table is None else [table])
        logger.error("%s is left alone by time to live: %s", name, error)


class FillPass:
    """Empties one table's index by expiry, and fills it again if time to live is on."""

    def __init__(
        self, catalog: Catalog, executor: ItemExecutor, marks: Marks, table: Table
    ) -> None:
        self._catalog = catalog
        self._commit = executor.commit
        self._marks = marks
        self._partition = LocalSweptPartition(catalog, executor, table)
        self._name = table.name
        self._setting = setting_of(table)
        self._range: tuple[bytes, bytes] | None = None  # what is still to be walked

    async def slice(self) -> bool:
        """Begin, or go on with the next items. Raises DynamoDBError, StorageFailed."""
        identifier = self._partition.partition_id
        if self._range is None:
            await settle(self._commit)
        table = _serving(self._catalog, self._name, identifier)
        if table is None or setting_of(table) != self._setting:
            return True  # The setting has changed, so the next round starts again.
        if self._range is None:
            bounds = expiry.partition_bounds(identifier)
            self._commit.store.delete_range("expiries", *bounds)
            ((start, end),) = keys.scan_bounds(table, None)
            self._range = start, end
        if self._setting:
            start, end = self._range
            position = await fill_slice(
                self._commit,
                table,
                identifier,
                start,
                end,
                self._partition.damaged,
                lambda: self._partition.table() is table,
            )
            if position is not None:
                self._range = position, end
                return False
        self._marks.put(identifier, self._setting)
        return True


def _serving(catalog: Catalog, name: str, identifier: int) -> Table | None:
    """Return the table of that name, if it is served and still has that identifier."""
    table = catalog.tables.get(name)
    if table is None or table.identifier != identifier or table.status not in SERVING:
        return None
    return table
