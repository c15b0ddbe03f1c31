"""What a GlobalTable asks of its supervisor. Pure.

The request is that of the node's `membership/stator_operations.py`.
"""

from __future__ import annotations

from typing import Final

from stator_operator.kubernetes.kinds import Object, is_ending
from stator_operator.resources.custom_resource import GROUP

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
    """Return the body of StatorWantReplicas. A Region that wants no part leaves itself out.

    Of a strong table's replicas only the one that remains asks for the end: the first would win.
    """
    regions, kept = body["spec"]["regions"], body["spec"].get("keepOnly")
    is_out = leaves or (kept is not None and own not in (kept, witness_of(body)))
    asked = {
        "TableName": body["spec"]["tableName"],
        "Regions": [
            {"Name": each["name"], "Endpoint": each["endpoint"], "Paused": bool(each.get("paused"))}
            for each in regions
            if not each.get("givenUp") and not (is_out and each["name"] == own)
        ],
        "GivenUp": [each["name"] for each in regions if each.get("givenUp")],
    }
    if merged := [each["mergeTableId"] for each in regions if "mergeTableId" in each]:
        asked["MergeTableIds"] = merged
    if accepted := [each["name"] for each in regions if each.get("acceptLoss")]:
        asked["AcceptLossOf"] = accepted
    if is_strong(body):
        asked["Consistency"] = "STRONG"
    if witness := witness_of(body):
        asked["Witness"] = witness
    if kept == own:
        asked["Ends"] = True
    return asked


def is_member(table: Object) -> bool:
    return table["State"] not in ("ABSENT", "PLAIN")


def has_to_leave(table: Object) -> bool:
    """Return whether the Region must leave the table before its object goes.

    A strong table goes on without an object, because its end deletes replicas.
    """
    return is_member(table) and table.get("Consistency") != "STRONG"
