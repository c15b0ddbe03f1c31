"""Sends one partition's changes to one peer Region, and offers all its items in each repair round.

It is a feed consumer. The greater version wins, so a batch that arrives twice or late does no harm.
"""

from __future__ import annotations

import asyncio
import logging

import orjson

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions.state import FeedConsumer
from stator_core.errors import InternalServerError
from stator_core.features.global_tables import batches
from stator_core.features.global_tables.batches import WRITES_MAX, Head, Write
from stator_core.model.samples import Point, value
from stator_core.model.tables.replication import Peer
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.consumer import BatchConsumer
from stator_node.engine.feeds.portions import Changes, FeedReader, Items, Limit
from stator_node.engine.feeds.sources import Source
from stator_node.features.global_tables.replication import reading
from stator_node.features.global_tables.replication.progress import Carrier, Progress
from stator_node.features.global_tables.replication.receiver import packed
from stator_node.interfaces import Clock
from stator_node.pending import wait

logger = logging.getLogger(__name__)

COUNT_SECONDS = 1.0
COUNTED_BATCHES_MAX = 20  # each time
LOCK_SECONDS = 0.05


class Sender(BatchConsumer):
    """For one round. `latency` is how long the last change took to reach the peer, in seconds."""

    limit = Limit(WRITES_MAX, 2 << 20)
    turn_entries = WRITES_MAX
    gather_seconds = 0.01
    damage = "the data of this Region is damaged"

    def __init__(
        self, source: Source, region: str, carrier: Carrier, clock: Clock, cursor: FeedConsumer
    ) -> None:
        super().__init__(source, cursor)
        self.region = region
        self.latency = 0.0
        self.untold: Point | None = None  # the latencies since they were last taken, in ms
        self._carrier = carrier
        self._clock = clock
        self._oldest = self._pending = 0
        self._counter = FeedReader(source, self.turn_entries)  # It reads ahead of `reader`.
        self._counted = cursor.delivered  # `_pending` lie between the cursor and this stamp
        self._counted_at = self.now()
        self._has_drained = False

    def progress(self) -> Progress:
        """While it `is_current`."""
        start, end = self.source.held()
        status = self.position.fill_at is None, self._lag_seconds(), self._pending, self.problem
        return Progress(self.source.table().identifier, self.name, start, end - 1, *status)

    async def step(self) -> None:
        await self._count_pending()
        if self._peer().is_paused:
            await self._read(await self.reader.changes(self.position.delivered, self.limit))
            self.problem = None
            await asyncio.sleep(COUNT_SECONDS)
        else:
            await super().step()

    async def take_changes(self, changes: Changes) -> None:
        if writes := await self._read(changes):
            await self._send(writes)
            self.latency = self._lag_seconds()
            point = value(1000 * self.latency)
            self.untold = point if self.untold is None else self.untold.plus(point)
        self._pending -= len(writes)
        self._oldest = 0 if changes.is_all else changes.until

    async def read_items(self, start: bytes, *, is_urgent: bool) -> Items:
        if not self._has_drained:  # Writes from before the round may still be on their way.
            commit = self.source.commit
            await wait(commit.answer_after(commit.collecting, b""))
            await self._until_unlocked()
            self._has_drained = True
        return await reading.with_tombstones(self.reader, start, self.limit, is_urgent=is_urgent)

    async def take_items(self, items: Items) -> None:
        writes = await reading.held_writes(items)
        if writes and (desired := await self._send(writes, is_offer=True)):
            await self._send(desired)

    def complain(self, problem: str) -> None:
        if self.problem is None:
            partition_id = self.source.partition_id
            logger.info("partition %d waits for %s: %s", partition_id, self.region, problem)
        self.problem = problem

    async def _read(self, changes: Changes) -> list[Write]:
        writes, self._oldest = await reading.own_writes(changes)
        if changes.until >= self._counted:
            self._pending, self._counted = len(writes), changes.until
        return writes

    async def _until_unlocked(self) -> None:
        """A closed replica may go after this round, and a lock may hold an answered write."""
        while True:
            if self.source.table().is_served or not self.source.commit.open.locks:
                return
            await asyncio.sleep(LOCK_SECONDS)

    async def _send(self, writes: list[Write], *, is_offer: bool = False) -> list[Write]:
        """Returns those that have won there, or would."""
        table, peer = self.source.table(), self._peer()
        assert table.replication is not None
        ends = table.replication.region, table.table_id, peer.table_id
        head = Head(table.name, *ends, is_offer, table.replication.forgets_before)
        answer = await self._carrier(peer, packed(batches.encode(head, writes)))
        try:
            return [writes[number] for number in orjson.loads(answer)["winners"][: len(writes)]]
        except (ValueError, TypeError, LookupError):
            raise InternalServerError("Its answer cannot be read") from None

    async def _count_pending(self) -> None:
        if self.now() - self._counted_at < COUNT_SECONDS:
            return
        self._counted_at = self.now()
        for _ in range(COUNTED_BATCHES_MAX if self._oldest else 0):
            changes = await self._counter.changes(self._counted, self.limit)
            writes, _ = await reading.own_writes(changes)
            self._pending, self._counted = self._pending + len(writes), changes.until
            if changes.is_all:
                break

    def _peer(self) -> Peer:
        replication = self.source.table().replication
        peer = replication.peer(self.region) if replication else None
        if peer is None or peer.consumer_name != self.name:
            raise NotLeading
        return peer

    def _lag_seconds(self) -> float:
        age = self._clock.now() - milliseconds_of(self._oldest) / 1000
        return max(0.0, age) if self._oldest else 0.0
