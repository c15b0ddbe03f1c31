"""Creates a table. The page is not below /tables, where any word may be a table's name."""

from __future__ import annotations

import re
from typing import Final

from aiohttp import web

from stator_node.features.console.client.protocols import Json
from stator_node.features.console.tables import fields
from stator_node.features.console.web.visit import Routes, Visit, url

routes = Routes()

_INDEX: Final = re.compile(r"(index-\d+-)name")


@routes.get("/new-table")
async def form(visit: Visit) -> web.Response:
    return visit.page("new_table/form.html")


@routes.post("/new-table")
async def create(visit: Visit) -> web.Response:
    name, attributes = visit.required("name", "The table's name"), fields.Attributes()
    keys, mode = attributes.schema(visit), visit.text("mode", "PAY_PER_REQUEST")
    units = {"ProvisionedThroughput": fields.units(visit)} if mode == "PROVISIONED" else {}
    local_ones: list[Json] = []
    global_ones: list[Json] = []
    for prefix in (found[1] for each in visit.fields if (found := _INDEX.fullmatch(each))):
        if visit.text(f"{prefix}kind") == "local":
            sort = attributes.key(visit, f"{prefix}sort", "A local index's sort key", "RANGE")
            local_ones.append(fields.index(visit, prefix, [keys[0], sort]))
        else:
            global_ones.append(
                fields.index(visit, prefix, attributes.schema(visit, prefix)) | units
            )
    view = visit.text("view")
    await visit.api(
        "CreateTable",
        TableName=name,
        KeySchema=keys,
        AttributeDefinitions=attributes.definitions(),
        BillingMode=mode,
        LocalSecondaryIndexes=local_ones or None,
        GlobalSecondaryIndexes=global_ones or None,
        StreamSpecification={"StreamEnabled": True, "StreamViewType": view} if view else None,
        DeletionProtectionEnabled="protected" in visit.fields or None,
        **units,
    )
    return visit.done(url("tables", name), f"The table {name} was created.")
