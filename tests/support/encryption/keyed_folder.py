"""An encrypted folder in memory with two tables, of which one has a key of its own."""

from __future__ import annotations

from stator_core.model.formats.change_format import change_key
from stator_core.model.keys import keys
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.encryption.key_manager import KeyManager
from stator_node.memory import MemoryItemStore
from support.encrypted_stores import Encryption
from support.engine.partition_states import INDEXED, table_of
from support.virtual_hosts import run

OWN = INDEXED.changed(name="Own", key_name="own")
USUAL = table_of(9)
OWN_KEY, USUAL_KEY = (keys.item_key(each, {"pk": {"S": "a"}}) for each in (OWN, USUAL))
INDEX_KEY = OWN.global_indexes[0].identifier.to_bytes(4, "big") + OWN_KEY[4:]
WRITES = [("items", key, b"item") for key in (OWN_KEY, USUAL_KEY, INDEX_KEY)]
WRITES.append(("changes", change_key(OWN.identifier, 1), b"change"))


class Folder:
    def __init__(self, *, is_plain: bool = False) -> None:
        self.below, self.sealing = MemoryItemStore(), Encryption()
        self.keys = self.sealing.keys
        first = self.below if is_plain else self.sealing(self.below)
        for table in (OWN, USUAL):
            Catalog(first).save(table)
        first.write(WRITES, sync=True)
        self.start().round()

    def start(self) -> Folder:
        self.store = self.sealing(self.below)
        self.key_manager = KeyManager(self.store, self.keys, is_whole=False)
        return self

    def round(self) -> None:
        run(self.key_manager.round())

    def wrappers(self) -> dict[int, str | None]:
        return {number: each.key for number, each in self.sealing.key_files.items()}

    def has_all(self) -> bool:
        return all(self.store.get_from(family, key) == value for family, key, value in WRITES)


def forget(store, table):
    """Take a table out of the catalog, as the end of its deletion does."""
    catalog = Catalog(store)
    catalog.remove_deleted(catalog.save_deleted(catalog.tables[table.name]))
