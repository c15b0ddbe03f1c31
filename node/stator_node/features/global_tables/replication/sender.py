"""Sends one partition's changes to one peer Region, and offers all its items in each repair round.

It is a feed consumer. The greater version wins, so a batch that arrives twice or late does no harm.
A large table's first round is a copy, for which `membership/copying.py` in the core has the rules.
"""

from __future__ import annotations

import asyncio
import logging
from itertools import islice

import orjson

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions.state import FeedCursor
from stator_core.errors import DynamoDBError, InternalServerError
from stator_core.features.global_tables import batches
from stator_core.features.global_tables.batches import WRITES_MAX, Head, Write
from stator_core.features.global_tables.membership import copying
from stator_core.features.global_tables.membership.copying import Duty
from stator_core.model.replicas import lacking
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.replicas.time_to_live import history_of, setting_version
from stator_core.model.samples import Point, value
from stator_core.model.sizes import BATCH_FILL_BYTES_MAX
from stator_core.model.tables.replication import Peer
from stator_core.model.tables.table import Table
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.consumer import BatchConsumer
from stator_node.engine.feeds.portions import Changes, FeedReader, Items, Limit
from stator_node.engine.feeds.sources import Source
from stator_node.features.global_tables.replication import reading
from stator_node.features.global_tables.replication.confirmation import Confirmation
from stator_node.features.global_tables.replication.copy_sending import CopyMeans, RunSender
from stator_node.features.global_tables.replication.progress import Carrier, Progress, as_sent
from stator_node.interfaces import Clock
from stator_node.pending import rest

logger = logging.getLogger(__name__)

COUNT_SECONDS = 1.0
COUNTED_BATCHES_MAX = 20  # each time
LOCK_SECONDS = 0.05
HOLD_SECONDS = 0.25


