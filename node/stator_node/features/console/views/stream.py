"""A table's stream: switching it, and its records as they come. `stream.js` asks for the rounds."""

from __future__ import annotations

import time
from typing import Final

from aiohttp import web

from stator_core.json_types import Json
from stator_node.features.console.tables import following
from stator_node.features.console.tables.parts import back, described, tab
from stator_node.features.console.tables.value_text import key_text, value_text
from stator_node.features.console.web.visit import Routes, Visit

routes = Routes()

RECORDS_SHOWN_MAX: Final = 200
ATTRIBUTES_SHOWN_MAX: Final = 100


@routes.get("/tables/{table}/stream")
async def stream(visit: Visit) -> web.Response:
    return await tab(visit, "stream/tab.html", await described(visit), most=RECORDS_SHOWN_MAX)


@routes.post("/tables/{table}/stream")
async def switch_on(visit: Visit) -> web.Response:
    wanted = {"StreamEnabled": True, "StreamViewType": visit.required("view", "The view")}
    await visit.api("UpdateTable", TableName=visit.table, StreamSpecification=wanted)
    return back(
        visit, "triggers" if "for-trigger" in visit.fields else "stream", "The stream is on."
    )


@routes.post("/tables/{table}/stream/off")
async def switch_off(visit: Visit) -> web.Response:
    visit.confirm(visit.table)
    wanted = {"StreamEnabled": False}
    await visit.api("UpdateTable", TableName=visit.table, StreamSpecification=wanted)
    return back(visit, "stream", "The stream is off.")


@routes.post("/tables/{table}/stream/records")
async def records(visit: Visit) -> web.Response:
    if text := visit.text("place"):
        place = following.Place.of_text(text)
    else:
        start = following.OLDEST if visit.text("from") == "oldest" else following.LATEST
        place = await following.begin(visit.api, visit.required("arn", "The stream"), start)
    found = await following.advance(visit.api, place, time.time())
    shown = [_shown(each) for each in reversed(found.records[-RECORDS_SHOWN_MAX:])]
    left_out = len(found.records) - len(shown)
    return visit.page(
        "stream/records.html", records=shown, left_out=left_out, round=found, place=place
    )


def _shown(record: Json) -> Json:
    """Prepare a record for the page.

    Each of its `attributes` has the name, the old and new texts, and whether they differ. Those
    that differ come first.
    """
    change = record["dynamodb"]
    old, new = change.get("OldImage", {}), change.get("NewImage", {})
    changed = {name for name in old if new and old[name] != new.get(name)}
    changed |= new.keys() - old.keys() if old else set()
    names = sorted(old.keys() | new.keys(), key=lambda name: (name not in changed, name))
    attributes = [
        (name, *(value_text(it[name]) if name in it else "" for it in (old, new)), name in changed)
        for name in names[:ATTRIBUTES_SHOWN_MAX]
    ]
    left_out = len(names) - len(attributes)
    return record | {"key": key_text(change["Keys"]), "attributes": attributes, "more": left_out}
