"""The operator API's handlers for a ScheduledExport: see `requests.py`.

Other objects' changes are not audited. An export takes items out of the pool, so it is recorded
like a client's. A supervisor has no flags of the audit: each request names the pool's sink.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Final

from stator_core.features.backups.requests import recovery
from stator_core.json_types import Members
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.access.audit.auditor import Auditor
from stator_node.features.access.audit.record_queue import RecordQueue
from stator_node.features.access.audit.stage import sink_of
from stator_node.features.access.flags import STANDARD_OUTPUT, TABLE, AuditSettings
from stator_node.features.backups.jobs import facts
from stator_node.features.backups.jobs.jobs import Jobs
from stator_node.features.backups.jobs.transfer import transfers
from stator_node.features.operator_api.backups import OperatorBackups, answer_of
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    check_members,
    malformed,
    refusing,
)
from stator_node.interfaces import Clock, Executor, Origin

EXPORT: Final = "ExportTableToPointInTime"
_MEMBERS: Final = {"request": dict, "object": str, "audit": str}


@dataclass(frozen=True, slots=True)
class OperatorExports:
    """`router` makes an executor of all operations: the audit may have to make its table."""

    backups: OperatorBackups
    jobs: Jobs
    catalog: Catalog
    router: Callable[[], Executor]
    clock: Clock
    _trails: dict[str, RecordQueue] = field(default_factory=dict)  # by sink

    async def get(self, request: OperatorRequest) -> Members:
        """A token is found as long as its export is listed: the operator may be away for days."""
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
        caller = replace(self.backups.caller, origin=Origin(user_agent=members["object"]))
        executor = self._audited(members["audit"]) if "audit" in members else self.router()
        with refusing():
            return await answer_of(executor.execute(EXPORT, members["request"], caller))

    async def stop(self) -> None:
        for trail in self._trails.values():
            await trail.close()

    def _audited(self, sink: str) -> Executor:
        if sink != STANDARD_OUTPUT and not sink.startswith(TABLE):
            raise malformed(f"audit is {STANDARD_OUTPUT} or {TABLE}NAME")
        router, tables = self.router(), lambda: self.catalog.tables
        if sink not in self._trails:
            self._trails[sink] = RecordQueue(sink_of(sink, router, tables, self.backups.caller))
        parts = self._trails[sink], AuditSettings(sink), tables, self.clock
        return Auditor(router.operations, router.execute, *parts)
