"""The editor of one item.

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


class NoItem(Problem):
    status = 404


@routes.get("/tables/{table}/items/new")
async def new(visit: Visit) -> web.Response:
    return _editor(visit, await schema_of(visit.api, visit.table), None)


@routes.get("/tables/{table}/items/edit")
async def edit(visit: Visit) -> web.Response:
    schema = await schema_of(visit.api, visit.table)
    try:
        key = key_from(schema.keys, visit.fields.getall("key", []))
    except WrongValue as wrong:
        raise BadInput(f"{wrong}.") from None
    item, units = await saving.fetch(visit.api, schema, key)
    if item is None:
        raise NoItem(f"{schema.table} has no item {schema.label_of(key)}. It may be deleted.")
    key_text = json.dumps(texts_of(schema.keys, item))
    context = {"key": key_text, "label": schema.label_of(item), "similar": _similar(schema, item)}
    return _editor(visit, schema, item, units=units, as_shown=as_shown([item]), **context)


def _similar(schema: Schema, item: Item) -> str:
    """The address of a search by the item's vector. Empty if it has none."""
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
    }
    return visit.page("item_editor/page.html", schema=schema, shown=shown, **context)


def _shown(item: Item, schema: Schema, is_plain: bool) -> dict[str, str]:
    """`kept` has the types for the next reading of `text`."""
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
    """To the other form of JSON."""
    schema = await schema_of(visit.api, visit.table)
    item, doubt = _edit(visit, schema, is_final=False)
    shown = _shown(item, schema, visit.text("form") != "plain")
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


def _edit(visit: Visit, schema: Schema, is_final: bool) -> Edit:
    if len(text := visit.text("text")) > TEXT_CHARACTERS_MAX:
        raise BadInput("This is far more than an item takes, which is 400 KB.", "text")
    kept, is_plain = _carried(visit, "kept") or {}, visit.text("form") == "plain"
    try:
        return item_texts.read_edit(text, schema, kept, is_plain, is_final)
    except WrongText as wrong:
        raise BadInput(str(wrong), "text", wrong.line) from None


def _carried(visit: Visit, field: str, schema: Schema | None = None) -> Item | None:
    """An item that the console has put into the form. With a schema it has that table's key."""
    try:
        if (value := json_text.read(visit.text(field, "null"))) is None:
            return None
        if isinstance(value, dict):
            item: Item = item_from_typed(value)["M"]
            if schema is None or all(key.type in item.get(key.name, ()) for key in schema.keys):
                return item
    except (WrongText, WrongValue):
        pass
    raise BadInput("This form does not fit the table. Copy your text, and open the editor again.")


def _question(visit: Visit, about: str, item: Item | None, **context: Any) -> web.Response:
    return visit.page("item_editor/question.html", about=about, item=json.dumps(item), **context)


def _differences(old: Item, found: Item, own: Item) -> list[tuple[Any, ...]]:
    """Of each attribute that someone else has written: its name, and its three values."""
    names = [n for n in old | found if (old or own).get(n) != found.get(n)][: DIFFERENCES_MAX + 1]
    return [
        (cut(name), *(cell_of(it[name]) if name in it else None for it in (old, found, own)))
        for name in names
    ]
