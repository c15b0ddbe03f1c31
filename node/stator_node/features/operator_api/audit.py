"""Records the requests of the operator and of `kubectl stator` that are audited like a client's.

They are exports, finalizing an upgrade, and undeleting or purging a table. Other changes of objects
are not audited. A supervisor has no flags of the audit: each request names the sink.

A record's `userAgent` is the object, or the Kubernetes user that the plugin names.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace

import orjson

from stator_core.errors import ValidationException
from stator_core.json_types import Members
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.access.audit.auditor import Auditor, Execute
from stator_node.features.access.audit.record_queue import RecordQueue
from stator_node.features.access.audit.stage import sink_of
from stator_node.features.access.flags import STANDARD_OUTPUT, TABLE, AuditSettings
from stator_node.features.operator_api.backups import answer_of
from stator_node.features.operator_api.http_messages import Refused, malformed
from stator_node.interfaces import ApiOperation, Caller, Clock, Executor, Origin
from stator_node.pending import Pending, Tasks


@dataclass(frozen=True, slots=True)
class OperatorAudit:
    """Audits the operator's requests.

    `router` makes an executor of all operations, because the audit may have to create its table.
    """

    router: Callable[[], Executor]
    catalog: Catalog
    caller: Caller
    clock: Clock
    _trails: dict[str, RecordQueue] = field(default_factory=dict)  # by sink
    _tasks: Tasks = field(default_factory=Tasks)

    async def run(
        self, execute: Execute, operation: str, body: Members, *, sink: str | None, by: str
    ) -> Members:
        """Execute an operation for the object `by`. Raises DynamoDBError, Refused."""
        if sink is not None:
            parts = self._trail(sink), AuditSettings(sink), lambda: self.catalog.tables, self.clock
            execute = Auditor(frozenset({operation}), execute, *parts).execute
        caller = replace(self.caller, origin=Origin(user_agent=by))
        return await answer_of(execute(operation, body, caller))

    def run_command(
        self, operations: Mapping[str, ApiOperation], command: Members, _: Caller
    ) -> Pending[bytes]:
        """Answer `WITH_AUDIT`. A person's attempt is recorded even if it is refused."""

        async def recorded() -> bytes:
            try:
                answer = await self.run(
                    lambda name, body, caller: operations[name](body, caller),
                    command["operation"],
                    command["body"],
                    sink=command["audit"],
                    by=command["user"],
                )
            except Refused as refused:
                raise ValidationException(refused.message) from None
            return orjson.dumps(answer)

        return self._tasks.start(recorded())

    async def stop(self) -> None:
        for trail in self._trails.values():
            await trail.close()

    def _trail(self, sink: str) -> RecordQueue:
        if sink != STANDARD_OUTPUT and not sink.startswith(TABLE):
            raise malformed(f"audit is {STANDARD_OUTPUT} or {TABLE}NAME")
        if sink not in self._trails:
            made = sink_of(sink, self.router(), lambda: self.catalog.tables, self.caller)
            self._trails[sink] = RecordQueue(made)
        return self._trails[sink]
