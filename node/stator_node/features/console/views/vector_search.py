"""The items that are nearest to a vector.

A search by an item's key is in the address. A pasted vector is posted, since it may be long.
"""

from __future__ import annotations

import time
from functools import partial
from typing import Any

from aiohttp import web

from stator_core.json_types import Json
from stator_core.limits import SEARCH_RESULTS_MAX
from stator_node.features.console.client.api import Problem
from stator_node.features.console.items import saving, vector_searches
from stator_node.features.console.items.code import code_of
from stator_node.features.console.items.grids import grid_of
from stator_node.features.console.tables.parts import schema_of
from stator_node.features.console.web.visit import BadInput, Routes, Visit
from stator_node.item_files.schemas import Schema, VectorIndex, key_from
from stator_node.item_files.values import TYPES, WrongValue, quoted

routes = Routes()


@routes.get("/tables/{table}/items/vectors")
async def page(visit: Visit) -> web.Response:
    schema = await schema_of(visit.api, visit.table)
    if not schema.vectors:
        return visit.page("vector_search/page.html", schema=schema)
    index, texts = _index(visit, schema), visit.fields.getall("key", [])
    shown = partial(
        visit.page,
        "vector_search/page.html",
        schema=schema,
        index=index,
        texts=texts,
        is_by_item=bool(texts) or visit.text("by") == "item",
        types=TYPES,
        usual=vector_searches.USUAL_COUNT,
        most=SEARCH_RESULTS_MAX,
    )
    if not texts:
        return shown()
    try:
        return shown(**await _found(visit, schema, await _like_item(visit, schema, index, texts)))
    except Problem as problem:
        return shown(status=problem.status, problem=problem)


@routes.post("/tables/{table}/items/vectors")
async def search(visit: Visit) -> web.Response:
    schema = await schema_of(visit.api, visit.table)
    index = _index(visit, schema)
    vector = vector_searches.pasted(visit.text("vector"), index)
    found = await _found(visit, schema, vector_searches.request_of(visit, index, vector, {}))
    return visit.page("vector_search/result.html", index=index, **found)


def _index(visit: Visit, schema: Schema) -> VectorIndex:
    if (name := visit.text("index") or next(iter(schema.vectors), "")) not in schema.vectors:
        raise BadInput(f"{schema.table} has no vector index {quoted(name)}.")
    return schema.vectors[name]


async def _like_item(visit: Visit, schema: Schema, index: VectorIndex, texts: list[str]) -> Json:
    try:
        key = key_from(schema.keys, texts)
    except WrongValue as wrong:
        raise BadInput(f"{wrong}.") from None
    item, _ = await saving.fetch(visit.api, schema, key)
    if item is None:
        raise BadInput(f"{schema.table} has no item {schema.label_of(key)}.")
    return vector_searches.request_of(visit, index, vector_searches.of_item(item, index), item)


async def _found(visit: Visit, schema: Schema, request: Json) -> dict[str, Any]:
    api, began = visit.api, time.monotonic()
    answer = await api("SearchVectors", **request)
    return {
        "milliseconds": 1000 * (time.monotonic() - began),
        "bytes": answer["ConsumedCapacity"]["VectorSearchRequestBytes"],
        "scores": [each["Score"] for each in answer["SearchResults"]],
        "grid": grid_of([each["Item"] for each in answer["SearchResults"]], schema),
        "code": code_of("SearchVectors", request, api.endpoint, api.region),
    }
