"""The pool at a glance: zones, pods, and partitions by table."""

from __future__ import annotations

from typing import Final

from aiohttp import web

from stator_node.features.console.client.api import Problem, Refused
from stator_node.features.console.web.visit import Routes, Visit

routes = Routes()

PODS_SHOWN: Final = 4  # of a zone, unless all are asked for


@routes.get("/pool")
async def pool(visit: Visit) -> web.Response:
    table, offset = visit.text("table").strip(), visit.integer("offset", "The offset") or 0
    try:
        answer = await visit.api("StatorDescribePool", TableName=table or None, Offset=offset)
    except Problem as problem:
        if isinstance(problem, Refused) and problem.code == "UnknownOperationException":
            raise Problem("This server is no Stator, so it has no pool to show.") from None
        if visit.is_by_script or problem.status < 500:
            raise  # A page that refreshes itself keeps what it has shown.
        return visit.page("pool/away.html", status=problem.status, problem=problem)
    if not answer["Replicated"]:
        return visit.page("pool/one_process.html")
    shown = None if visit.text("pods") == "all" else PODS_SHOWN
    return visit.page("pool/pool.html", pool=answer, table=table, offset=offset, pods_shown=shown)
