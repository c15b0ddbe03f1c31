"""The editor of one item, and of one value in the grid.

Its form carries the item as it was opened, so the console keeps nothing. Where saving would lose
something, the answer is a question, whose buttons send the form again and name what may be lost.
"""

from __future__ import annotations

import itertools
import json
from typing import Any, Final

from aiohttp import web

from stator_core.model.values.item import Item
from stator_node.features.console.client.api import Problem
from stator_node.features.console.items import item_texts, kept_types, saving
from stator_node.features.console.items.attributes import attributes_of
from stator_node.features.console.items.grids import as_shown, cell_of, editor_url, grid_url
from stator_node.features.console.items.item_texts import Edit
from stator_node.features.console.items.saving import Conflict
from stator_node.features.console.tables.parts import schema_of
from stator_node.features.console.web.rendering import number
from stator_node.features.console.web.visit import BadInput, Routes, Visit, url
from stator_node.item_files import json_text
from stator_node.item_files.json_text import WrongText
from stator_node.item_files.schemas import Schema, key_from, texts_of
from stator_node.item_files.values import TYPES, WrongValue, cut, item_from_typed

routes = Routes()

TEXT_CHARACTERS_MAX: Final = 16 << 20
NAMED_MAX: Final = 8  # of an item's sets and binaries
DIFFERENCES_MAX: Final = 20
_MISFIT: Final = "This form does not fit the table. Copy your text, and open the editor again."


class NoItem(Problem):
    status = 404


@routes.get("/tables/{table}/items/new")
async def new(visit: Visit) -> web.Response:
    return _editor(visit, await schema_of(visit.api, visit.table), None)


@routes.get("/tables/{table}/items/edit")
async def edit(visit: Visit) -> web.Response:
    schema = await schema_of(visit.api, visit.table)
    item, units = await _fetched(visit, schema, visit.fields.getall("key", []))
    key_text = json.dumps(texts_of(schema.keys, item))
    context = {"key": key_text, "label": schema.label_of(item), "similar": _similar(schema, item)}
    return _editor(visit, schema, item, units=units, as_shown=as_shown([item]), **context)


async def _fetched(visit: Visit, schema: Schema, key_texts: object) -> tuple[Item, float]:
    try:
        key = key_from(schema.keys, key_texts)
    except WrongValue as wrong:
        raise BadInput(f"{wrong}.") from None
    item, units = await saving.fetch(visit.api, schema, key)
    if item is None:
        raise NoItem(f"{schema.table} has no item {schema.label_of(key)}. It may be deleted.")
    return item, units


def _similar(schema: Schema, item: Item) -> str:
    """Return the address of a search by the item's vector, or "" if it has none."""
    for index in schema.vectors.values():
        if index.attribute in item:
            key = texts_of(schema.keys, item)
            return url("tables", schema.table, "items", "vectors", index=index.name, key=key)
    return ""


def _editor(visit: Visit, schema: Schema, item: Item | None, **context: Any) -> web.Response:
    shown = _shown(item or item_texts.blank_item(schema), schema, True)
    came_from = visit.request.headers.get("Referer", "").partition(visit.request.host)[2]
    context |= {
        "opened": json.dumps(item),
        "back": grid_url(visit.table, came_from),
        "types": TYPES,
        "attributes": attributes_of([item] if item else [], schema),
    }
    return visit.page("item_editor/page.html", schema=schema, shown=shown, **context)


def _shown(item: Item, schema: Schema, is_plain: bool) -> dict[str, str]:
    """Return what the editor shows of an item. `kept` has the types for reading `text` again."""
    places = list(itertools.islice(kept_types.unsaid({"M": item}), NAMED_MAX + 1))
    named = [f"{kept_types.shown(path)} ({TYPES[kind]})" for path, kind in places[:NAMED_MAX]]
    listed = ", ".join(named) + (", and more" if len(places) > NAMED_MAX else "")
    note = f"Plain JSON has no sets or binaries. These keep their types: {listed}."
    return {
        "text": item_texts.text_of(item, schema, is_plain),
        "kept": json.dumps(item),
        "note": note if is_plain and places else "",
    }


@routes.post("/tables/{table}/items/convert")
async def convert(visit: Visit) -> web.Response:
    """Convert the editor's text to plain JSON, or to DynamoDB JSON, which also feeds its form."""
    schema = await schema_of(visit.api, visit.table)
    item, doubt = _edit(visit, schema, is_final=False)
    shown = _shown(item, schema, visit.text("to") == "plain")
    return web.json_response(shown | ({"note": f"Check the types. {doubt}"} if doubt else {}))


