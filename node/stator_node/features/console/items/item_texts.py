"""An item as the text of the editor.

No key can be a map. So the partition key shows whether a text is plain JSON or DynamoDB JSON.
"""

from __future__ import annotations

import re
from typing import Any, Final, NamedTuple

import orjson

from stator_core.errors import DynamoDBError
from stator_core.model.values.item import Item, validate_item
from stator_node.features.console.items.kept_types import with_kept_types
from stator_node.item_files import json_text, values
from stator_node.item_files.json_text import WrongText
from stator_node.item_files.schemas import Schema
from stator_node.item_files.values import WrongValue

_SCALAR_LINES: Final = re.compile(r'\{\n +("(?:S|N|B|BOOL|NULL)": [^\n{\[][^\n]*)\n *\}')


class Edit(NamedTuple):
    """An edited item. `doubt` warns about a type that plain JSON has left open."""

    item: Item
    doubt: WrongText | None


def text_of(item: Item, schema: Schema, is_plain: bool) -> str:
    """Return an item as indented JSON, with its keys first."""
    ordered = {key.name: item[key.name] for key in schema.keys if key.name in item} | item
    if is_plain:
        return json_text.written(values.plain({"M": ordered}), orjson.OPT_INDENT_2)
    return _SCALAR_LINES.sub(r"{\1}", json_text.written(ordered, orjson.OPT_INDENT_2))


def blank_item(schema: Schema) -> Item:
    return {key.name: {key.type: "0" if key.type == "N" else ""} for key in schema.keys}


def read_edit(text: str, schema: Schema, before: Item, is_plain: bool, is_final: bool) -> Edit:
    """Parse the editor's text. `before` supplies the types that plain JSON cannot express.

    The item must fit the table only if it `is_final`.

    Raises WrongText.
    """
    value = json_text.read(text)
    try:
        item, doubt = _item(value, schema, before, is_plain)
        if is_final:
            schema.check(item)
    except WrongValue as wrong:
        raise _located(text, wrong) from None
    return Edit(item, _located(text, doubt) if doubt else None)


def _item(
    value: Any, schema: Schema, before: Item, is_plain: bool
) -> tuple[Item, WrongValue | None]:
    if not isinstance(value, dict):
        raise WrongValue("An item is an object, in { and }")
    if (name := schema.keys[0].name) in value:
        is_plain = not isinstance(value[name], dict)
    made, doubt = values.from_plain(value) if is_plain else values.item_from_typed(value), None
    if is_plain:
        keys = schema.keys_in(*schema.sources)
        before = before | {k.name: {"B": ""} for k in keys if k.type == "B" and k.name in value}
        if before:
            made, doubt = with_kept_types(made, {"M": before})
    try:
        validate_item(made["M"])
    except DynamoDBError as error:
        raise WrongValue(str(error).rstrip(".")) from None
    return made["M"], doubt


def _located(text: str, wrong: WrongValue) -> WrongText:
    return WrongText(json_text.line_of(text, wrong.path), f"{wrong}.")
