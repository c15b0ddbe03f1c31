"""Runs a PartiQL statement. A link only fills the form: a statement may write."""

from __future__ import annotations

import contextlib
import json
import re
from typing import Final

from aiohttp import web

from stator_core.json_types import Json
from stator_node.features.console.client.api import Refused
from stator_node.features.console.items import paging
from stator_node.features.console.items.code import code_of
from stator_node.features.console.items.grids import grid_of
from stator_node.features.console.tables.parts import schema_of
from stator_node.features.console.web.visit import BadInput, Routes, Visit
from stator_node.item_files import json_text, values
from stator_node.item_files.json_text import WrongText
from stator_node.item_files.values import WrongValue

routes = Routes()

PAGE_SIZE: Final = 50
TRAIL_CHARACTERS_MAX: Final = 100_000
_SELECT: Final = re.compile(r"(?>\s|\(|--[^\n]*|/\*.*?\*/)*select\b", re.IGNORECASE | re.DOTALL)


@routes.get("/partiql")
async def form(visit: Visit) -> web.Response:
    return visit.page("partiql/page.html")


@routes.post("/partiql")
async def run(visit: Visit) -> web.Response:
    """Run a statement, and show a page of its result.

    The field `turn` comes from a paging button, and has the page's number and the tokens up to it.
    """
    api, request = visit.api, _request(visit)
    number, trail = _turn(visit.text("turn", "1"))
    if trail:
        request["NextToken"] = trail[-1]
    if "consistent" in visit.fields:
        request["ConsistentRead"] = True
    page = await paging.run_statement(api, request, PAGE_SIZE)
    schema = None
    if page.items and page.table:
        with contextlib.suppress(Refused):  # The grid then has no links.
            schema = await schema_of(api, page.table)
    turns = {"first": "1" if trail else ""}
    if len(trail) > 1 or number == 2:
        turns["previous"] = " ".join((str(number - 1), *trail[:-1]))
    if isinstance(page.end, str):
        longer = paging.shortened([*trail, page.end], TRAIL_CHARACTERS_MAX)
        turns["next"] = " ".join((str(number + 1), *longer))
    return visit.page(
        "partiql/result.html",
        page=page,
        number=number,
        turns=turns,
        ran=json.dumps(request["Statement"]),
        is_select=_SELECT.match(request["Statement"]),
        grid=grid_of(page.items, schema),
        code=code_of("ExecuteStatement", page.request, api.endpoint, api.region),
    )


def _request(visit: Visit) -> Json:
    try:
        # A result carries its statement as JSON, since a browser changes the line ends of fields.
        if ran := visit.text("ran"):
            statement = values.scalar("S", json_text.read(ran))
        else:
            statement = visit.required("statement", "The statement")
        if not (text := visit.text("parameters").strip()):
            return {"Statement": statement}
        if not isinstance(parameters := json_text.read(text), list) or not parameters:
            raise WrongValue('Write them as an array, like ["a", 1]')
        return {"Statement": statement, "Parameters": values.from_plain(parameters)["L"]}
    except (WrongText, WrongValue) as wrong:
        raise BadInput(f"Parameters: {str(wrong).removesuffix('.')}.", "parameters") from None


def _turn(text: str) -> tuple[int, list[str]]:
    number, *trail = text.split(" ")
    if not re.fullmatch(r"[0-9]{1,9}", number):
        raise BadInput("There is no such page. Run the statement again.")
    return int(number), trail