class Sender(BatchConsumer):
    """The sender for one round.

    `latency` is how long the last change took to reach the peer, in seconds.
    """

    limit = Limit(WRITES_MAX, BATCH_FILL_BYTES_MAX // 2)
    turn_entries = WRITES_MAX
    gather_seconds = 0.01
    damage = "the data of this Region is damaged"

    def __init__(
        self,
        source: Source,
        region: str,
        carrier: Carrier,
        clock: Clock,
        means: CopyMeans,
        cursor: FeedCursor,
    ) -> None:
        super().__init__(source, cursor)
        self.region = region
        self.latency = 0.0
        self.untold: Point | None = None  # the latencies since they were last taken, in ms
        self._carrier = carrier
        self._clock = clock
        self._confirmation = Confirmation(clock)
        self._oldest = self._pending = 0
        self._counter = FeedReader(source, self.turn_entries)  # It reads ahead of `reader`.
        self._counted = cursor.delivered  # `_pending` lie between the cursor and this timestamp
        self._counted_at = self.now()
        self._has_drained = False
        self._means = means
        self._turn = asyncio.Event()  # to copy
        self._runs: RunSender | None = None
        self._by_items_until = b""  # The keys of a copy below it could not go by files.
        self._duty: tuple[Table | None, Duty] = None, Duty.SENDS  # and what it follows from
        self._is_holding = False  # It has found a change that it must hold back.

    def progress(self) -> Progress:
        """Return how far the link has come. Call it only while the sender `is_current`."""
        start, end = self.source.held()
        problem = self._confirmation.problem() or self.problem
        status = self.position.fill_at is None, self._lag_seconds(), self._pending, problem
        return Progress(self.source.table().identifier, self.name, start, end - 1, *status)

    def true_lag_seconds(self) -> float:
        """Return the age of the oldest change that the peer lacks, also if that was dropped."""
        agreement, waiting = Agreement.of(self.source.table()), self._lag_seconds()
        if agreement is None or (member := agreement.in_region(self.region)) is None:
            return waiting
        return lacking.lag_seconds(agreement, member, waiting, self._clock.now())

    def confirmed_at(self, ttl_version: int) -> float:
        """Return when the peer last knew no later setting of time to live, and ask it again."""
        self.news.set()
        return self._confirmation.want(ttl_version)

    def seconds_to_rest(self, seconds: float) -> float:
        return super().seconds_to_rest(min(seconds, self._confirmation.seconds_to_ask() + 0.001))

    async def run(self) -> None:
        try:
            await super().run()
        finally:
            self._means.turns.leave(self.name, self._turn)

    async def step(self) -> None:
        await self._count_pending()
        await self._ask_for_setting()
        duty, is_paused, turns = self._present_duty(), self._peer().is_paused, self._means.turns
        start = self.position.fill_at if duty is Duty.COPIES and not is_paused else None
        if start is None:
            turns.leave(self.name, self._turn)
        if is_paused:
            await self._hold_changes()
            self.problem = None
            await asyncio.sleep(COUNT_SECONDS)
        elif duty is Duty.SENDS:
            self._is_holding = False
            await super().step()
        else:
            await self._hold_changes()
            if start is not None and turns.is_turn(self.name, self._turn):
                await self._copy(start)
            else:
                await rest(self._turn, HOLD_SECONDS)
            self.problem = None

    async def take_changes(self, changes: Changes) -> None:
        if writes := await self._read(changes):
            await self._send(writes)
            self.latency = self._lag_seconds()
            point = value(1000 * self.latency)
            self.untold = point if self.untold is None else self.untold.plus(point)
        self._pending -= len(writes)
        self._oldest = 0 if changes.is_all else changes.until

    async def read_items(self, start: bytes, *, is_urgent: bool) -> Items:
        await self._drain()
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

    async def _ask_for_setting(self) -> None:
        """Have the peer confirm the setting of time to live, if that is due.

        This goes on while batches fail. Otherwise a peer's full disk would stop expiry here, and
        let this Region's disk fill up too.
        """
        if not self._confirmation.seconds_to_ask():
            try:
                await self._send([], is_offer=True)
            except DynamoDBError as error:
                self._confirmation.note_obstacle(str(error))

    def _present_duty(self) -> Duty:
        if (table := self.source.table()) is not self._duty[0]:
            self._duty = table, copying.duty(table, self.region)
        return self._duty[1]

    async def _hold_changes(self) -> None:
        """Skip changes from other Regions, up to the first that must be sent.

        Its age is the lag.
        """
        for _ in range(0 if self._is_holding else COUNTED_BATCHES_MAX):
            changes = await self.reader.changes(self.position.delivered, self.limit)
            if await self._read(changes):
                self._is_holding = True
                return
            self.position.advance(changes.until)
            if changes.is_all:
                return

    async def _copy(self, start: bytes) -> None:
        """Copy one run, or one batch of a run that could not go by files."""
        await self._drain()
        runs = self._runs = self._runs or RunSender(self.source, self._means, self._carry)
        if start >= runs.end():  # A split has taken the rest.
            self.position.fill(None)
        elif start < self._by_items_until:
            items = await self.read_items(start, is_urgent=False)
            if writes := await reading.held_writes(items):
                await self._send(writes, is_copy=True)
            self.position.fill(items.following)
        else:
            name = await runs.open(ends := self._head(is_copy=True))
            chunks, tombstones = await runs.read(start)
            reached = await runs.send(ends, name, chunks)
            deletions = (reading.held_write(each) for each in tombstones if each.item_key < reached)
            while writes := list(islice(deletions, WRITES_MAX)):
                await self._send(writes, is_copy=True)
            self._by_items_until = chunks[-1].end
            self.position.fill(reached if reached < runs.end() else None)

    async def _drain(self) -> None:
        """Wait once for the writes from before the round, which may still be on their way."""
        if not self._has_drained:
            commit = self.source.commit
            await commit.answer_after(commit.collecting, b"")
            await self._until_unlocked()
            self._has_drained = True

    async def _read(self, changes: Changes) -> list[Write]:
        writes, self._oldest = await reading.own_writes(changes)
        if changes.until >= self._counted:
            self._pending, self._counted = len(writes), changes.until
        return writes

    async def _until_unlocked(self) -> None:
        """Wait until a closed replica has no locks.

        It may go after this round, and a lock may hold an answered write.
        """
        while True:
            if self.source.table().is_served or not self.source.commit.open.locks:
                return
            await asyncio.sleep(LOCK_SECONDS)

    async def _send(
        self, writes: list[Write], *, is_offer: bool = False, is_copy: bool = False
    ) -> list[Write]:
        """Send writes to the peer, and return those that have won there, or would win."""
        head = self._head(is_offer=is_offer, is_copy=is_copy)
        if head.ttl_version and not is_offer and any(each.expired_at for each in writes):
            agreement = Agreement.of(self.source.table())
            head = head._replace(ttl_history=history_of(agreement) if agreement else ())
        sent_at = self._clock.now()
        body = await self._carry(batches.encode(head, writes))
        try:
            answer = orjson.loads(body)
            winners = [writes[number] for number in answer["winners"][: len(writes)]]
            self._note_setting(head.ttl_version, answer["ttl_version"], sent_at)
        except ValueError, TypeError, LookupError:
            raise InternalServerError("Its answer cannot be read") from None
        return winners

    def _note_setting(self, here: int, there: int, sent_at: float) -> None:
        """Note whether the peer's answer confirms the setting of time to live."""
        if there > here:
            self._confirmation.note_obstacle("It knows a later setting than this Region")
        else:
            self._confirmation.note_confirmed(here, sent_at)

    def _head(self, *, is_offer: bool = False, is_copy: bool = False) -> Head:
        table, peer = self.source.table(), self._peer()
        assert table.replication is not None
        ends = table.replication.region, table.table_id, peer.table_id
        forgets_before = table.replication.forgets_before
        return Head(table.name, *ends, is_offer, forgets_before, is_copy, setting_version(table))

    async def _carry(self, body: bytes) -> bytes:
        return await self._carrier(self._peer(), as_sent(self.source.table(), body))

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
