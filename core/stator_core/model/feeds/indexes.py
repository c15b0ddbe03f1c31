"""What a write changes in the secondary indexes of its table.

In: a table and an item before and after one write (None: there is none). Out: a list of
IndexChange, at most one for each index, which the partition writes in the same batch as the item.
Called by the partition for each write to a table with indexes, and by the backfill of a new index
(before is None). What an entry holds besides its keys is the index's projection. The entry of a
vector index also has the attributes of its SearchSchema, and the vector's digits as a string.

Pure: the changes follow from the two items alone, so a replay makes the same ones.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from stator_core.model.keys.keys import entry_key
from stator_core.model.keys.rules import can_be_indexed
from stator_core.model.tables.table import Index, Table
from stator_core.model.values.item import Item, item_size, utf8_length, value_size
from stator_core.model.values.vector import ELEMENT_BYTES, digits_of


@dataclass(slots=True)
class IndexChange:
    """One index's share of one write. Sizes are DynamoDB's, in bytes; 0 where there is no entry.

    An entry whose key changes is removed under `removed_key` and put under `put_key`; one whose key
    stays is only put. `entry` is the very object `after` where the index projects ALL, so its JSON
    need not be made twice.
    """

    index: Index
    removed_key: bytes | None
    put_key: bytes | None
    entry: Item | None
    entry_size: int
    old_entry_size: int

    @property
    def key_changed(self) -> bool:
        """Whether there was an entry, is one still, and its key is another."""
        return self.removed_key is not None and self.put_key is not None


def index_changes(table: Table, before: Item | None, after: Item | None) -> list[IndexChange]:
    """Return the entries to remove and to put when an item changes from before to after.

    An item that lacks a key attribute of an index, or has it in another type, has no entry there;
    an entry that stays the same makes no change.
    Source: AWS: Using Global Secondary Indexes, "Data synchronization", "Sparse indexes".
    """
    changes = []
    indexes = table.indexes if len(table.indexes) == 1 else possibly_changed(table, before, after)
    measure = item_size if len(indexes) <= 1 else _measuring_once()
    for index in indexes:
        if index.status == "DELETING":
            continue  # Its entries are being deleted; nobody reads them.
        change = index_change(table, index, before, after, measure)
        if change is not None:
            changes.append(change)
    return changes


def possibly_changed(table: Table, before: Item | None, after: Item | None) -> Sequence[Index]:
    """Return the indexes whose entry a write may change, without building any entry."""
    named = zip(table.indexes, table.names_by_index, strict=True)
    present = (after or before or {}).keys()
    if before is None or after is None:
        return [index for index, names in named if not present.isdisjoint(names)]
    changed = {name for name in table.names_in_indexes if before.get(name) != after.get(name)}
    return [
        index
        for index, names in named
        if not changed.isdisjoint(names)
        or (index.projection.type == "ALL" and not present.isdisjoint(names))
    ]


def _measuring_once() -> Callable[[Item], int]:
    """Return an `item_size` for the entries of one write, which share the item's values.

    It measures each of them once. A list of 100,000 numbers may be in 25 entries.
    """
    sizes: dict[int, int] = {}

    def measure(entry: Item) -> int:
        size = utf8_length("".join(entry))
        for value in entry.values():
            if (text := value.get("S")) is not None:  # A vector's digits are no value of the item.
                size += len(text) if text.isascii() else len(text.encode())
            elif (known := sizes.get(id(value))) is not None:
                size += known
            else:
                size += sizes.setdefault(id(value), value_size(value))
        return size

    return measure


def index_change(
    table: Table,
    index: Index,
    before: Item | None,
    after: Item | None,
    measure: Callable[[Item], int] = item_size,
) -> IndexChange | None:
    """Return the change of one index, or None."""
    old_entry, entry = entry_of(table, index, before), entry_of(table, index, after)
    if old_entry == entry:
        return None  # The keys are part of the entry: equal entries have equal keys.
    old_key = None if old_entry is None else entry_key(table, index, old_entry)
    put_key = None if entry is None else entry_key(table, index, entry)
    return IndexChange(
        index=index,
        removed_key=None if old_key == put_key else old_key,
        put_key=put_key,
        entry=entry,
        entry_size=0 if entry is None else _entry_size(index, entry, measure),
        old_entry_size=0 if old_entry is None else _entry_size(index, old_entry, measure),
    )


def entry_of(table: Table, index: Index, item: Item | None) -> Item | None:
    """Return an item's entry, if it has one. Where the index projects ALL, it is `item` itself."""
    if item is None or not can_be_indexed(index.key_schema, item):
        return None
    vector = index.vector
    if vector is None:
        return projected(table, index, item)
    digits = digits_of(item.get(vector.attribute), vector.dimensions)
    if digits is None:
        return None
    filters = {each.name: item[each.name] for each in vector.schema if each.name in item}
    return {**projected(table, index, item), **filters, vector.attribute: {"S": digits}}


def _entry_size(index: Index, entry: Item, measure: Callable[[Item], int]) -> int:
    vector = index.vector
    if vector is None:
        return measure(entry)
    digits = entry[vector.attribute]["S"]
    return measure(entry) - len(digits) + ELEMENT_BYTES * vector.dimensions


def size_in_units(table: Table, item: Item) -> int:
    """Return an item's size for charges and counts. An indexed vector has 4 bytes a dimension."""
    if not table.vector_indexes:
        return item_size(item)
    size, rest = 0, dict(item)
    for index in table.vector_indexes:
        assert index.vector is not None
        name, dimensions = index.vector.attribute, index.vector.dimensions
        if digits_of(rest.get(name), dimensions) is not None:
            size += utf8_length(name) + ELEMENT_BYTES * dimensions
            del rest[name]
    return size + item_size(rest)


def projected(table: Table, index: Index, item: Item) -> Item:
    """Return the attributes of an item that its entry in an index holds.

    Source: AWS: Projection: index and table keys always; INCLUDE adds the attributes it names.
    """
    projection = index.projection
    if projection.type == "ALL":
        return item
    names = (*index.key_schema.names, *table.key_names, *projection.non_key_attributes)
    return {name: item[name] for name in names if name in item}


def size_with_local_entries(table: Table, item: Item, size: int) -> int:
    """Return the size that the 400 KB limit applies to: the item and its local index entries.

    Source: AWS: Local Secondary Indexes, "Item collection size limit", item size quota.
    """
    for index in table.local_indexes:
        if can_be_indexed(index.key_schema, item):
            size += item_size(projected(table, index, item))
    return size
