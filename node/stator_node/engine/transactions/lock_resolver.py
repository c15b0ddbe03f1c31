"""Resolves locks: asks the transaction's primary partition for the outcome, and ends them.

Used by requests that meet a lock, and by `recovery.py`. A table that does not answer may have been
collected, so the node reports it as missed, and the supervisor says if the catalog has that record.
Invariant: a lock ends only as its primary says, or when the primary's table is collected.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterable, Sequence

from stator_core.engine.transactions.messages import ABORTED, UNDECIDED, Finish, step_body
from stator_core.errors import DynamoDBError
from stator_core.model.formats.transaction_format import ANCHOR_BYTES, Attempt, Lock
from stator_core.model.keys.key_format import identifier_of
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import POLL_SECONDS
from stator_node.engine.transactions import fan_out
from stator_node.pending import Pending, Tasks

ANSWER_SECONDS = 0.5
# Then the supervisor is asked again, because volumes from snapshots may lack a table's purge.
GONE_SECONDS = 3.0


class LockResolver:
    """One per storage node. `missed` and `gone` are identifiers of tables."""

    def __init__(self, partition_calls: PartitionCalls) -> None:
        self._calls = partition_calls
        self._looked_at = -math.inf
        self._gone: dict[int, float] = {}  # until when that is believed
        self.missed: set[int] = set()
        self.tasks = Tasks()

    def note_gone(self, identifiers: Iterable[int]) -> None:
        """Note that these tables are collected."""
        until = self._calls.clock.monotonic() + GONE_SECONDS
        self._gone = {key: each for key, each in self._gone.items() if self._is_gone(key)}
        self._gone |= dict.fromkeys(identifiers, until)
        self.missed.difference_update(self._gone)

    def _is_gone(self, identifier: int) -> bool:
        return identifier in self._gone and self._calls.clock.monotonic() < self._gone[identifier]

    def settle(self, locks: Sequence[Lock], *, abort: bool = False) -> Pending[bool]:
        """End the locks whose attempts are decided. With `abort`, abort the undecided ones first.

        Resolves with whether each lock is gone, or was undecided at some moment since this call.
        """
        anchors: dict[Attempt, list[bytes]] = {}
        for lock in locks:
            anchors.setdefault(lock.attempt, []).append(lock.item_key[:ANCHOR_BYTES])
        code = OperationCode.ABORT if abort else OperationCode.FATE

        async def settle_all() -> bool:
            return all(await asyncio.gather(*(self._settle(code, *of) for of in anchors.items())))

        return self.tasks.start(settle_all())

    async def finish(self, finishes: Sequence[Finish]) -> list[Finish]:
        """Finish locks, except in deleted tables. Return those that were not confirmed."""
        living = [each for each in finishes if not self._is_gone(identifier_of(each.anchor))]
        tables = {identifier_of(each.anchor) for each in living}
        self._seek(tables)
        failed = await fan_out.finish(self._calls, living, ANSWER_SECONDS)
        self.missed -= tables - {identifier_of(each.anchor) for each in failed}
        return failed

    async def _settle(self, code: OperationCode, attempt: Attempt, anchors: list[bytes]) -> bool:
        try:
            resolution = await self._resolution(code, attempt)
        except DynamoDBError:
            return False
        if resolution == UNDECIDED:
            return True
        return not await self.finish([Finish(anchor, attempt.id, resolution) for anchor in anchors])

    async def _resolution(self, code: OperationCode, attempt: Attempt) -> int:
        table = identifier_of(attempt.primary)
        if self._is_gone(table):
            return ABORTED
        self._seek({table})
        asked = fan_out.send(
            self._calls, code, (attempt.primary,), step_body(attempt), ANSWER_SECONDS
        )
        resolution = int(await asked)
        self.missed.discard(table)
        return resolution

    def _seek(self, tables: set[int]) -> None:
        self.missed |= tables
        self.look()

    def look(self) -> None:
        """Refresh the node's view, at most once per poll interval. Nothing else keeps it fresh."""
        now = self._calls.clock.monotonic()
        if now >= self._looked_at + POLL_SECONDS:
            self._looked_at = now
            self.tasks.start(self._calls.view.poll(eagerly=True))
