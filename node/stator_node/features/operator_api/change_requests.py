"""Holds clients' table changes until the operator has asked Kubernetes whether they may be made.

In: CreateTable and its kin, as gateways bring them, and what the operator says of them
(`tables.py`). A request is checked as ever, so mistakes are answered at once. What an object can
say of it becomes a `ChangeRequest`: the table as it was and as it is to be. The operator tries that
on the object as a dry run, has the request carried out, writes it into the object, and ends it.
Only then is the client answered. A request that changes no object is done at once, and so is one
that follows another Region.

Invariants: a request that gets an error has changed nothing; one that was carried out gets its own
answer, whatever becomes of the operator; its client is answered before it gives up; a table has one
change request at a time.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress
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
    result: bytes | None = None  # once it has been carried out

    def members(self) -> Members:
        """Return the change request as it is sent to the operator."""
        return {
            "id": self.change_request_id,
            "operation": self.operation,
            "name": self.name,
            "before": self.before,
            "after": self.after,
            "is_carried_out": self.result is not None,
        }


class ChangeRequests:
    """The requests that wait for the operator."""

    def __init__(self, tables: TableLifecycle) -> None:
        self._tables = tables
        self._operations = tables.operations()
        self._asks: dict[str, ChangeRequest] = {}
        self._followed: set[str] = set()
        self._more = asyncio.Event()
        # Called with a table's name, and what an object says of it before and after a change.
        self.on_change: Callable[[str, Members | None, Members | None], None] = lambda *_: None

    def operations(self) -> dict[str, ApiOperation]:
        """Return the table operations by name.

        Those that change an object wait for the operator.
        """
        return {**self._operations, **{name: partial(self._ask, name) for name in CHANGES}}

    def is_open(self, name: str) -> bool:
        """Return whether a request for this table waits."""
        return any(each.name == name for each in self._asks.values())

    async def waiting(self, seconds: float) -> tuple[list[ChangeRequest], list[str]]:
        """Return the waiting requests, and the tables that have followed another Region lately.

        That is as soon as there are any, or else after `seconds`.
        """
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                while not (self._asks or self._followed):
                    self._more.clear()
                    await self._more.wait()
        followed, self._followed = self._followed, set()
        return list(self._asks.values()), sorted(followed)

    def carry_out(self, change_request_id: str) -> bool:
        """Carry a request out, and return whether that is done. If not, its client has an error."""
        ask = self._asks.get(change_request_id)
        if ask is None or ask.result is not None:
            return ask is not None
        try:
            ask.result = self._tables.carry_out(ask.operation, ask.body, ask.caller)
        except DynamoDBError as error:
            self.end(change_request_id, error)
        except StorageFailed as error:
            logger.error("the control store refuses: %s", error)
            self.end(change_request_id, InternalServerError("Internal server error"))
        else:
            self.on_change(ask.name, ask.before, ask.after)
        return ask.result is not None

    def end(self, change_request_id: str, error: DynamoDBError | None = None) -> None:
        """Answer a request with its result, or with the error if it has not been carried out."""
        if (ask := self._asks.pop(change_request_id, None)) is None:
            return
        if ask.result is not None:
            ask.answer.resolve(ask.result)
        else:
            ask.answer.fail(error or ServiceUnavailable(AWAY))

    def _ask(self, operation: str, body: Members, caller: Caller) -> bytes | Pending[bytes]:
        change = self._tables.prepare(operation, body, caller)
        name = change.after.name
        before, after = _said(operation, body, change)
        if caller is self._tables.follower:
            result = self._tables.carry_out(operation, body, caller)
            self.on_change(name, before, after)
            self._followed.add(name)
            self._more.set()
            return result
        if self.is_open(name):
            raise ResourceInUseException(f"{IN_USE}: Table is being changed: {name}")
        if len(self._asks) >= CONTROL_PLANE_OPERATIONS_MAX:
            raise LimitExceededException(
                f"Subscriber limit exceeded: Only {CONTROL_PLANE_OPERATIONS_MAX} tables can be "
                "created, updated, or deleted simultaneously"
            )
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
        if (ask := self._asks.get(change_request_id)) is not None:
            logger.error("%s of table %s: the operator is late", ask.operation, ask.name)
            self.end(change_request_id)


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
