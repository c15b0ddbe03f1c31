"""The shared reconcile of objects whose work a supervisor does: read, take a step, write status."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime
from typing import ClassVar

from stator_operator.backups.context import ReconcileContext
from stator_operator.backups.outcome import Blocked, Outcome, status_of
from stator_operator.kubernetes.errors import Refused, WebhookFails
from stator_operator.kubernetes.kinds import Object
from stator_operator.kubernetes.status_writing import StatusWriter
from stator_operator.kubernetes.work_queue import Key
from stator_operator.pools.apply import write_refused
from stator_operator.tables.observing import TableObserver
from stator_operator.teams.shares import NotAllowed


@dataclass(frozen=True, slots=True)
class ObjectReconcile(ABC):
    """The base of these reconciles.

    `wall` tells the time of day. `ends` says that the objects have the condition Succeeded.
    """

    observer: TableObserver
    status_writer: StatusWriter
    wall: Callable[[], datetime]
    ends: ClassVar[bool]

    async def __call__(self, key: Key) -> float | None:
        """Look at the object once. Raises ApiError."""
        context = ReconcileContext(self.observer, key.namespace)
        body = await context.get(key.kind, key.name)
        if body is None:
            self.status_writer.metrics.said(key.kind, key.namespace, key.name, [])
            self.observer.sole.forget(key)
            return None
        context = replace(context, table_name=body["spec"].get("tableName", ""))
        try:
            outcome = await self.step(context, body)
        except Blocked as held:
            outcome = self.blocked(held)
        except NotAllowed as error:
            outcome = self.blocked(Blocked(error.reason, error.message))
        except (Refused, WebhookFails) as error:
            refused = write_refused(error)
            outcome = self.blocked(Blocked(refused.reason, refused.message))
        if outcome is None:
            return None
        await self.status_writer.write(body, status_of(body, outcome, self.wall(), ends=self.ends))
        return outcome.again

    @abstractmethod
    async def step(self, context: ReconcileContext, body: Object) -> Outcome | None:
        """Take a step and return its outcome, or None if the object was let go. Raises Blocked."""

    def blocked(self, held: Blocked) -> Outcome:
        return held.outcome()
