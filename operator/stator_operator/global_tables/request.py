"""What a GlobalTable asks of its supervisor. Pure.

The request is that of the node's `membership/wishes.py`.
"""

from __future__ import annotations

from typing import Final

from stator_operator.kubernetes.kinds import Object, is_ending
from stator_operator.resources.custom_resource import GROUP
from stator_operator.teams.shares import NotAllowed, Team

FINALIZER: Final = f"{GROUP}/global-table"


def is_strong(body: Object) -> bool:
    return bool(body["spec"].get("consistency") == "Strong")


def witness_of(body: Object) -> str:
    return str(body["spec"].get("witness", {}).get("region", ""))


def speaker_of(body: Object, namesakes: list[Object]) -> str:
    """Return the name of the object that counts for a table, if possible one that stays.

    The one that has counted so far has the finalizer, which a restore keeps. Else it is the oldest.
    """

    def rank(each: Object) -> tuple[bool, bool, str, str]:
        own = each["metadata"]
        is_new = FINALIZER not in own.get("finalizers", ())
        return is_ending(each), is_new, own["creationTimestamp"], own["name"]

    return min(map(rank, (body, *namesakes)))[-1]


def replicas_request(body: Object, own: str, *, leaves: bool) -> Object:
    """Return the request for a spec. A Region that leaves asks for all but itself."""
    spec = body["spec"]
    regions = spec["regions"]
    asked = {
        "TableName": spec["tableName"],
        "Regions": [
            {"Name": each["name"], "Endpoint": each["endpoint"], "Paused": bool(each.get("paused"))}
            for each in regions
            if not (leaves and each["name"] == own)
        ],
        "GivenUp": [
            _named(each["name"], each.get("givenUpTableId"))
            | {"AcceptLoss": bool(each.get("acceptLoss"))}
            for each in regions
            if each.get("givenUp")
        ],
    }
    if merged := [each["mergeTableId"] for each in regions if "mergeTableId" in each]:
        asked["MergeTableIds"] = merged
    if is_strong(body):
        asked["Consistency"] = "STRONG"
    if witness := witness_of(body):
        asked["Witness"] = witness
    if "keepOnly" in spec:
        asked["KeepOnly"] = _named(spec["keepOnly"], spec.get("keepOnlyTableId"))
    return asked


def _named(region: str, table_id: str | None) -> Object:
    return {"Name": region} | ({"TableId": table_id} if table_id else {})


def within_share(request: Object, body: Object, own: str, team: Team) -> Object:
    """Return the request as a team may make it. Raises NotAllowed.

    A lost Region may be given up without the pool's permission. Its replacement needs that to join.
    """
    regions = body["spec"]["regions"]
    lost = [region for region in regions if region.get("givenUp")]
    barred = {region["name"] for region in lost if not _is_allowed(region, team)}
    if not is_ending(body):
        team.check_regions(region for region in regions if region not in lost)
    # An object that goes joins nothing, and can leave by the endpoints that the pool already has.
    entries = [
        entry | {"Endpoint": ""} if is_ending(body) or entry["Name"] in barred else entry
        for entry in request["Regions"]
        if entry["Name"] == own or entry["Name"] not in barred
    ]
    return request | {"Regions": entries, "OfTeam": True}


def _is_allowed(region: Object, team: Team) -> bool:
    try:
        team.check_regions([region])
    except NotAllowed:
        return False
    return True


def is_member(table: Object) -> bool:
    return table["State"] not in ("ABSENT", "PLAIN")


def has_to_leave(table: Object) -> bool:
    """Return whether the Region must leave the table before its object goes.

    A strong table goes on without an object, because its end deletes replicas.
    """
    return is_member(table) and table.get("Consistency") != "STRONG"
