"""A page of items as rows and columns. Its size has a bound, whatever the items hold."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Sequence
from typing import Final, NamedTuple

from stator_core.model.values.item import AttributeValue, Item, type_of
from stator_node.features.console.items.saving import digest_of
from stator_node.features.console.items.sorting import ranks_of
from stator_node.features.console.tables.value_text import pieces
from stator_node.features.console.web.visit import url
from stator_node.item_files.json_text import written
from stator_node.item_files.schemas import Schema, texts_of
from stator_node.item_files.values import TYPES, cut

COLUMNS_MAX: Final = 30
CELL_CHARACTERS_MAX: Final = 80
EDITED_NAME_CHARACTERS_MAX: Final = 255


class Cell(NamedTuple):
    text: str
    type: str


class Row(NamedTuple):
    """One item's row. `key` is for its checkbox. Without a known key, only `cells` is set."""

    cells: list[Cell | None]
    key: str = ""
    label: str = ""
    link: str = ""


class Column(NamedTuple):
    """One attribute's column.

    `name` is JSON, and empty if the values cannot be edited in place. `ranks` sort the rows.
    """

    label: str
    name: str
    ranks: list[int]


class Grid(NamedTuple):
    columns: list[Column]
    rows: list[Row]
    columns_left_out: int


def grid_of(items: Sequence[Item], schema: Schema | None, index: str = "") -> Grid:
    """Lay out items in a grid: the keys first, then the commonest attributes, sorted by name."""
    counts = Counter(name for item in items for name in item)
    keys = [key.name for key in schema.keys_in(index) if key.name in counts] if schema else []
    others = sorted(counts.keys() - keys, key=lambda name: (-counts[name], name))
    names = keys + sorted(others[: COLUMNS_MAX - len(keys)], key=str.casefold)
    rows = [_row(item, names, schema) for item in items]
    columns = [Column(cut(name), _edited_as(name, schema), ranks_of(items, name)) for name in names]
    return Grid(columns, rows, len(counts) - len(names))


def as_shown(items: Sequence[Item], names: Sequence[str] = ()) -> dict[str, str]:
    """Return the fields by which a form that deletes tells how the page showed its items."""
    digests = " ".join(digest_of(item, names) for item in items)
    return {"shown": digests, "attributes": json.dumps(names) if names else ""}


def editor_url(schema: Schema, item: Item) -> str:
    return url("tables", schema.table, "items", "edit", key=texts_of(schema.keys, item))


def grid_url(table: str, wanted: str) -> str:
    """Return where to go after a change: the view that the user came from, if of this table."""
    own = url("tables", table, "items")
    is_own = wanted.startswith(f"{own}?") and wanted.isascii() and wanted.isprintable()
    return wanted if is_own else own


def cell_of(value: AttributeValue) -> Cell:
    """Return a value's cell. A string is quoted if it has something that would be invisible."""
    kind = type_of(value)
    if kind == "N":  # It has at most 170 signs, and half of it would be another number.
        return Cell(value[kind], TYPES[kind])
    if kind in ("S", "B") and (bare := cut(value[kind], CELL_CHARACTERS_MAX)):
        if bare.isprintable() and bare == bare.strip():
            return Cell(bare, TYPES[kind])
    text = ""
    for piece in pieces(value, lambda _, content: written(content[:CELL_CHARACTERS_MAX])):
        if len(text := text + piece) > CELL_CHARACTERS_MAX:
            break
    return Cell(cut(text, CELL_CHARACTERS_MAX), TYPES[kind])


def _edited_as(name: str, schema: Schema | None) -> str:
    is_key = schema is None or any(key.name == name for key in schema.keys)
    return "" if is_key or len(name) > EDITED_NAME_CHARACTERS_MAX else json.dumps(name)


def _row(item: Item, names: list[str], schema: Schema | None) -> Row:
    cells = [cell_of(item[name]) if name in item else None for name in names]
    if schema is None or not all(key.type in item.get(key.name, ()) for key in schema.keys):
        return Row(cells)
    key = json.dumps(texts_of(schema.keys, item))
    return Row(cells, key, schema.label_of(item), editor_url(schema, item))
