"""The keys that `stator local` makes for tables that ask for encryption, if no flag names any.

    FOLDER/encryption-key        the default key. While it exists, it is `--encryption-key`.
    FOLDER/encryption-key.NAME   the key NAME

Invariants: a table's keys are durable before the table is; a key that a table has is never made
anew, because the new one would open nothing.

It does not always encrypt, because every start and request would pay for that. It cannot encrypt
one table alone, because logs, transactions and the catalog mix tables. It cannot switch an open
store, because snapshots, restores and workers under way would write plain files into it.
"""

from __future__ import annotations

import asyncio
import logging
from pathlib import Path

from stator_core.model.tables import encryption
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.engine.object_store.keyring import make_keys
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.keys import Keys
from stator_node.features.encryption.key_sources.key_source import DEFAULT_KEY, KeyUnknown, path_of
from stator_node.interfaces import StorageFailed

logger = logging.getLogger(__name__)


class MadeKeys:
    def __init__(self, default: Path, catalog: Catalog) -> None:
        self._default = default
        self._catalog = catalog

    def may_make(self, name: str) -> bool:
        """Return whether this key is missing and no table has it. Raises KeyUnknown."""
        if path_of(self._default, name).exists():
            return False
        tables = (*self._catalog.tables.values(), *self._catalog.kept())
        return all(each.key_name != name for each in tables)

    def make_for(self, table: Table) -> None:
        """Make the table's own key, if it needs one. Raises StorageFailed."""
        if table.key_name and self.may_make(table.key_name):
            self.make(table.key_name)

    def make(self, name: str) -> None:
        """Raises StorageFailed."""
        path = path_of(self._default, name)
        try:
            make_keys(path)
        except OSError as error:
            raise StorageFailed(f"the key {path} cannot be made: {error}") from error
        logger.info("a table asks for encryption, so a new key is in %s", path)


class FirstKeys(Keys):
    """Tables' keys while the directory is plain. Setting `asked` has it opened with a key."""

    def __init__(self, made: MadeKeys, asked: asyncio.Event) -> None:
        self._made = made
        self._asked = asked

    def can_encrypt(self) -> bool:
        return True

    def state(self, name: str) -> str | None:
        try:
            self._made.may_make(name)
        except KeyUnknown:
            return None
        return "Enabled"

    def selected(self, table: Table) -> Table:
        if table.sse is not None and self.state(encryption.wanted_name(table)) is None:
            raise encryption.not_found(table, str(machine.new_uuid()))
        return encryption.with_named_key(table)

    def provide(self, table: Table) -> None:
        if table.sse is not None:
            self._made.make_for(table)
            self._made.make(DEFAULT_KEY)
            self._asked.set()

    def encrypted(self) -> encryption.Encrypted:
        return "UPDATING" if self._asked.is_set() else "DISABLED"
