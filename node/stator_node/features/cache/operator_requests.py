"""What the operator asks of a supervisor about `Cache` objects.

PUT /v1/caches   {"caches", "problems", "taken"}: the objects; or {"refusal"}. The answer has the
                 changes that clients have asked for
GET /v1/caches   answers with nothing, as soon as there are further changes, or after 20 s
"""

from __future__ import annotations

from dataclasses import asdict
from http import HTTPStatus
from typing import Final

from stator_core import records
from stator_core.features.cache.clusters.objects import Report
from stator_core.json_types import Members
from stator_node.features.cache.clusters import Clusters
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    Refused,
    check_members,
    malformed,
)
from stator_node.interfaces import StorageFailed

WAIT_SECONDS: Final = 20.0
_REPORT: Final = {"caches": dict, "problems": dict, "taken": dict}


async def wait_for_changes(clusters: Clusters, _: OperatorRequest) -> Members:
    await clusters.wait_for_changes(WAIT_SECONDS)
    return {}


async def put_caches(clusters: Clusters, request: OperatorRequest) -> Members:
    """Take the operator's report, and return the changes that clients want. Raises Refused."""
    if "refusal" in request.members:
        clusters.refuse(check_members(request.members, {"refusal": str})["refusal"])
        return {"changes": []}
    members = check_members(request.members, _REPORT, frozenset(_REPORT))
    try:
        reports = {
            name: records.from_json(Report, each) for name, each in members["caches"].items()
        }
    except ValueError as error:
        raise malformed(f"a cache cannot be read: {error}") from None
    kept = request.query.get("kept", "").split(",")
    try:
        changes = clusters.follow(reports, members["problems"], frozenset(members["taken"]), kept)
    except StorageFailed as error:
        raise Refused(HTTPStatus.SERVICE_UNAVAILABLE, "Failed", str(error)) from None
    return {"changes": [asdict(each) for each in changes]}
