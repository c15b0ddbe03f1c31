"""The deleted tables that are still kept: their list, undeleting one, and purging one."""

from __future__ import annotations

from aiohttp import web

from stator_core.json_types import Json
from stator_node.features.console.client.api import Problem
from stator_node.features.console.tables.parts import part
from stator_node.features.console.web.visit import Routes, Visit, url

routes = Routes()

STAY_OFF = "Time to live, triggers and replicas stay off until you switch them on."


@routes.get("/deleted-tables")
async def of_all(visit: Visit) -> web.Response:
    name = visit.text("table").strip() or None
    found = await part(visit.api("StatorListDeletedTables", TableName=name))
    return visit.page("deleted_tables/all.html", found=found)


@routes.get("/deleted-tables/{table}/{id}")
async def one(visit: Visit) -> web.Response:
    answer = await visit.api("StatorListDeletedTables", TableName=visit.table)
    for each in answer["DeletedTables"]:
        if each["TableId"] == visit.request.match_info["id"]:
            return visit.page("deleted_tables/one.html", it=each, stay_off=STAY_OFF)
    raise Problem(f"This table {visit.table} is not kept. It may have been undeleted or purged.")


@routes.post("/deleted-tables/{table}/{id}/undelete")
async def undelete(visit: Visit) -> web.Response:
    name = visit.required("name", "The name")
    answer = await visit.api("StatorUndeleteTable", **_choice(visit), TargetTableName=name)
    notice = " ".join([f"The table {name} was undeleted.", STAY_OFF, *answer["Notes"]])
    return visit.done(url("tables", name), notice)


@routes.post("/deleted-tables/{table}/{id}/purge")
async def purge(visit: Visit) -> web.Response:
    visit.confirm(visit.table)
    await visit.api("StatorPurgeTable", **_choice(visit))
    return visit.done("/deleted-tables", f"The deleted table {visit.table} was purged.")


def _choice(visit: Visit) -> Json:
    return {"TableName": visit.table, "TableId": visit.request.match_info["id"]}
