"""A supervisor's time as the leader, where its control store is in the system partition.

Invariant: no client hears an answer before the writes that it reveals are committed.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from typing import TYPE_CHECKING, Any, Final

from stator_core.errors import DynamoDBError, InternalServerError
from stator_node import periodic
from stator_node.engine.system_partition.client import StoreAway, SystemClient
from stator_node.engine.system_partition.leadership import Leadership, Unconfirmed
from stator_node.interfaces import ApiOperation, Caller, StorageFailed
from stator_node.pending import Pending, Tasks, as_pending, failed

if TYPE_CHECKING:
    from stator_node.engine.system_partition.folder_copy import FolderCopy
    from stator_node.engine.system_partition.replicated_store import ReplicatedStore

logger = logging.getLogger(__name__)

LOOK_SECONDS: Final = 0.25
LONE_RENEW_SECONDS: Final = 3.0  # No rival waits for the lease, and a renewal wakes three nodes.
STOP_SECONDS: Final = 2.0
UNKNOWN_OUTCOME: Final = (
    "The request may or may not have taken effect: the control store did not answer."
)


class ReplicatedLeadership(Leadership):
    """Without `has_rivals` no other supervisor can lead, so a read needs no confirmation."""

    store: ReplicatedStore

    def __init__(
        self, store: ReplicatedStore, copy: FolderCopy, client: SystemClient, *, has_rivals: bool
    ) -> None:
        super().__init__(store)
        self.epoch = store.epoch
        self._copy = copy
        self._client = client
        self._has_rivals = has_rivals
        if not has_rivals:
            store.renew_seconds = LONE_RENEW_SECONDS
        self._answers = Tasks()

    def start(self) -> None:
        self._tasks.start(periodic.restarting(self._watch_epoch))
        self._tasks.start(self.store.run()).listen(self._end)
        self._tasks.start(periodic.restarting(self._load_minutes))

    async def stop(self) -> None:
        """Commit the last writes, and let the next supervisor lead at once."""
        with contextlib.suppress(StoreAway, TimeoutError):
            async with asyncio.timeout(STOP_SECONDS):
                await self.store.confirm()
                self._tasks.cancel()
                await self._client.lease(self.epoch, releases=True)
        self._tasks.cancel()
        self.store.close()

    def why_away(self) -> str | None:
        return self.store.why_away()

    def is_committed(self) -> bool:
        return self.store.is_committed

    async def confirm(self) -> None:
        await (self.store.confirm() if self._has_rivals else self.store.committed())

    async def minutes_loaded(self) -> None:
        await self.store.has_minutes.wait()

    def confirmed(self, operation: ApiOperation) -> ApiOperation:
        store = self.store

        def answer(body: dict[str, Any], caller: Caller) -> bytes | Pending[bytes]:
            if self._has_rivals and (why := store.why_away()) is not None:
                raise StoreAway(why)
            before = store.synced_writes
            try:
                outcome = as_pending(operation(body, caller))
            except (DynamoDBError, StorageFailed) as error:
                outcome = failed(error)
            is_at_once = outcome.done and store.is_committed and not self._has_rivals
            if is_at_once and outcome.error is None:
                return outcome.result()
            # An operation that has not ended yet may still write.
            has_written = (store.synced_writes > before) if outcome.done else None
            return self._answers.start(self._when_confirmed(outcome, before, has_written))

        return answer

    async def _when_confirmed(
        self, outcome: Pending[bytes], before: int, has_written: bool | None
    ) -> bytes:
        with contextlib.suppress(DynamoDBError, StorageFailed):
            await outcome
        if has_written is None:
            has_written = self.store.synced_writes > before
        try:
            # Some operations hide StoreAway behind a general error.
            has_failed = isinstance(outcome.error, StorageFailed | InternalServerError)
            if has_failed and (why := self.store.why_away()) is not None:
                raise StoreAway(why)
            await self.confirm()
        except StoreAway:
            if has_written:
                raise Unconfirmed(UNKNOWN_OUTCOME) from None
            raise
        return outcome.result()

    async def _watch_epoch(self) -> None:
        def is_replaced() -> bool:
            return self._client.view.epoch > self.epoch

        if not is_replaced():
            await periodic.every(LOOK_SECONDS, is_replaced)
        self.ended.set()

    def _end(self, ran: Pending[None]) -> None:
        if ran.error is not None:
            logger.error("the control store has failed", exc_info=ran.error)
        self.ended.set()

    async def _load_minutes(self) -> None:
        while not self.store.has_minutes.is_set():
            try:
                await self._copy.load_minutes()
                self.store.has_minutes.set()
            except StoreAway:
                await asyncio.sleep(LOOK_SECONDS)
            except Exception:
                logger.exception("CloudWatch's minutes are not loaded yet")
                await asyncio.sleep(STOP_SECONDS)
