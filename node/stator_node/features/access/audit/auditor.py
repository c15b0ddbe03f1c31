"""The executor that writes an audit record for each request, refused or not.

A management change is on record before it is carried out, and is answered when its outcome is too,
or cannot be. All else is recorded when it has ended, and never waits.
"""

from __future__ import annotations

import logging
import os
import uuid
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Any

import orjson

from stator_core.errors import ServiceUnavailable
from stator_core.features.access.audit import event_selection, records
from stator_core.features.access.audit.event_selection import EventSelector
from stator_core.features.access.audit.records import AuditEvent, Outcome, Record, Recorder, Who
from stator_core.json_types import Body
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.api.request_ids import RequestIds
from stator_node.features.access.audit.record_queue import NotRecorded, RecordQueue
from stator_node.features.access.flags import TABLE, AuditSettings
from stator_node.interfaces import Caller, Clock
from stator_node.pending import Pending, Tasks, answer_to

log = logging.getLogger(__name__)

Execute = Callable[[str, dict[str, Any], Caller], bytes | Pending[bytes]]


class Auditor:
    """An `interfaces.Executor` that passes each request on, and records it."""

    def __init__(
        self,
        operations: frozenset[str],
        execute: Execute,
        trail: RecordQueue,
        settings: AuditSettings,
        tables: Callable[[], Mapping[str, Table]],
        clock: Clock,
    ) -> None:
        self.operations = operations
        self._execute = execute
        self._trail = trail
        self._choice = EventSelector(settings.kinds, settings.tables)
        self._passed_over = self._choice.passed_over()
        self._is_in_table = settings.sink.startswith(TABLE)
        self._values = settings.values
        self._tables = tables
        self._clock = clock
        self._request_id = RequestIds(os.urandom).next
        self._tasks = Tasks()

    def execute(self, operation: str, body: Body, caller: Caller) -> bytes | Pending[bytes]:
        if operation in self._passed_over:
            return self._execute(operation, body, caller)
        if operation not in event_selection.DATA and not event_selection.only_reads(
            operation, body
        ):
            return self._tasks.start(self._change(operation, body, caller))
        note = partial(self._note, operation, body, caller, self._clock.now())
        try:
            answer = self._execute(operation, body, caller)
        except Exception as error:
            note(error)
            raise
        if isinstance(answer, Pending):
            # This listener is called before the server's, which needs the record's request id.
            answer.listen(lambda done: note(done.error or done.result()))
        else:
            note(answer)
        return answer

    def record_event(self, own: Caller, operation: str, members: Body, by: str, at: float) -> None:
        """Record a change that passed no gateway. Its ids depend only on its name and its time."""
        event_id = str(uuid.uuid5(uuid.NAMESPACE_OID, f"{operation} {at}"))
        who = Who(None, own.access_key, own.account, own.region, "", by)
        act, outcome = AuditEvent(operation, members, who, at, event_id), orjson.dumps(members)
        recorder = Recorder(self._tables(), self._values)
        self._trail.offer(recorder.record(act, Outcome(outcome), event_id))

    async def record_deletion(
        self, own: Caller, event_id: str, name: str, members: Body, at: float
    ) -> None:
        """Wait until the sink has the record of something that is dropped. Raises NotRecorded."""
        who = Who(None, own.access_key, own.account, own.region, "", "stator")
        await self._trail.insist(records.of_service(AuditEvent(name, members, who, at, event_id)))

    def _note(
        self, operation: str, body: Body, caller: Caller, at: float, end: bytes | BaseException
    ) -> None:
        try:
            if isinstance(end, BaseException):
                outcome = records.failed(end)
            else:
                outcome = records.answered(operation, end)
            if self._choice.takes(operation, body, is_refused=outcome.is_refused):
                self._trail.offer(self._record(self._act(operation, body, caller, at), outcome))
        except Exception:  # The request has been carried out, and must be answered.
            log.exception("no record could be made of a %s", operation)
            self._trail.dropped += 1

    async def _change(self, operation: str, body: Body, caller: Caller) -> bytes:
        act = self._act(operation, body, caller, self._clock.now())
        try:
            await self._record_intent(act)
        except NotRecorded as why:
            refusal = ServiceUnavailable(
                f"{operation} was not carried out, because it cannot be put on record: {why}"
            )
            self._trail.offer(self._ending(act, records.failed(refusal)))
            raise refusal from None
        try:
            answer = await answer_to(self._execute(operation, body, caller))
        except Exception as error:
            await self._conclude(act, records.failed(error))
            raise
        await self._conclude(act, Outcome(answer))
        return answer

    async def _record_intent(self, act: AuditEvent) -> None:
        """Record a request before it is executed.

        Raises NotRecorded, except for a quorum recovery, which the audit's own table may need.
        """
        intent = self._record(act, None)
        may_follow = act.operation == "StatorRecoverQuorum" and self._is_in_table
        try:
            await self._trail.insist(intent, keeps=may_follow)
        except NotRecorded:
            if not may_follow:
                raise
            log.warning("the audit's table gets this record later: %s", intent.line.decode())

    async def _conclude(self, act: AuditEvent, outcome: Outcome) -> None:
        with suppress(NotRecorded):
            await self._trail.insist(self._ending(act, outcome), keeps=True)

    def _ending(self, act: AuditEvent, outcome: Outcome) -> Record:
        return self._record(act._replace(at=self._clock.now()), outcome)

    def _act(self, operation: str, body: Body, caller: Caller, at: float) -> AuditEvent:
        receipt, address, agent = caller.receipt, caller.origin.address, caller.origin.user_agent
        request_id = (receipt and receipt.request_id) or self._request_id()
        if receipt is not None:
            receipt.request_id = request_id
        who = Who(
            caller.principal, caller.access_key, caller.account, caller.region, address, agent
        )
        return AuditEvent(operation, body, who, at, request_id.decode())

    def _record(self, act: AuditEvent, outcome: Outcome | None) -> Record:
        return Recorder(self._tables(), self._values).record(act, outcome, str(machine.new_uuid()))
