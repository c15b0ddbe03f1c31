"""Deletes the selected items, and empties a table.

These and uploads may take long, so the answer is lines of JSON: the `progress` twice a second, and
at last a `problem` or where to go. The work ends with the connection.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Coroutine, Sequence
from typing import Any, Final

import orjson
from aiohttp import web

from stator_core.model.values.item import Item
from stator_node.features.console.client.api import Problem
from stator_node.features.console.items.bulk import Bulk
from stator_node.features.console.items.grids import grid_url
from stator_node.features.console.tables.parts import schema_of
from stator_node.features.console.web.rendering import number
from stator_node.features.console.web.visit import BadInput, Routes, Visit
from stator_node.item_files import json_text
from stator_node.item_files.json_text import WrongText
from stator_node.item_files.schemas import key_from
from stator_node.item_files.values import WrongValue
from stator_node.printing import counted

routes = Routes()

PROGRESS_SECONDS: Final = 0.5
NAMED_MAX: Final = 10  # of the items that a delete leaves


@routes.post("/tables/{table}/items/delete")
async def delete(visit: Visit) -> web.StreamResponse:
    if not (selected := [it for it in visit.fields.getall("key", []) if isinstance(it, str)]):
        raise BadInput("Select the items to delete first.")
    visit.confirm(visit.table)
    job = Bulk(visit.api, await schema_of(visit.api, visit.table))
    try:
        keys = [key_from(job.schema.keys, json_text.read(each)) for each in selected]
        names = json_text.read(visit.text("attributes") or "[]")
        if not (digests := set(visit.text("shown").split())) or not isinstance(names, list):
            raise WrongValue("The form does not say how the items were shown")
    except WrongText, WrongValue:
        raise BadInput("The selection does not fit the table. Load the page again.") from None
    return await told(visit, job, _delete(job, keys, digests, names), "Deleted", len(keys))


async def _delete(job: Bulk, keys: list[Item], digests: set[str], names: list[str]) -> None:
    await job.delete(keys, digests, names)
    if changed := sorted(job.changed):
        more = f" and {len(changed) - NAMED_MAX} more" if len(changed) > NAMED_MAX else ""
        what = (
            "This item stays, because it has"
            if len(changed) == 1
            else ("These items stay, because they have")
        )
        raise Problem(
            f"{what} changed since the page was loaded: {', '.join(changed[:NAMED_MAX])}{more}. "
            "Load the page again to see the change."
        )


@routes.post("/tables/{table}/items/empty")
async def empty(visit: Visit) -> web.StreamResponse:
    visit.confirm(visit.table)
    job = Bulk(visit.api, await schema_of(visit.api, visit.table))
    return await told(visit, job, job.empty(), "Deleted", None)


async def told(
    visit: Visit,
    job: Bulk,
    work: Coroutine[Any, Any, None],
    did: str,
    total: int | None,
    notes: Sequence[str] = (),
) -> web.StreamResponse:
    """Do the work, and stream its progress. `notes` are added to the notice of its success."""
    task = asyncio.create_task(work)
    try:
        if not visit.is_by_script:
            await task
            return visit.done(_back(visit))
        response = web.StreamResponse(headers={"Content-Type": "application/x-ndjson"})
        response.headers["X-Accel-Buffering"] = "no"  # nginx would hold the lines back
        await response.prepare(visit.request)
        with contextlib.suppress(ConnectionError):
            while not task.done():
                slow = " The table's capacity slows this down." if job.is_throttled else ""
                handled = job.done + job.skipped + job.gone + len(job.changed)
                line = {"progress": _so_far(job, did) + slow, "done": handled, "total": total}
                await response.write(orjson.dumps(line) + b"\n")
                await asyncio.wait([task], timeout=PROGRESS_SECONDS)
            await response.write(orjson.dumps(_outcome(visit, job, task, did, notes)) + b"\n")
        return response
    finally:
        task.cancel()


def _outcome(
    visit: Visit, job: Bulk, task: asyncio.Task[None], did: str, notes: Sequence[str]
) -> dict[str, str]:
    try:
        task.result()
    except Problem as problem:
        shown = visit.templates.get_template("problem.html").render(problem=problem)
        return {"problem": shown, "progress": f"{_so_far(job, did)} The rest was not done."}
    reads = f" Read units: {number(job.read_units)}." if job.read_units else ""
    notice = f"{_so_far(job, did)} Write units: {number(job.write_units)}.{reads}"
    return {"location": _back(visit), "notice": " ".join((notice, *notes))}


def _so_far(job: Bulk, did: str) -> str:
    skipped = f" Skipped {job.skipped:,} that the table has already." if job.skipped else ""
    gone = f" Someone else had deleted {job.gone:,}." if job.gone else ""
    return f"{did} {counted(job.done, 'item')}.{skipped}{gone}"


def _back(visit: Visit) -> str:
    return grid_url(visit.table, visit.text("back"))
