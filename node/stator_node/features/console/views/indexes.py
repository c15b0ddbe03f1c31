"""A table's indexes: how far they are, adding a global or a vector index, and deleting it."""

from __future__ import annotations

from aiohttp import web

from stator_core.json_types import Json
from stator_node.features.console.tables import fields
from stator_node.features.console.tables.parts import back, described, tab
from stator_node.features.console.web.visit import Routes, Visit

routes = Routes()


@routes.get("/tables/{table}/indexes")
async def indexes(visit: Visit) -> web.Response:
    table = await described(visit)
    return await tab(visit, "indexes/tab.html", table, is_provisioned=fields.is_provisioned(table))


@routes.post("/tables/{table}/indexes")
async def create(visit: Visit) -> web.Response:
    table = await described(visit)
    attributes = fields.Attributes(table["AttributeDefinitions"])
    index = fields.index(visit, "", attributes.schema(visit))
    if fields.is_provisioned(table):
        index["ProvisionedThroughput"] = fields.units(visit)
    return await _add(visit, "GlobalSecondaryIndexUpdates", index, attributes)


@routes.post("/tables/{table}/indexes/vector")
async def create_vector_index(visit: Visit) -> web.Response:
    attributes = fields.Attributes((await described(visit))["AttributeDefinitions"])
    index = fields.vector_index(visit, attributes.search_schema(visit))
    return await _add(visit, "VectorIndexUpdates", index, attributes)


@routes.post("/tables/{table}/indexes/delete")
async def delete(visit: Visit) -> web.Response:
    name = visit.required("index", "The index")
    visit.confirm(visit.table)
    vectors = [each["IndexName"] for each in (await described(visit)).get("VectorIndexes", ())]
    member = "VectorIndexUpdates" if name in vectors else "GlobalSecondaryIndexUpdates"
    updates = {member: [{"Delete": {"IndexName": name}}]}
    await visit.api("UpdateTable", TableName=visit.table, **updates)
    return back(visit, "indexes", f"The index {name} was deleted.")


async def _add(visit: Visit, member: str, index: Json, keys: fields.Attributes) -> web.Response:
    asked = {"AttributeDefinitions": keys.definitions(), member: [{"Create": index}]}
    await visit.api("UpdateTable", TableName=visit.table, **asked)
    return back(visit, "indexes", f"The index {index['IndexName']} was added.")
