"""Creates a table. The page is not below /tables, where any word may be a table's name."""

from __future__ import annotations

from aiohttp import web

from stator_node.features.console.tables import fields
from stator_node.features.console.web.visit import Routes, Visit, url

routes = Routes()


@routes.get("/new-table")
async def form(visit: Visit) -> web.Response:
    return visit.page("new_table/form.html")


@routes.post("/new-table")
async def create(visit: Visit) -> web.Response:
    table, view = fields.new_table(visit), visit.text("view")
    await visit.api(
        "CreateTable",
        StreamSpecification={"StreamEnabled": True, "StreamViewType": view} if view else None,
        DeletionProtectionEnabled="protected" in visit.fields or None,
        **table,
    )
    name = table["TableName"]
    return visit.done(url("tables", name), f"The table {name} was created.")
