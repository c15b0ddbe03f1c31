"""Holds clients' table changes until the operator has written them into `Table` objects.

In: CreateTable and its kin, as gateways bring them, and what the operator says of them
(`tables.py`). A request is checked as ever, so mistakes are answered at once. What an
object can say of it becomes a `ChangeRequest`: the table as it was and as it is to be. The operator
writes that into the object and accepts; then the client's own request is carried out and answered.
A request that changes no object is done at once.

Invariants: nothing of a request is done before it is accepted; a change request lives for a few
seconds, and its client is answered before it gives up; a table has one change request at a time.
"""

from __future__ import annotations

import asyncio
import logging
from dataclasses import dataclass, field
from functools import partial

from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    LimitExceededException,
    ResourceInUseException,
    ServiceUnavailable,
    ValidationException,
)
from stator_core.features.operator_api.specs import desired_table, settings
from stator_core.json_types import Members
from stator_core.limits import CONTROL_PLANE_OPERATIONS_MAX
from stator_core.model.tables.status import IN_USE
from stator_node import machine
from stator_node.engine.tables.lifecycle import CHANGES, Change, TableLifecycle
from stator_node.interfaces import ApiOperation, Caller, StorageFailed
from stator_node.pending import Pending

logger = logging.getLogger(__name__)


# Less than a gateway waits for its supervisor: `remote_tables.REQUEST_SECONDS_MAX`.
PENDING_SECONDS_MAX = 6.0
AWAY = "Tables cannot be changed at this moment: the operator, which keeps them, is unavailable."
UNKNOWN_OUTCOME = "The request may or may not take effect: the operator did not say."
# The operator may refuse a client's request with these errors.
REFUSALS: dict[str, type[DynamoDBError]] = {
    each.name(): each
    for each in (
        ValidationException,
        ResourceInUseException,
        LimitExceededException,
        ServiceUnavailable,
    )
}


@dataclass(slots=True)
class ChangeRequest:
    """A client's request that waits for the operator.

    `before` is None if there is no table yet, and `after` is None if the table is to be deleted.
    """

    change_request_id: str
    operation: str
    name: str
    before: Members | None
    after: Members | None
    body: Members
    caller: Caller
    answer: Pending[bytes] = field(default_factory=Pending)
    was_told: bool = False  # the operator may have begun to do something about it

    def members(self) -> Members:
        """Return the change request as it is sent to the operator."""
        return {
            "id": self.change_request_id,
            "operation": self.operation,
            "name": self.name,
            "before": self.before,
            "after": self.after,
        }


class ChangeRequests:
    """The requests that wait for the operator."""

    def __init__(self, tables: TableLifecycle) -> None:
        self._tables = tables
        self._operations = tables.operations()
        self._asks: dict[str, ChangeRequest] = {}
        self._more = asyncio.Event()

    def operations(self) -> dict[str, ApiOperation]:
        """Return the table operations by name.

        Those that change an object wait for the operator.
        """
        return {**self._operations, **{name: partial(self._ask, name) for name in CHANGES}}

    def is_open(self, name: str) -> bool:
        """Return whether a request for this table waits."""
        return any(each.name == name for each in self._asks.values())

    def asked_for(self, name: str) -> Members | None:
        """Return the table as a waiting request would leave it, if there is one."""
        return next((each.after for each in self._asks.values() if each.name == name), None)

    async def waiting(self, seconds: float) -> list[ChangeRequest]:
        """Return all waiting requests as soon as there are any, or none after `seconds`."""
        try:
            async with asyncio.timeout(seconds):
                while not self._asks:
                    self._more.clear()
                    await self._more.wait()
        except TimeoutError:
            return []
        for each in self._asks.values():
            each.was_told = True
        return list(self._asks.values())

    def accept(self, change_request_id: str) -> None:
        """Carry out and answer a request that its object has taken up, unless it is over."""
        ask = self._asks.pop(change_request_id, None)
        if ask is None:
            return
        try:
            ask.answer.resolve(self._tables.carry_out(ask.operation, ask.body, ask.caller))
        except DynamoDBError as error:
            ask.answer.fail(error)
        except StorageFailed as error:
            logger.error("the control store refuses: %s", error)
            ask.answer.fail(InternalServerError("Internal server error"))

    def refuse(self, change_request_id: str, error: str, message: str) -> None:
        """Refuse a request with one of the errors in REFUSALS, unless it is over already."""
        ask = self._asks.pop(change_request_id, None)
        if ask is not None:
            ask.answer.fail(REFUSALS[error](message))

    def _ask(self, operation: str, body: Members, caller: Caller) -> bytes | Pending[bytes]:
        change = self._tables.prepare(operation, body, caller)
        name = change.after.name
        if self.is_open(name):
            raise ResourceInUseException(f"{IN_USE}: Table is being changed: {name}")
        if len(self._asks) >= CONTROL_PLANE_OPERATIONS_MAX:
            raise LimitExceededException(
                f"Subscriber limit exceeded: Only {CONTROL_PLANE_OPERATIONS_MAX} tables can be "
                "created, updated, or deleted simultaneously"
            )
        before, after = _said(operation, body, change)
        if before == after:
            return self._tables.carry_out(operation, body, caller)
        ask = ChangeRequest(str(machine.new_uuid()), operation, name, before, after, body, caller)
        self._asks[ask.change_request_id] = ask
        self._more.set()
        asyncio.get_running_loop().call_later(
            PENDING_SECONDS_MAX, self._give_up, ask.change_request_id
        )
        return ask.answer

    def _give_up(self, change_request_id: str) -> None:
        ask = self._asks.pop(change_request_id, None)
        if ask is None:
            return
        logger.error("%s of table %s: the operator has not decided", ask.operation, ask.name)
        if ask.was_told:
            ask.answer.fail(InternalServerError(UNKNOWN_OUTCOME))
        else:
            ask.answer.fail(ServiceUnavailable(AWAY))


def _said(operation: str, body: Members, change: Change) -> tuple[Members | None, Members | None]:
    """Return what an object says of the table before the change and after it."""
    updates = body.get("GlobalSecondaryIndexUpdates") if operation == "UpdateTable" else None
    parts = [body, *(action for each in updates or () for action in each.values())]
    with_warm = operation == "CreateTable" or any(
        isinstance(each, dict) and each.get(settings.WARM) for each in parts
    )
    body_of = partial(desired_table.body_of, with_warm=with_warm)
    before = None if change.before is None else body_of(change.before)
    return before, None if operation == "DeleteTable" else body_of(change.after)
