"""Serves the writes and strong reads of strong tables, at the items' own partitions.

A write is evaluated on the local item, and commits if the cross-Region log has no other write to
that item in between. So it takes one round between Regions. A failed condition reveals the item's
state, so it is returned only after a read of the log. This Region's writes to one item take turns,
so they do not conflict with each other.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace
from weakref import WeakValueDictionary

from stator_core.engine.partitions.partition import Evaluation, WriteRequest, evaluate_write
from stator_core.errors import DynamoDBError, ReplicatedWriteConflictException, ServiceUnavailable
from stator_core.features.global_tables.strong.messages import Kind, LogRequest
from stator_core.model.formats import item_format
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, hash_of
from stator_core.model.tables.table import Table
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS, for_client
from stator_node.engine.feeds.sources import Source
from stator_node.features.global_tables.replication.region_log_client import RegionLogClient
from stator_node.features.global_tables.strong.hosted_member import REQUEST_SECONDS
from stator_node.interfaces import Clock
from stator_node.pending import Pending, Tasks

TRIES_MAX = 4  # the first two may be lost to a change of the cross-Region log's leader
CONFLICT = "One or more items in this request are being modified by a request in another Region."
SEALED = "The replicas of this strongly consistent table are being deleted."
JOINING = "The Regions of this strongly consistent table have not all joined yet. Try again."
BUSY = "This item's earlier writes still wait for the other Regions. Nothing was begun: try again."


class StrongItems:
    """The `StrongTableItems` of a replica.

    `source` gives its partition under the present leadership.
    """

    def __init__(
        self,
        executor: ItemExecutor,
        source: Callable[[Table], Source],
        region_logs: RegionLogClient,
        tasks: Tasks,
        clock: Clock,
    ) -> None:
        self._executor = executor
        self._source = source
        self._region_logs = region_logs
        self._tasks = tasks
        self._clock = clock
        self._applied: dict[object, int] = {}  # by group: a log index that this Region has applied
        self._turns: WeakValueDictionary[bytes, asyncio.Lock] = WeakValueDictionary()

    def catch_up(self, table: Table) -> Pending[bool]:
        """Wait until this Region has every write that was answered anywhere before."""
        return self._tasks.start(self._ask(table, LogRequest(Kind.READ)))

    def write(self, table: Table, request: WriteRequest) -> Pending[bytes]:
        """Write through the log. Fails with DynamoDBError, or NotLeading if nothing was written."""
        return self._tasks.start(self._write(self._source(table), table, request))

    async def _write(self, source: Source, table: Table, request: WriteRequest) -> bytes:
        key, until = (
            keys.item_key(table, request.key_item()),
            self._clock.monotonic() + REQUEST_SECONDS,
        )
        tries, is_caught_up = 0, False
        async with self._turns.setdefault(key, asyncio.Lock()):
            while self._clock.monotonic() < until:
                # Take the index first, then confirm: the item read below must be at least that new.
                based_on = self._applied.get(table.strong, 0)
                await source.confirm()
                start, end = source.held()
                if not start <= hash_of(key) < end:
                    raise NotLeading
                meter, view = self._executor.meters.of(table), self._executor.write_view().view
                try:
                    ask, done = _evaluated(self._executor, table, request, based_on)
                except DynamoDBError as error:
                    if is_caught_up:
                        meter.failed(key, view, error)
                        raise
                    await self._ask(table, LogRequest(Kind.READ))
                    is_caught_up = True
                    continue
                if not tries:
                    meter.take_all(meter.costs(done, view))
                if await self._ask(table, ask):
                    return self._executor.answer_to(done)
                tries += 1
                # A blind write goes on: it may be one of a batch, which cannot fail in part.
                if tries >= TRIES_MAX and request.needs_previous:
                    break
        raise ReplicatedWriteConflictException(CONFLICT) if tries else ServiceUnavailable(BUSY)

    async def _ask(self, table: Table, ask: LogRequest) -> bool:
        """Submit a request to the log, and return whether it was written."""
        if table.replication and not table.replication.peers:
            raise ServiceUnavailable(JOINING)
        outcome = await self._region_logs.ask(table, ask)
        self._applied[table.strong] = max(outcome.applied, self._applied.get(table.strong, 0))
        if outcome.sealed_by and not outcome.is_written:
            raise ServiceUnavailable(SEALED)
        return outcome.is_written


def _evaluated(
    executor: ItemExecutor, table: Table, request: WriteRequest, based_on: int
) -> tuple[LogRequest, Evaluation]:
    """Evaluate a write without storing it, and return its log request and its evaluation."""
    write_view = executor.write_view()
    stamp = write_view.stamp()
    try:
        done = evaluate_write(table, request, replace(write_view.view, arrived=(stamp, 0)), stamp)
    except STORAGE_ERRORS as error:
        raise for_client(error, (table,)) from None
    item = item_format.payload_of(done.key, done.value) if done.value else b""
    return LogRequest(Kind.WRITE, based_on, stamp, key=done.key[IDENTIFIER_BYTES:], item=item), done
