"""The part of `stator verify` that checks the sizes of item collections."""

from __future__ import annotations

from collections.abc import Callable

import orjson

from stator_core.model.keys import keys
from stator_core.model.tables.table import Table
from stator_node.interfaces import ItemStore, StorageFailed


class Collections:
    """Compares each item collection's size with the one that is kept (`partition.py`).

    Items come in the order of their keys, so one collection after the other.
    """

    def __init__(self, store: ItemStore, table: Table, damage: Callable[[str], None]) -> None:
        self._store = store
        self._table = table
        self._damage = damage
        self._key = b""  # the counter of the collection under way
        self._name = ""
        self._bytes = 0
        # Nothing is kept of a table without local indexes, nor right of one that comes or goes.
        is_settled = table.status != "DELETING" and table.fill is None
        is_unfinished = table.deletion is not None and table.deletion.is_unfinished
        self._counted = bool(table.local_indexes) and is_settled and not is_unfinished

    def add(self, item: dict[str, dict[str, object]], size: int) -> None:
        """Count one more item, of `size` bytes with its local entries."""
        if not self._counted:
            return
        key = keys.collection_counter_key(self._table, item)
        if key != self._key:
            self.end()
            self._key, self._bytes = key, 0
            self._name = orjson.dumps(item[self._table.hash_key.name]).decode()
        self._bytes += size

    def end(self) -> None:
        """End the present collection, and compare its size with the stored one."""
        if not self._counted or not self._key:
            return
        try:
            kept = self._store.get_from("indexes", self._key) or b""
        except StorageFailed:
            return  # Its file has been named.
        if int.from_bytes(kept, "big") != self._bytes:
            self._damage(
                f"table {self._table.name}: the item collection of {self._name} has "
                f"{self._bytes} bytes, {int.from_bytes(kept, 'big')} are kept of it"
            )

    def give_up(self) -> None:
        """Stop counting, because an item cannot be read and no sum would be right."""
        self._counted = False
