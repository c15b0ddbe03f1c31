"""Makes the local index entries and collection sizes of items that were stored without them.

A large restore or import stores items so (`Fill.defers_indexes`). Sizes are written whole and not
added to, so a scan may be repeated from the beginning of any hash.
"""

from __future__ import annotations

from typing import NamedTuple

import orjson

from stator_core.engine.partitions.partition import index_writes
from stator_core.model.feeds.indexes import index_change
from stator_core.model.formats import item_format
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.keys import keys
from stator_core.model.tables.table import Table


class Collection(NamedTuple):
    """The key of an item collection's counter, and its bytes so far."""

    counter_key: bytes = b""
    size: int = 0


def writes_of(
    table: Table, key: bytes, stored: bytes, before: Collection
) -> tuple[list[StoredWrite], Collection]:
    """Return one item's local index writes, and its collection with the item counted.

    `before` is the collection that the previous item returned. Raises item_format.Damaged.
    """
    payload, size, stamp, _ = item_format.read(key, stored)
    item = orjson.loads(payload)
    changes = [it for of in table.local_indexes if (it := index_change(table, of, None, item))]
    counter_key = keys.collection_counter_key(table, item)
    size += sum(each.entry_size for each in changes)
    size += before.size if before.counter_key == counter_key else 0
    counter: StoredWrite = "indexes", counter_key, size.to_bytes(8, "big")
    return [*index_writes(changes, stamp), counter], Collection(counter_key, size)
