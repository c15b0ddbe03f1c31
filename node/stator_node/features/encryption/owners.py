"""Tracks the table of each partition in a store, and the encryption key that each table names.

Learned from the descriptors and replica records that pass through the store, which come no later
than the entries. Of what cannot be read nothing is learned; its own reader will say so.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Final

import orjson

from stator_core.model.formats import item_format, log_format
from stator_core.model.keys.key_format import successor
from stator_core.model.tables import table as tables
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_node.engine.storage.log_store import decode_replica
from stator_node.features.encryption.key_sources.key_source import DEFAULT_KEY
from stator_node.interfaces import Family, ItemStore, StorageDamaged

DESCRIPTORS: Final = b"table/", b"deleted/"  # as in `tables/catalog.py`
_UNREADABLE: Final = (item_format.Damaged, log_format.LogDamaged, ValueError, KeyError, TypeError)


def key_name_of(table: Table) -> str:
    """Return the name of the key that wraps a table's data keys."""
    return table.key_name or DEFAULT_KEY


def may_share_secret(table: Table) -> bool:
    """Return whether directories may share the table's secret, which only the default key allows.

    A directory wraps a new secret with its default key first. If it lacked the table's own key, the
    secret would stay so, and disabling that key would no longer make the table unreadable.
    """
    return key_name_of(table) == DEFAULT_KEY


class Owners:
    def __init__(self) -> None:
        # The table or global index of a partition. In one process a table is its own partition.
        self.of_partition: dict[int, int] = {}
        self._said: dict[bytes, tuple[tuple[int, ...], str]] = {}  # by record: identifiers, key
        self.deleted: set[int] = set()  # deleted tables and their indexes, kept or not

    def names(self) -> dict[int, set[str]]:
        """Return the names of each identifier's key.

        There are several while a new description is on its way to replicas.
        """
        names: dict[int, set[str]] = {}
        for identifiers, name in self._said.values():
            for identifier in identifiers:
                names.setdefault(identifier, set()).add(name)
        return names

    def living(self) -> dict[int, set[str]]:
        """Return `names` without the deleted tables, and forget those that are gone."""
        names = self.names()
        self.deleted &= names.keys()
        return {number: each for number, each in names.items() if number not in self.deleted}

    def read(self, store: ItemStore, partitions: list[int]) -> None:
        """Learn what a store holds already. Raises StorageFailed."""
        for prefix in DESCRIPTORS:
            with suppress(StorageDamaged):
                for key, descriptor in store.cursor("meta", prefix, successor(prefix)):
                    self.note("meta", key, descriptor)
        for partition_id in partitions:
            key = log_format.record_key(partition_id, b"R")
            with suppress(StorageDamaged, log_format.LogDamaged):
                self.note("log", key, store.get_from("log", key))

    def note(self, family: Family, key: bytes, value: bytes | None) -> None:
        """Learn from a write to `meta` or `log`."""
        if family == "log":
            if key[8:] == b"R" and value is not None:
                with suppress(*_UNREADABLE):
                    self._note_replica(key, value)
        elif key.startswith(DESCRIPTORS):
            if value is None:
                self._said.pop(key, None)
            else:
                with suppress(AttributeError, *_UNREADABLE):
                    self._note_table(key, value)

    def _note_table(self, key: bytes, value: bytes) -> None:
        table = tables.from_json(orjson.loads(item_format.payload_of(key, value)))
        self.of_partition[table.identifier] = table.identifier
        indexes = () if table.status == DELETED and not table.is_kept else table.global_indexes
        self._note_owner(key, table, (table.identifier, *[each.identifier for each in indexes]))

    def _note_replica(self, key: bytes, value: bytes) -> None:
        record, partition_id = decode_replica(key, value), log_format.partition_of(key)
        if record.state is None or record.destroyed:
            self._said.pop(key, None)
            self.of_partition.pop(partition_id, None)
        else:
            identifier = self.of_partition[partition_id] = record.state.descriptor.table_identifier
            self._note_owner(key, record.state.table, (identifier,))

    def _note_owner(self, key: bytes, table: Table, identifiers: tuple[int, ...]) -> None:
        self._said[key] = identifiers, key_name_of(table)
        if table.status == DELETED:
            self.deleted.update(identifiers)
        elif table.undeletions:
            self.deleted.difference_update(identifiers)
