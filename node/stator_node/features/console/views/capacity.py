"""A table's capacity: its mode and units, auto scaling, and what it would cost on AWS."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import Final

from aiohttp import web

from stator_core.json_types import Json
from stator_core.services import SCALING
from stator_node.features.console.client.api import Api, Problem
from stator_node.features.console.tables import fields
from stator_node.features.console.tables.parts import back, described, listed, parts, tab
from stator_node.features.console.web.visit import BadInput, Routes, Visit

routes = Routes()

WAYS: Final = ("Read", "Write")
ACTIVITIES_SHOWN: Final = 5
TRACKING: Final = "TargetTrackingScalingPolicyConfiguration"
_SERVICE: Final = {"ServiceNamespace": "dynamodb"}


@dataclass(frozen=True, slots=True)
class Target:
    """The reads or writes of a table, or of its `index`."""

    table: str
    index: str
    way: str

    @property
    def members(self) -> Json:
        resource = f"table/{self.table}" + (f"/index/{self.index}" if self.index else "")
        dimension = f"dynamodb:{'index' if self.index else 'table'}:{self.way}CapacityUnits"
        return _SERVICE | {"ResourceId": resource, "ScalableDimension": dimension}

    async def policy(self, api: Api) -> Json:
        found = await api(f"{SCALING}:DescribeScalingPolicies", **self.members)
        return next(iter(found["ScalingPolicies"]), {})


@routes.get("/tables/{table}/capacity")
async def capacity(visit: Visit) -> web.Response:
    api, table = visit.api, await described(visit)
    is_provisioned = fields.is_provisioned(table)
    found = await parts(
        cost=api("StatorEstimateCost", TableName=visit.table),
        **({"scaling": _scaling(api, table)} if is_provisioned else {}),
    )
    return await tab(visit, "capacity/tab.html", table, is_provisioned=is_provisioned, **found)


@routes.post("/tables/{table}/capacity")
async def set_capacity(visit: Visit) -> web.Response:
    """Change a table's capacity. Only changes are sent, as DynamoDB refuses unchanged units."""
    table, mode = await described(visit), visit.required("mode", "The mode")
    is_provisioned = mode == "PROVISIONED"
    is_switched = is_provisioned != fields.is_provisioned(table)
    change = _new_units if is_provisioned else _new_maximums
    asked: Json = change(visit, "", table) | ({"BillingMode": mode} if is_switched else {})
    for index in table.get("GlobalSecondaryIndexes", ()):
        if changed := change(visit, f"{index['IndexName']}/", index):
            update = {"Update": {"IndexName": index["IndexName"], **changed}}
            asked.setdefault("GlobalSecondaryIndexUpdates", []).append(update)
    if not asked:
        raise Problem("These are the table's settings already.")
    await visit.api("UpdateTable", TableName=visit.table, **asked)
    return back(visit, "capacity", "The capacity was changed.")


@routes.post("/tables/{table}/capacity/scaling")
async def set_scaling(visit: Visit) -> web.Response:
    api, target = visit.api, Target(visit.table, visit.text("index"), visit.text("way"))
    if "off" in visit.fields:
        await api(f"{SCALING}:DeregisterScalableTarget", **target.members)
        return back(visit, "capacity", "Auto scaling is off. The units stay as they are.")
    least = fields.count(visit, "least", "The minimum")
    most = fields.count(visit, "most", "The maximum")
    percent = fields.amount(visit, "percent", "The target utilization")
    if not 10 <= percent <= 90:  # Otherwise the bounds would hold without their policy.
        raise BadInput("The target utilization is from 10 to 90%.", "percent")
    policy = await target.policy(api)
    metric = {"PredefinedMetricType": f"DynamoDB{target.way}CapacityUtilization"}
    tracking = policy.get(TRACKING, {"PredefinedMetricSpecification": metric})
    bounds = {"MinCapacity": least, "MaxCapacity": most}
    await api(f"{SCALING}:RegisterScalableTarget", **target.members, **bounds)
    await api(
        f"{SCALING}:PutScalingPolicy",
        PolicyName=policy.get("PolicyName", f"{target.way}AutoScalingPolicy"),
        PolicyType="TargetTrackingScaling",
        **target.members,
        **{TRACKING: tracking | {"TargetValue": percent}},
    )
    notice = f"{target.way} units scale from {least:,} to {most:,}, to stay {percent:g}% used."
    return back(visit, "capacity", notice)


def _new_units(visit: Visit, prefix: str, present: Json) -> Json:
    units = fields.units(visit, prefix)
    is_same = units.items() <= present.get("ProvisionedThroughput", {}).items()
    return {} if is_same else {"ProvisionedThroughput": units}


def _new_maximums(visit: Visit, prefix: str, present: Json) -> Json:
    """Return the on-demand maximums that have changed. To DynamoDB, -1 means no maximum."""
    changed, old = {}, present.get("OnDemandThroughput", {})
    for way in WAYS:
        most = visit.integer(f"{prefix}most-{way.lower()}", "A maximum")
        member, most = f"Max{way}RequestUnits", -1 if most is None else most
        if most != old.get(member, -1):
            changed[member] = most
    return {"OnDemandThroughput": changed} if changed else {}


async def _scaling(api: Api, table: Json) -> Json:
    indexes = ["", *(each["IndexName"] for each in table.get("GlobalSecondaryIndexes", ()))]
    targets = [Target(table["TableName"], index, way) for index in indexes for way in WAYS]
    resources = sorted({each.members["ResourceId"] for each in targets})
    operation = f"{SCALING}:DescribeScalableTargets"
    known = await listed(api, operation, "ScalableTargets", ResourceIds=resources, **_SERVICE)
    rows = await asyncio.gather(*(_row(api, each, known) for each in targets))
    activities = [each for row in rows for each in row.get("activities", ())]
    activities.sort(key=lambda each: -each["StartTime"])
    return {"rows": rows, "activities": activities[:ACTIVITIES_SHOWN]}


async def _row(api: Api, target: Target, known: list[Json]) -> Json:
    bounds = next((each for each in known if target.members.items() <= each.items()), None)
    if bounds is None:
        return {"target": target}
    done = await api(
        f"{SCALING}:DescribeScalingActivities", MaxResults=ACTIVITIES_SHOWN, **target.members
    )
    percent = (await target.policy(api)).get(TRACKING, {}).get("TargetValue")
    activities = done["ScalingActivities"]
    return {"target": target, "bounds": bounds, "percent": percent, "activities": activities}
