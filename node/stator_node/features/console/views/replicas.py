"""A table's replicas in other Regions: their lag, adding one, pausing and removing it."""

from __future__ import annotations

from aiohttp import web

from stator_core.json_types import Json
from stator_node.features.console.client.api import Api
from stator_node.features.console.tables.parts import back, described, parts, tab
from stator_node.features.console.tables.value_text import key_text
from stator_node.features.console.web.visit import Routes, Visit

routes = Routes()


@routes.get("/tables/{table}/replicas")
async def replicas(visit: Visit) -> web.Response:
    api, table = visit.api, await described(visit)
    can_conflict = table.get("Replicas") and not _is_strong(table)
    found = await parts(
        links=api("StatorDescribeReplication", TableName=visit.table),
        **({"conflicts": _conflicts(api, visit.table)} if can_conflict else {}),
    )
    return await tab(visit, "replicas/tab.html", table, is_strong=_is_strong(table), **found)


@routes.post("/tables/{table}/replicas")
async def add(visit: Visit) -> web.Response:
    region = visit.required("region", "The Region")
    asked: Json = {"ReplicaUpdates": [{"Create": {"RegionName": region}}]}
    if "strong" in visit.fields:
        third = {"Create": {"RegionName": visit.required("third", "The third Region")}}
        kind = "GlobalTableWitnessUpdates" if "witness" in visit.fields else "ReplicaUpdates"
        asked.setdefault(kind, []).append(third)
        asked["MultiRegionConsistency"] = "STRONG"
    await visit.api("UpdateTable", TableName=visit.table, **asked)
    return back(visit, "replicas", f"The replica in {region} was added. It serves once it is full.")


@routes.post("/tables/{table}/replicas/pause")
async def pause(visit: Visit) -> web.Response:
    is_paused = "pause" in visit.fields
    region = visit.required("pause" if is_paused else "resume", "The Region")
    action = "PAUSE" if is_paused else "RESUME"
    await visit.api(
        "StatorUpdateReplication", TableName=visit.table, RegionName=region, Action=action
    )
    return back(
        visit, "replicas", f"The link to {region} {'is paused' if is_paused else 'goes on'}."
    )


@routes.post("/tables/{table}/replicas/remove")
async def remove(visit: Visit) -> web.Response:
    """Remove a replica. A strong table can only lose both of its other Regions at once."""
    visit.confirm(visit.table)
    table = await described(visit)
    regions, witnesses = table.get("Replicas", []), table.get("GlobalTableWitnesses", [])
    if not _is_strong(table):
        regions = [{"RegionName": visit.required("region", "The Region")}]
    await visit.api(
        "UpdateTable",
        TableName=visit.table,
        ReplicaUpdates=_deletions(regions),
        GlobalTableWitnessUpdates=_deletions(witnesses) or None,
    )
    names = " and ".join(each["RegionName"] for each in regions + witnesses)
    return back(visit, "replicas", f"The table is being removed from {names}.")


def _deletions(regions: list[Json]) -> list[Json]:
    return [{"Delete": {"RegionName": each["RegionName"]}} for each in regions]


def _is_strong(table: Json) -> bool:
    return table.get("MultiRegionConsistency") == "STRONG"


async def _conflicts(api: Api, name: str) -> list[Json]:
    found = (await api("StatorListConflicts", TableName=name))["Conflicts"]
    return [each | {"key": key_text(each["Key"])} for each in found]
