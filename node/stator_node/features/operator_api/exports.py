"""The operator API's handlers for a ScheduledExport: see `requests.py`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from stator_core.features.backups.requests import recovery
from stator_core.json_types import Members
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.backups.jobs import facts
from stator_node.features.backups.jobs.jobs import Jobs
from stator_node.features.backups.jobs.transfer import transfers
from stator_node.features.operator_api.audit import OperatorAudit
from stator_node.features.operator_api.backups import OperatorBackups
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    check_members,
    refusing,
)
from stator_node.interfaces import Clock

EXPORT: Final = "ExportTableToPointInTime"
_MEMBERS: Final = {"request": dict, "object": str, "audit": str}


@dataclass(frozen=True, slots=True)
class OperatorExports:
    backups: OperatorBackups
    jobs: Jobs
    catalog: Catalog
    audit: OperatorAudit
    clock: Clock

    async def get(self, request: OperatorRequest) -> Members:
        """Return how far back a table can be exported, and the export that has the query's token.

        A token is found as long as its export is listed, because the operator may be away for days.
        """
        archive_manager, token = self.backups.archive(), request.query.get("token")
        with refusing():
            (table,) = self.catalog.selected(request.path[1])
        window, jobs = archive_manager.window(table), self.jobs.of(facts.EXPORT)
        job = next((it for it in jobs if it.facts["shown"]["ClientToken"] == token), None)
        return {
            "now": self.clock.now(),
            "table_arn": table.arn,
            "table_id": table.table_id,
            "earliest": None if window is None else recovery.times_of(window)[0],
            "unsure": [] if window is None else [*map(list, window.unsure)],
            "export": None if job is None else transfers.described(job),
        }

    async def start(self, request: OperatorRequest) -> Members:
        members = check_members(request.members, _MEMBERS, frozenset({"request", "object"}))
        asked = self.audit.router().execute, EXPORT, members["request"]
        with refusing():
            return await self.audit.run(*asked, sink=members.get("audit"), by=members["object"])
