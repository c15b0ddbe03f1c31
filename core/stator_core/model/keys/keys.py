"""Converts a table's key attributes to stored keys and key ranges, and back.

In: a table, one of its indexes or None, and key attributes that `rules.py` has accepted. Out:
the bytes of `key_format.py` that the storage reads and writes. Called by the partition for each
item, by Query and Scan for their ranges. All ranges are [start, end) of unsigned bytes.

An index entry lies in the family `indexes` if the index is local, in `items` if it is global; the
keys of both families begin with table and hash, so a partition is one range in each.
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_core.model.keys.key_format import (
    HASH_BYTES,
    HASH_SPACE,
    LAST_COMPONENT,
    Layout,
    escape,
    hash_of,
    local_index_of,
    segment_bounds,
    successor,
)
from stator_core.model.tables.table import Index, Table
from stator_core.model.values.item import AttributeValue, Item

type Range = tuple[bytes, bytes]


@dataclass(frozen=True, slots=True)
class Layouts:
    """The layout of a table's own keys, and those of its indexes by their identifiers."""

    table: Layout
    indexes: dict[int, Layout]
    collection_counter: Layout


@dataclass(slots=True)
class KeyCondition:
    """What a Query asks of the key, resolved against a key schema.

    `hash_values`: one value for each HASH attribute. `range_equals`: values of the leading RANGE
    attributes that have `=` (an index with several). `operator` and `operands` are the condition
    on the RANGE attribute after those: `=`, `<`, `<=`, `>`, `>=`, `BETWEEN` (two operands, both
    included) or `begins_with`; None if there is none.
    """

    hash_values: tuple[AttributeValue, ...]
    range_equals: tuple[AttributeValue, ...] = ()
    operator: str | None = None
    operands: tuple[AttributeValue, ...] = ()


def layouts(table: Table) -> Layouts:
    """Return the key layouts of a table, built at the first request to this descriptor."""
    known: list[Layouts] = table.key_layouts
    if not known:
        known.append(_build_layouts(table))
    return known[0]


def _build_layouts(table: Table) -> Layouts:
    return Layouts(
        table=Layout(table.identifier, table.key_schema.hash, table.key_schema.range),
        indexes={index.identifier: _index_layout(table, index) for index in table.indexes},
        collection_counter=Layout(table.identifier, table.key_schema.hash, (), 0),
    )


def _index_layout(table: Table, index: Index) -> Layout:
    """Return an index's layout.

    A global entry ends with the table's key, a local one with its RANGE, to break ties.
    """
    schema = index.key_schema
    if index.is_global:
        return Layout(index.identifier, schema.hash, schema.range + table.key_schema.attributes)
    return Layout(
        table.identifier, schema.hash, schema.range + table.key_schema.range, index.identifier
    )


def layout(table: Table, index: Index | None) -> Layout:
    """Return the layout of the table's own keys, or of one index's entries."""
    known = layouts(table)
    return known.table if index is None else known.indexes[index.identifier]


def item_key(table: Table, item: Item) -> bytes:
    """Return the stored key of an item or key that has passed `check_item_key` or `check_key`."""
    return layouts(table).table.key(item)


def entry_key(table: Table, index: Index, item: Item) -> bytes:
    """Return the stored key of an item's entry in an index; `can_be_indexed` must hold."""
    return layout(table, index).key(item)


def collection_counter_key(table: Table, key: Item) -> bytes:
    """Return where the size of an item collection is kept: in `indexes`, under local index 0.

    No index has that identifier, so the counter is an entry of none.
    """
    return layouts(table).collection_counter.key(key)


def hash_place(table: Table, key: Item) -> int:
    """Return the position of an item in the hash space, which says whose partition it is."""
    return hash_of(item_key(table, key))


def key_of(table: Table, item: Item) -> Item:
    """Return the key attributes of an item of the table."""
    return {name: item[name] for name in table.key_names}


def stored_key_attributes(table: Table, index: Index | None, key: bytes) -> Item:
    """Return the key attributes that a stored key holds.

    Raises ValueError if it is another table's.
    """
    return layout(table, index).decode(key)


def is_entry_of(index: Index, key: bytes) -> bool:
    """Return whether a key of the family `indexes` is an entry of this local index.

    A range over all partitions of a table meets the entries of all its local indexes.
    """
    return local_index_of(key) == index.identifier


def bounds(table: Table, index: Index | None, condition: KeyCondition) -> Range:
    """Return the stored keys [start, end) that meet a key condition. Empty: start equals end.

    The values have the types of the schema and are not empty.
    Source: AWS: Query, "Key condition expressions".
    """
    keys = layout(table, index)
    prefix = keys.collection(condition.hash_values)
    position = 0
    for value in condition.range_equals:
        prefix += keys.component(position, value[keys.ordered[position].type])
        position += 1
    if condition.operator is None:
        if position < len(keys.ordered):
            return prefix, successor(prefix)
        # Nothing follows the components that are given: they are a whole key.
        return prefix, prefix + b"\x00"
    start, end = _range_bounds(keys, prefix, position, condition)
    return start, max(start, end)


def partition_bounds(table: Table, value: AttributeValue) -> Range:
    """Return the stored keys [start, end) of one partition key: the usual case of `bounds`."""
    keys = layouts(table).table
    prefix = keys.collection((value,))
    return prefix, successor(prefix) if keys.ordered else prefix + b"\x00"


def _range_bounds(keys: Layout, prefix: bytes, position: int, condition: KeyCondition) -> Range:
    """Return the bounds of the condition on `ordered[position]` below `prefix`."""
    kind = keys.ordered[position].type
    contents = [operand[kind] for operand in condition.operands]
    if condition.operator == "begins_with":
        assert kind != "N", "a number begins with nothing"
        opening = prefix + _beginning(keys, position, contents[0])
        return opening, successor(opening)
    first = prefix + keys.component(position, contents[0])
    match condition.operator:
        case "=":
            return first, keys.after(position, first)
        case "<":
            return prefix, first
        case "<=":
            return prefix, keys.after(position, first)
        case ">":
            return keys.after(position, first), successor(prefix)
        case ">=":
            return first, successor(prefix)
    assert condition.operator == "BETWEEN", condition.operator
    last = prefix + keys.component(position, contents[1])
    return first, keys.after(position, last)


def _beginning(keys: Layout, position: int, content: str) -> bytes:
    """Return what the component begins with if its value begins with `content`."""
    raw = LAST_COMPONENT[keys.ordered[position].type](content)
    return raw if position == len(keys.ordered) - 1 else escape(raw)


def scan_bounds(
    table: Table, index: Index | None, segment: int = 0, total_segments: int = 1
) -> list[Range]:
    """Return the ranges of one segment of a Scan, in the order to read them.

    Every HASH value lies in one segment whole. A local index's ranges hold the entries of the
    table's other local indexes as well: the reader leaves those out by `is_entry_of`.
    """
    opening = layout(table, index).opening
    start, end = segment_bounds(segment, total_segments)
    return [(_place_key(opening, start), _place_key(opening, end))]


def _place_key(opening: bytes, place: int) -> bytes:
    """Return the least key of a table at or above a position in the hash space."""
    if place == HASH_SPACE:
        return successor(opening)
    return opening + place.to_bytes(HASH_BYTES, "big")


def position_after(table: Table, index: Index | None, exclusive_start_key: Item) -> bytes:
    """Return the stored key of an ExclusiveStartKey that fits the schema; it need not exist.

    A reader forward starts at it + 00; a reader backward ends before it.
    """
    return layout(table, index).key(exclusive_start_key)
