"""A table's items: the builder, a page of what it finds, and all of that as a file."""

from __future__ import annotations

import contextlib
from functools import partial
from typing import Any, Final

from aiohttp import web

from stator_node.features.console.client.api import Problem
from stator_node.features.console.items import downloads, paging, searches
from stator_node.features.console.items.attributes import attributes_of
from stator_node.features.console.items.bulk import Bulk
from stator_node.features.console.items.code import code_of
from stator_node.features.console.items.grids import as_shown, grid_of
from stator_node.features.console.items.searches import Search
from stator_node.features.console.tables.parts import schema_of
from stator_node.features.console.web.visit import BadInput, Routes, Visit, url
from stator_node.item_files import json_text
from stator_node.item_files.json_text import WrongText
from stator_node.item_files.schemas import Schema, key_from, texts_of
from stator_node.item_files.values import TYPES, WrongValue

routes = Routes()

SIZES: Final = ("25", "50", "100", "300")
USUAL_SIZE: Final = "50"
_FORMATS: Final = {  # the file's ending, and its type
    "json": ("json", "application/json"),
    "plain": ("plain.json", "application/json"),
    "csv": ("csv", "text/csv"),
}


@routes.get("/tables/{table}/items")
async def grid(visit: Visit) -> web.Response:
    schema = await schema_of(visit.api, visit.table)
    search = Search.of(visit.fields, schema)
    size = visit.text("size") if visit.text("size") in SIZES else USUAL_SIZE
    builder = partial(
        visit.page,
        "item_grid/page.html",
        schema=schema,
        search=search,
        size=size,
        sizes=SIZES,
        types=TYPES,
        operators=searches.OPERATORS,
        key_operators=searches.KEY_OPERATORS,
        blank=searches.Test(),
    )
    try:
        return builder(**await _found(visit, schema, search, int(size)))
    except Problem as problem:
        return builder(status=problem.status, problem=problem, attributes=attributes_of([], schema))


async def _found(visit: Visit, schema: Schema, search: Search, size: int) -> dict[str, Any]:
    api, keys, request = visit.api, schema.keys_in(search.index), search.request(schema)
    if trail := visit.fields.getall("after", []):
        try:
            request["ExclusiveStartKey"] = key_from(keys, json_text.read(trail[-1]))
        except WrongText, WrongValue:
            raise BadInput("This address names no page of these items. Run again.") from None
    number = max(visit.integer("page", "The page") or 1, len(trail) + 1) if trail else 1
    page = await paging.read_page(api, search.operation, request, size, keys)
    links = {"first": _link(visit) if trail else ""}
    if len(trail) > 1:
        links["previous"] = _link(visit, page=number - 1, after=trail[:-1])
    elif number == 2:
        links["previous"] = links["first"]
    if isinstance(page.end, dict):
        longer = paging.shortened([*trail, json_text.written(texts_of(keys, page.end))])
        links["next"] = _link(visit, page=number + 1, after=longer)
    return {
        "page": page,
        "number": number,
        "links": links,
        "files": {name: _link(visit, "download", format=name) for name in _FORMATS},
        "grid": grid_of(page.items, schema, search.index),
        "attributes": attributes_of(page.items, schema),
        "as_shown": as_shown(page.items, search.shown_names(schema)),
        "code": code_of(search.operation, page.request, api.endpoint, api.region),
    }


def _link(visit: Visit, *parts: str, **query: Any) -> str:
    """Return a link below the table's items that keeps the present search."""
    same = {name: visit.fields.getall(name) for name in visit.fields}
    return url("tables", visit.table, "items", *parts, **same | {"page": "", "after": ""} | query)


@routes.get("/tables/{table}/items/download")
async def download(visit: Visit) -> web.StreamResponse:
    if (chosen := visit.text("format")) not in _FORMATS:
        raise BadInput(f"The format is one of {', '.join(_FORMATS)}.")
    schema = await schema_of(visit.api, visit.table)
    search = Search.of(visit.fields, schema)
    pages = partial(Bulk(visit.api, schema).pages, search.operation, search.request(schema))
    if chosen == "csv":
        pieces = downloads.csv_pieces(pages, schema.keys)
    else:
        pieces = downloads.json_pieces(pages, chosen == "plain")
    first = await anext(pieces)  # Up to here a problem can have a page.
    ending, kind = _FORMATS[chosen]
    response = web.StreamResponse(headers={"Content-Type": f"{kind}; charset=utf-8"})
    response.headers["Content-Disposition"] = f'attachment; filename="{schema.table}.{ending}"'
    await response.prepare(visit.request)
    is_whole = False
    try:
        with contextlib.suppress(ConnectionError):
            await response.write(first.encode())
            try:
                async for piece in pieces:
                    await response.write(piece.encode())
                is_whole = True
            except Problem as problem:
                await response.write(downloads.broken_off(problem).encode())
    finally:
        if not is_whole and visit.request.transport:
            visit.request.transport.close()  # Without the last chunk a browser reports a failure.
    return response