@routes.post("/tables/{table}/items/save")
async def save(visit: Visit) -> web.Response:
    schema = await schema_of(visit.api, visit.table)
    item, doubt = _edit(visit, schema, is_final=True)
    if doubt:
        advice = "Plain JSON cannot say: switch to DynamoDB JSON, and check the types there."
        raise BadInput(f"{doubt} {advice}", "text", doubt.line)
    field = next((name for name in ("move", "over") if name in visit.fields), "opened")
    old, back = _carried(visit, field, schema), grid_url(visit.table, visit.text("back"))
    label, is_moved = schema.label_of(item), old and schema.key_of(old) != schema.key_of(item)
    if old == item:
        return visit.done(back, f"Nothing was changed in {label}.")
    if old and is_moved and field != "move":
        return _question(visit, "key", old, old=schema.label_of(old), new=label)
    try:
        if old is None:
            did, units = "Created", await saving.create(visit.api, schema, item)
        elif is_moved:
            did = f"Moved {schema.label_of(old)} to"
            units = await saving.move(visit.api, schema, old, item)
        else:
            did, units = "Saved", await saving.change(visit.api, schema, old, item)
    except Conflict as conflict:
        found = conflict.found
        about = "deleted" if found is None else "changed" if old else "exists"
        rows = _differences(old or {}, found, item) if found else []
        link = editor_url(schema, old or item)
        return _question(visit, about, found, rows=rows, most=DIFFERENCES_MAX, link=link)
    return visit.done(back, f"{did} {label}. Write units: {number(units)}.")


@routes.get("/tables/{table}/items/value")
async def value(visit: Visit) -> web.Response:
    """Answer with the item's key and one attribute, as they are now."""
    schema = await schema_of(visit.api, visit.table)
    item, _ = await _fetched(visit, schema, _json_field(visit, "key"))
    return web.json_response(_part(item, schema, _edited_name(visit, schema)))


@routes.post("/tables/{table}/items/value")
async def save_value(visit: Visit) -> web.Response:
    """Save one attribute. Only a change of that one is a conflict, since no other is written."""
    schema = await schema_of(visit.api, visit.table)
    name, back = _edited_name(visit, schema), grid_url(visit.table, visit.text("back"))
    if (old := _carried(visit, "over" if "over" in visit.fields else "opened", schema)) is None:
        raise BadInput(_MISFIT)
    old, new, label = _part(old, schema, name), schema.key_of(old), schema.label_of(old)
    if not visit.text("removing"):
        new = _part(_edit(visit, schema, is_final=True).item, schema, name)
    if schema.key_of(new) != schema.key_of(old):
        raise BadInput(_MISFIT)
    if new == old:
        return visit.done(back, f"Nothing was changed in {label}.")
    try:
        units = await saving.change_part(visit.api, schema, old, new)
    except Conflict as conflict:
        if conflict.found is None:
            raise NoItem(f"Someone has deleted {label}. Nothing was saved.") from None
        found = _part(conflict.found, schema, name)
        rows, link = _differences(old, found, new), editor_url(schema, old)
        return _question(visit, "changed", found, rows=rows, most=DIFFERENCES_MAX, link=link)
    did = "Saved" if name in new else "Removed"
    return visit.done(back, f"{did} {cut(name)} of {label}. Write units: {number(units)}.")


def _part(item: Item, schema: Schema, name: str) -> Item:
    return schema.key_of(item) | ({name: item[name]} if name in item else {})


def _edited_name(visit: Visit, schema: Schema) -> str:
    name = _json_field(visit, "name")
    if type(name) is not str or any(key.name == name for key in schema.keys):
        raise BadInput("Only an attribute that is no key is edited in place. Open the item.")
    return name


def _json_field(visit: Visit, field: str) -> Any:
    """Read a field as JSON.

    Keys and names travel as JSON, because a browser changes the line ends of fields.
    """
    try:
        return json_text.read(visit.text(field))
    except WrongText:
        raise BadInput(_MISFIT) from None


def _edit(visit: Visit, schema: Schema, is_final: bool) -> Edit:
    if len(text := visit.text("text")) > TEXT_CHARACTERS_MAX:
        raise BadInput("This is far more than an item takes, which is 400 KB.", "text")
    kept, is_plain = _carried(visit, "kept") or {}, visit.text("form") == "plain"
    try:
        return item_texts.read_edit(text, schema, kept, is_plain, is_final)
    except WrongText as wrong:
        raise BadInput(str(wrong), "text", wrong.line) from None


def _carried(visit: Visit, field: str, schema: Schema | None = None) -> Item | None:
    """Read an item that the console put into the form. With `schema` it must have the key."""
    try:
        if (value := json_text.read(visit.text(field, "null"))) is None:
            return None
        if isinstance(value, dict):
            item: Item = item_from_typed(value)["M"]
            if schema is None or all(key.type in item.get(key.name, ()) for key in schema.keys):
                return item
    except WrongText, WrongValue:
        pass
    raise BadInput(_MISFIT)


def _question(visit: Visit, about: str, item: Item | None, **context: Any) -> web.Response:
    return visit.page("item_editor/question.html", about=about, item=json.dumps(item), **context)


def _differences(old: Item, found: Item, own: Item) -> list[tuple[Any, ...]]:
    """Return the name and the three values of each attribute that someone else has changed."""
    names = [n for n in old | found if (old or own).get(n) != found.get(n)][: DIFFERENCES_MAX + 1]
    return [
        (cut(name), *(cell_of(it[name]) if name in it else None for it in (old, found, own)))
        for name in names
    ]
