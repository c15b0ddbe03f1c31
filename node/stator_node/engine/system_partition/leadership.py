"""One supervisor's time as the leader: its control store, and what must wait for that store.

`Leadership` itself is for a store that is durable when it is written: that of one process.
`replicated_leadership.py` has that of a cluster.
"""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from typing import Any

from stator_core.errors import InternalServerError
from stator_node.interfaces import ApiOperation, ItemStore
from stator_node.pending import Tasks


class NotYet(Exception):
    """The supervisor cannot lead yet. The text says what it waits for."""


class Unconfirmed(InternalServerError):
    """An operation has written to the local copy, and its commit could not be confirmed."""

    @classmethod
    def name(cls) -> str:
        return InternalServerError.name()


class Leadership:
    """`ended` is set when the control role must stop."""

    epoch = 0

    def __init__(self, store: ItemStore) -> None:
        self.store = store
        self.ended = asyncio.Event()
        self.gateway_requests = 0  # their requests for the account, which show that they reach us
        self._tasks = Tasks()

    def start(self) -> None:
        """Begin the background work."""

    def run(self, work: Coroutine[Any, Any, None]) -> None:
        """Run `work` in the background until `stop`."""
        self._tasks.start(work)

    async def stop(self) -> None:
        """Cancel the background work. Call this after the control role has stopped."""
        self._tasks.cancel()

    def why_away(self) -> str | None:
        """Return why nothing can be changed now, or None."""
        return None

    def is_committed(self) -> bool:
        """Return whether no answer is waiting for the commit of a write."""
        return True

    async def confirm(self) -> None:
        """Wait until it is safe to show the records to others than nodes. Raises StoreAway."""

    async def minutes_loaded(self) -> None:
        """Wait until the store has CloudWatch's minutes."""

    def confirmed(self, operation: ApiOperation) -> ApiOperation:
        """Wrap an operation so that its answer waits for `confirm`. StoreAway: nothing was done."""
        return operation
