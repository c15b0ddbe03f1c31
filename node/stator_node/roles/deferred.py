"""The parts of a control role that one process loads only when a request first needs one of them.

Backups, alarms, auto scaling, triggers, vector indexes and DAX's clusters take a fifth of a start,
and most servers on a laptop never use them. A feature hands such a part to `add`. It is attached at
once, unless `processes/preloading.py` finds that no feature and no record needs any of them.

The parts are attached together and in their order, because they build on each other, and because a
restore of the pool needs all of them. So attaching them late is like a restart in which none of
them finds a record. A part may answer only the operations that it has named, because the router has
copied the role's operations by then.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, Final

from stator_core.errors import InternalServerError
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import Pending, Tasks, as_pending
from stator_node.roles.role import Role

logger = logging.getLogger(__name__)

NOT_LOADED: Final = "This operation could not be loaded. See the server's log, and restart it."


class DeferredParts:
    """The parts that wait to be attached. `operations` are those of the role."""

    def __init__(self, role: Role, operations: dict[str, ApiOperation]) -> None:
        self._role, self._operations = role, operations
        self._parts: list[Callable[[], object]] = []
        self._is_deferring = False
        self._has_failed = False
        self._tasks = Tasks()

    def defer(self) -> None:
        """Call it before the first `add`."""
        self._is_deferring = True
        self._role.at_stop(self._tasks.cancel)

    def add(self, attach: Callable[[], object], operations: Iterable[str]) -> None:
        """Add a part, whose `attach` adds these operations. It must not use `Role.at_start`."""
        if not self._is_deferring:
            attach()
            return
        self._parts.append(attach)
        for name in operations:
            self._operations[name] = self.before(partial(self._attached, name))

    def before(self, operation: ApiOperation) -> ApiOperation:
        """Wrap an operation, so that all parts are attached before it runs."""

        def answer(body: dict[str, Any], caller: Caller) -> bytes | Pending[bytes]:
            if self._is_deferring:
                return self._tasks.start(after_attaching(body, caller))
            return operation(body, caller)

        async def after_attaching(body: dict[str, Any], caller: Caller) -> bytes:
            self.attach()
            # As after a start, their background work takes its first step before any request.
            await asyncio.sleep(0)
            self.require()
            self._is_deferring = False
            return await as_pending(operation(body, caller))

        return answer if self._is_deferring else operation

    def _attached(self, name: str, body: dict[str, Any], caller: Caller) -> bytes | Pending[bytes]:
        return self._operations[name](body, caller)

    def require(self) -> None:
        """Attach the parts that still wait. Raises InternalServerError if any has failed."""
        self.attach()
        if self._has_failed:
            raise InternalServerError(NOT_LOADED)

    def attach(self) -> None:
        """Attach the waiting parts. A failure lasts: a second try would begin some work twice."""
        if not self._parts:
            return
        parts, self._parts = self._parts, []
        try:
            for attach in parts:
                attach()
        except Exception:
            logger.exception("backups, alarms, triggers and other features cannot be loaded")
            self._has_failed = True
        self._role.stop_work_first()
