"""Sends one partition's changes to one peer Region, and offers all its items in each repair round.

A batch that arrives twice or late does no harm, so a successor begins at the last noted cursor.
Invariants: only what is durable here is sent; the cursor passes nothing that the peer lacks; no
write of a client waits for any of this.
"""

from __future__ import annotations

import asyncio
import logging
from dataclasses import replace

import orjson

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions.state import FeedConsumer, place_key
from stator_core.errors import DynamoDBError, InternalServerError
from stator_core.features.global_tables import batches
from stator_core.features.global_tables.batches import Head, Write
from stator_core.model.formats.change_format import ChangeDamaged
from stator_core.model.formats.item_format import Damaged
from stator_core.model.samples import Point, value
from stator_core.model.tables.replication import Peer
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.sources import Source, until_durable
from stator_node.features.global_tables.replication import reading
from stator_node.features.global_tables.replication.progress import Carrier, Progress
from stator_node.features.global_tables.replication.receiver import packed
from stator_node.interfaces import Clock, StorageDamaged, StorageFailed
from stator_node.pending import rest, wait

logger = logging.getLogger(__name__)

GATHER_SECONDS = 0.01  # between two batches that are not full
NOTE_SECONDS = 1.0
IDLE_SECONDS = 60.0
RETRY_SECONDS_MIN = 0.05
RETRY_SECONDS_MAX = 1.0
COUNTED_BATCHES_MAX = 20  # each second


class Sender:
    """For one round. `latency` is how long the last change took to reach the peer, in seconds."""

    def __init__(
        self, source: Source, region: str, follower: FeedConsumer, carrier: Carrier, clock: Clock
    ) -> None:
        self.source = source
        self.region = region
        self.news = asyncio.Event()
        self.latency = 0.0
        self.untold: Point | None = None  # the latencies since they were last taken, in ms
        self._reached = self._noted = follower
        self._carrier = carrier
        self._clock = clock
        self._oldest = self._pending = 0
        self._counted = follower.delivered  # `_pending` lie between the cursor and this stamp
        self._problem: str | None = None
        self._has_drained = False

    def is_current(self) -> bool:
        try:
            self._peer()
        except NotLeading:
            return False
        return True

    def progress(self) -> Progress:
        """While it `is_current`."""
        (start, end), reached = self.source.held(), self._reached
        status = reached.filled is None, self._lag_seconds(), self._pending, self._problem
        return Progress(self.source.table().identifier, reached.name, start, end - 1, *status)

    async def run(self) -> None:
        pause, noted_at = RETRY_SECONDS_MIN, self._clock.monotonic()
        while self.is_current():
            try:
                if self._clock.monotonic() - noted_at >= NOTE_SECONDS:
                    noted_at = self._clock.monotonic()
                    await self._take_stock()
                await self._step()
                pause = RETRY_SECONDS_MIN
                continue
            except NotLeading:
                pass
            except (Damaged, ChangeDamaged, StorageDamaged) as error:
                self._complain(f"the data of this Region is damaged: {error}")
                self.source.repair()
            except (DynamoDBError, StorageFailed) as error:
                self._complain(str(error))
            await asyncio.sleep(pause)
            pause = min(2 * pause, RETRY_SECONDS_MAX)

    async def _step(self) -> None:
        self.news.clear()
        source, began = self.source, self._clock.monotonic()
        found = reading.changes_after(source.commit.store, source.partition_id, self._cursor)
        self._oldest = found.oldest
        if found.until >= self._counted:
            self._pending, self._counted = len(found.writes), found.until
        if self._peer().is_paused:
            self._problem = None
            await asyncio.sleep(NOTE_SECONDS)
            return
        await until_durable(source.commit)
        if found.writes:
            await self._send(found.writes)
            self.latency = self._lag_seconds()
            point = value(1000 * self.latency)
            self.untold = point if self.untold is None else self.untold.plus(point)
        self._pending -= len(found.writes)
        self._reached = replace(self._reached, delivered=found.until)
        self._oldest = 0 if found.is_all else found.until
        if self._reached.filled is not None:
            await self._offer(bytes.fromhex(self._reached.filled))
        self._problem = None
        if found.is_all and self._reached.filled is None:
            await asyncio.sleep(began + GATHER_SECONDS - self._clock.monotonic())
            await rest(self.news, IDLE_SECONDS if self._noted == self._reached else NOTE_SECONDS)
        elif not found.writes:  # Else others were served while it waited for the peer.
            await asyncio.sleep(0)

    @property
    def _cursor(self) -> int:
        return self._reached.delivered

    async def _offer(self, start: bytes) -> None:
        source = self.source
        if not self._has_drained:  # Writes from before the round may still be on their way.
            await wait(source.commit.answer_after(source.commit.collecting, b""))
            await self._until_unlocked()
            self._has_drained = True
        end = place_key(source.table().identifier, source.held()[1])
        writes, following = reading.held_from(source.commit.store, start, end)
        await until_durable(source.commit)
        if writes and (desired := await self._send(writes, is_offer=True)):
            await self._send(desired)
        self._reached = replace(self._reached, filled=following.hex() if following else None)

    async def _until_unlocked(self) -> None:
        """A closed replica may go after this round, and a lock may hold an answered write."""
        while True:
            if self.source.table().is_served or not self.source.commit.open.locks:
                return
            await asyncio.sleep(RETRY_SECONDS_MIN)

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

    async def _take_stock(self) -> None:
        source = self.source
        if self._noted != self._reached:
            source.note(self._reached)
            self._noted = self._reached
        for _ in range(COUNTED_BATCHES_MAX if self._oldest else 0):
            found = reading.changes_after(source.commit.store, source.partition_id, self._counted)
            self._pending, self._counted = self._pending + len(found.writes), found.until
            if found.is_all:
                break
            await asyncio.sleep(0)

    def _peer(self) -> Peer:
        replication = self.source.table().replication
        peer = replication.peer(self.region) if replication else None
        if peer is None or peer.consumer_name != self._reached.name:
            raise NotLeading
        return peer

    def _lag_seconds(self) -> float:
        age = self._clock.now() - milliseconds_of(self._oldest) / 1000
        return max(0.0, age) if self._oldest else 0.0

    def _complain(self, problem: str) -> None:
        if self._problem is None:
            partition_id = self.source.partition_id
            logger.info("partition %d waits for %s: %s", partition_id, self.region, problem)
        self._problem = problem
