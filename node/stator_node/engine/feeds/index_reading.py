"""Reads a portion of a table's items and makes their entries for a new global index.

The worker process imports this module, so it keeps its own imports few.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from stator_core.engine.ingestion import index_files
from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.model.tables.table import from_json
from stator_node.engine.ingestion.spilled_items import bucketed
from stator_node.engine.storage.worker.range_walks import Step, Steps
from stator_node.interfaces import ItemStore

STEP_ITEMS: Final = 32


class EntriesRead(NamedTuple):
    buckets: list[bytes]  # for `SpilledItems.add_encoded`
    items: int
    size: int  # of the stored items
    following: bytes | None  # the key to go on from; None: there are no more


def read_entries(
    described: dict[str, object],
    index_name: str,
    bounds: tuple[bytes, bytes],
    bytes_max: int,
    store: ItemStore,
) -> Steps[EntriesRead]:
    """Make the entries of about `bytes_max` of items. `described` is the table's JSON.

    Raises StorageFailed, item_format.Damaged.
    """
    table, end = from_json(described), bounds[1]
    index = table.index(index_name)
    assert index is not None
    yield Step(0, 0, ("items", *bounds))
    entries: list[SizedItem] = []
    cursor, items, size, following = store.cursor("items", *bounds), 0, 0, None
    while following is None and (found := cursor.take(STEP_ITEMS)):
        entries += index_files.entries_of(table, index, found)
        read, rest = sum([len(value) for _, value in found]), found[-1][0] + b"\0"
        items, size = items + len(found), size + read
        if size >= bytes_max:
            following = rest
        yield Step(len(found), read, ("items", rest, end))
    return EntriesRead(bucketed(entries), items, size, following)
