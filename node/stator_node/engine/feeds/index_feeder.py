"""Feeds the global indexes of the partitions that this pod leads, from their feeds of changes.

The promise: once all changes are delivered, an index holds exactly what follows from the items.
For each led partition and index, an `IndexConsumer` turns changes into entries and sends them to
the index's partitions (INDEX_WRITE). An index that does not answer holds up no other. Why it holds:

- `consumer.py` delivers every change at least once.
- `index_writes.py` keeps the newest timestamp for each key, and a removal leaves a tombstone. So
  entries may come twice and in any order: from a retry, an old leader or both halves of a split.
- A new index is backfilled while changes go on. The fill begins only when the writes from before
  the index are applied, since those have no change record. An item's entry is timestamped no later
  than the cursor, so every change still to come wins over it. A large partition is filled by table
  files (`index_rounds.py`), and its changes wait for the end of each round.

Without tombstones, a delayed put that came after its item's removal would stay in the index for
good. `tombstone_sweep.py` therefore keeps them for longer than a batch may be under way. A batch
counts as under way from a moment at which its sender is confirmed to have led. Otherwise a leader
that was paused for an hour could send a put that its successor has delivered and removed since.

Most writes change few of a table's indexes. So the feeder examines each applied batch once, and
wakes only the consumers that it concerns. The idle ones move their position without reading.

An index keeps its tombstones while any partition of its table is behind. Vector indexes are filled
through the log, and so is any index while a replica is unavailable or being moved.
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Iterator
from functools import partial

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions.state import LOCAL_INDEXES, FeedCursor, index_consumer
from stator_core.errors import DynamoDBError, ServiceUnavailable
from stator_core.model.feeds import index_entries
from stator_core.model.feeds.index_entries import LAG_SECONDS_MAX, IndexEntry
from stator_core.model.formats import change_format
from stator_core.model.sizes import BATCH_FILL_BYTES_MAX
from stator_core.model.tables.table import Index, Table
from stator_node import machine, maintenance
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls, Scattered, span_of
from stator_node.engine.cluster_client.reported_replica import IndexLag
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.consumer import BatchConsumer, Consumers, NotTaken
from stator_node.engine.feeds.fill_turns import FillTurns
from stator_node.engine.feeds.index_rounds import Filled, IndexRounds
from stator_node.engine.feeds.local_index_filling import LocalIndexFilling
from stator_node.engine.feeds.portions import ENTRY_BYTES, Changes, Items, Limit
from stator_node.engine.feeds.sources import HostedSource
from stator_node.engine.ingestion.file_sinks import ClusterFileSink
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.interfaces import Operation
from stator_node.iteration_share import IterationShare
from stator_node.pending import Pending, as_pending

logger = logging.getLogger(__name__)

BATCH_RECORDS = 64  # a few milliseconds of the loop
STEP_RECORDS = 8
FILL_VECTORS = 16  # in a batch, since their entries are large
VECTORS_LIMIT = Limit(FILL_VECTORS, BATCH_FILL_BYTES_MAX)
BATCH_BYTES_MAX = 512 * 1024
REQUEST_ENTRIES_MAX = 32  # An index's leader evaluates a request in one step.
CALL_SECONDS = 2.0  # for one batch; after a failure the view is refreshed
LOOK_SECONDS = 0.25
LEVEL_SECONDS = 1.0  # No round begins while the oldest waiting change is older than this.
# A save costs a log entry, while a repeated change does no harm. So the cursor is saved after
# SAVE_SECONDS, or BUSY_SAVE_SECONDS after a successor would have to repeat UNSAVED_BYTES_MAX.
SAVE_SECONDS = 120.0
BUSY_SAVE_SECONDS = 1.0
UNSAVED_BYTES_MAX = 256 * ENTRY_BYTES  # Each change counts ENTRY_BYTES more than its size.
EXAMINED_BYTES_MAX = 1 << 20  # Counted likewise. The consumers read a larger batch in slices.
AWAITED_SECONDS = 0.25  # No gateway waits longer for a delivery.
BEHIND = "The index is behind its table."

assert SAVE_SECONDS + 2 * index_entries.BATCH_SECONDS_MAX < index_entries.TOMBSTONE_SECONDS


class IndexFeeder:
    """Runs the `IndexConsumer`s of all partitions that one pod leads."""

    file_sink: ClusterFileSink  # `node.py` sets it, once the node takes table files

    def __init__(self, host: ReplicaHost, partition_calls: PartitionCalls) -> None:
        self.resources = host.snapshot_resources
        self._clock = host.clock
        self._view = partition_calls.view
        self._calls = partition_calls
        self._lag_seconds_max = LAG_SECONDS_MAX
        self._global: Consumers[IndexConsumer] = Consumers()
        self._local: Consumers[LocalIndexFilling] = Consumers()
        self._looked_at: dict[int, float] = {}  # by index
        self.fill_turns = machine.part(FillTurns)()
        self.share = IterationShare(host.loop)  # One write may wake twenty consumers.

    def wake(self, source: HostedSource) -> None:
        """Start a led partition's consumers, or wake them if more than its items has changed."""
        table, running = source.table(), self._global.of(source.partition_id)
        if table.fill is not None:
            self._local.wake(source, LOCAL_INDEXES, partial(LocalIndexFilling, source))
        facts = table, source.range_epoch(), source.awaited_stamp()
        informed = [each for each in running if each.woken_for == facts]
        if informed and len(informed) == len(table.global_indexes) and informed[0].source.is_led():
            return
        source.on_stored("indexes", partial(self._stored, source))
        for index in table.global_indexes:
            make = partial(IndexConsumer, self, source, index.identifier)
            self._global.wake(source, index_consumer(index.identifier), make)
        for each in self._global.of(source.partition_id):
            each.woken_for = facts if each.is_current() else ()

    def _stored(self, source: HostedSource, operations: list[Operation]) -> None:
        records = []
        if self._global.of(source.partition_id):
            records = [(key, it) for family, key, it in operations if family == "changes" and it]
        if records:
            asyncio.get_running_loop().call_soon(self._wake_concerned, source, records)

    def _wake_concerned(self, source: HostedSource, records: list[tuple[bytes, bytes]]) -> None:
        """Wake the consumers that new change records may concern, and move the others past them.

        Only a resting consumer without news is moved, because it has had all earlier changes.
        """
        consumers = self._global.of(source.partition_id)
        idle = {it.identifier for it in consumers if it.is_resting and not it.news.is_set()}
        size = sum(ENTRY_BYTES + len(value) for _, value in records)
        stamp, passed = change_format.stamp_of(records[-1][0]), set[int]()
        try:
            if size <= EXAMINED_BYTES_MAX and source.is_led():
                passed = _unconcerned(source.table(), idle, records)
        finally:  # After an error every consumer reads the records itself.
            for each in consumers:
                if each.identifier in passed:
                    each.pass_over(stamp, size)
                else:
                    each.news.set()

    def late(self, partition_id: int, table: Table) -> Index | None:
        """Return an index that is so far behind that writes must be throttled, or None."""
        for consumer in self._global.of(partition_id):
            if not consumer.is_resting and consumer.is_late(self._lag_seconds_max):
                for index in table.global_indexes:
                    if index.identifier == consumer.identifier:
                        return index
        return None

    def delivery(self, partition_id: int, identifier: int) -> Pending[bytes]:
        """Answer once an index has all changes that are in a led partition's feed by now.

        Raises, or fails with, NotLeading. Fails with ServiceUnavailable after AWAITED_SECONDS.
        """
        consumer = self._global.get(partition_id, index_consumer(identifier))
        if consumer is None or not consumer.is_current():
            raise NotLeading
        return consumer.delivery()

    def reached(self, partition_id: int, saved: FeedCursor) -> FeedCursor:
        """Return how far an index has been fed, which may be ahead of its saved cursor."""
        consumer = self._global.get(partition_id, saved.name)
        return saved if consumer is None else consumer.position.reached

    def lags(self, partition_id: int, table: Table) -> dict[str, IndexLag]:
        """Return how far each index is behind a partition that is led here, by the index's name.

        An index is left out until its feed has been read, since its lag is not known before that.
        """
        lags = {}
        for index in table.global_indexes:
            consumer = self._global.get(partition_id, index_consumer(index.identifier))
            if consumer is not None and consumer.has_read:
                lags[index.name] = IndexLag(consumer.lag_seconds(), consumer.waiting)
        return lags

    def stop(self) -> None:
        """Cancel all consumers, because the pod is about to end."""
        self._global.stop()
        self._local.stop()

    def maintenance_now(self) -> float:
        return maintenance.now(self._clock)

    def now_milliseconds(self) -> int:
        return int(self._clock.now() * 1000)

    async def deliver(self, identifier: int, entries: list[IndexEntry], sent_at: int) -> bool:
        """Send entries to the partitions of an index, and return whether all were stored."""
        parts: dict[int, list[IndexEntry]] = {}
        known = self._view.map_of(identifier)
        for entry in entries:
            partition = known.partition_of_key(entry.key)
            parts.setdefault(-1 if partition is None else partition.partition_id, []).append(entry)
        if -1 in parts:
            await self._look(identifier)
            return False
        sends = (
            self._send(identifier, part[at : at + REQUEST_ENTRIES_MAX], sent_at)
            for part in parts.values()
            for at in range(0, len(part), REQUEST_ENTRIES_MAX)
        )
        done = await asyncio.gather(*sends)
        if not all(done):
            await self._look(identifier)
        return all(done)

    async def _send(self, identifier: int, entries: list[IndexEntry], sent_at: int) -> bool:
        body = index_entries.encode_batch(sent_at, entries)
        span, code = span_of([entry.key for entry in entries]), OperationCode.INDEX_WRITE
        try:
            await self._calls.send(identifier, (), code, body, seconds=CALL_SECONDS, span=span)
        except (DynamoDBError, Scattered) as error:
            logger.info("index %d does not take its entries: %r", identifier, error)
            return False
        return True

    async def _look(self, identifier: int) -> None:
        """Refresh the view of the cluster, at most once in LOOK_SECONDS for each index.

        With one limit for all, the first change of a second index would outlast a Query's wait.
        """
        now = self._clock.monotonic()
        self._looked_at = {of: at for of, at in self._looked_at.items() if now < at + LOOK_SECONDS}
        if identifier not in self._looked_at:
            self._looked_at[identifier] = now
            await self._view.poll()


class IndexConsumer(BatchConsumer):
    """Feeds one index from one led partition, in one term."""

    limit = Limit(BATCH_RECORDS, BATCH_FILL_BYTES_MAX)
    retry_seconds = 0.01, LOOK_SECONDS
    save_seconds = SAVE_SECONDS

    def __init__(
        self, feeder: IndexFeeder, source: HostedSource, identifier: int, cursor: FeedCursor
    ) -> None:
        super().__init__(source, cursor, feeder.fill_turns)
        self.waiting = 0
        self._confirm_lead = source.confirm_lead
        self._feeder = feeder
        self.identifier = identifier
        self.is_resting = False
        self.woken_for: tuple[object, ...] = ()  # the partition's facts at the last `wake`
        self._unsaved_bytes, self._unsaved_since = 0, math.inf
        self._rested_in: int | None = None  # the range epoch of its last rest after the fill
        self._oldest = 0  # the timestamp of the change that waits longest; 0: none waits
        self._seen_clear = False
        self._waits_since: float | None = None  # by the loop's time, if its beginning was seen
        self._began_at = self.now()
        # The answers that wait for a delivery, each with the timestamp that it needs.
        self._awaited: dict[Pending[bytes], tuple[int, asyncio.TimerHandle]] = {}
        self._rounds = IndexRounds(self.reader, feeder.resources, feeder.file_sink, self._deliver)
        # The last round's result and timestamp, until the changes up to that timestamp are
        # delivered.
        self._filled: tuple[Filled, int] | None = None
        # How long changes have waited for a round, also a former leader's. That throttles no write.
        self._excused_seconds = 0.0 if cursor.filled is None else math.inf

    @property
    def has_read(self) -> bool:
        return self._seen_clear or bool(self._oldest)

    def is_late(self, seconds_max: float) -> bool:
        """Return whether a change has waited longer than this, and the index had its chance."""
        if self.lag_seconds() <= seconds_max:
            return False
        if self._waited_seconds() - self._excused_seconds <= seconds_max:
            return False
        # A new leader inherits old changes that waited for an election, or were delivered already.
        return self.now() - self._began_at > seconds_max

    def lag_seconds(self) -> float:
        """Return for how long the oldest undelivered change has waited.

        This is capped by the wait that was seen here, so that a clock's jump makes no index late.
        """
        if not self._oldest:
            return 0.0
        waited = self._waited_seconds()
        if self._waits_since is not None:
            waited = min(waited, self.now() - self._waits_since)
        return max(0.0, waited)

    def _waited_seconds(self) -> float:
        return (self._feeder.now_milliseconds() - milliseconds_of(self._oldest)) / 1000

    def delivery(self) -> Pending[bytes]:
        stamp = self.reader.last_stamp(self.position.delivered)
        if stamp <= self.position.delivered:
            return as_pending(b"")
        answer: Pending[bytes] = Pending()
        late = partial(self._end_wait, answer, ServiceUnavailable(BEHIND))
        self._awaited[answer] = stamp, asyncio.get_running_loop().call_later(AWAITED_SECONDS, late)
        return answer

    def _delivered_until(self, stamp: int) -> None:
        for answer, (needed, _) in list(self._awaited.items()):
            if needed <= stamp:
                self._end_wait(answer, None)

    def _end_wait(self, answer: Pending[bytes], error: Exception | None) -> None:
        _, timer = self._awaited.pop(answer)
        timer.cancel()
        if error is None:
            answer.resolve(b"")
        else:
            answer.fail(error)

    async def run(self) -> None:
        try:
            await super().run()
        finally:
            for answer in list(self._awaited):
                self._end_wait(answer, NotLeading())  # The gateway asks the next leader.

    async def step(self) -> None:
        await self._feeder.share.give_way()
        if self._is_cursor_awaited() and not self.position.is_saved:
            self.position.save_by(self.now() + BUSY_SAVE_SECONDS)
        await super().step()

    def _is_cursor_awaited(self) -> bool:
        """Return whether the cursor must be saved promptly.

        A fill, a restore and a merge wait for it. A new leader saves what it has repeated, or
        frequent elections would keep the cursor back for ever. After a split, a repeated put could
        otherwise outlive the tombstone of its removal, which is in the other half's feed.
        """
        source = self.source
        if (awaited := source.awaited_stamp()) and (stored := source.cursor(self.name)):
            if stored.delivered < awaited:
                return True
        return self._rested_in != source.range_epoch() or source.table().is_being_filled

    async def rest(self, seconds: float = math.inf, until: asyncio.Event | None = None) -> None:
        now = self._feeder.maintenance_now()  # A test clock's skipped time counts too.
        if self._is_cursor_awaited() or now - self._unsaved_since >= SAVE_SECONDS:
            self.save_cursor()
        if not self.position.is_saved:
            self._unsaved_since = min(self._unsaved_since, now)
        if self.position.fill_at is None:
            self._rested_in = self.source.range_epoch()
        self.is_resting = not self._is_cursor_awaited()
        try:
            await maintenance.rest(until or self.news, self.seconds_to_rest(seconds))
        finally:
            self.is_resting = False

    def pass_over(self, stamp: int, size: int) -> None:
        """Move a resting consumer past changes that have no entry for its index."""
        self.position.advance(stamp)
        self._delivered_until(stamp)
        before, self._unsaved_bytes = self._unsaved_bytes, self._unsaved_bytes + size
        if not before or before < UNSAVED_BYTES_MAX <= self._unsaved_bytes:
            self.news.set()  # Its next step sets the time of the save.

    def save_cursor(self) -> None:
        super().save_cursor()
        self._unsaved_bytes, self._unsaved_since = 0, math.inf

    async def take_changes(self, changes: Changes) -> None:
        described, count = self._index(), 0
        entries: list[IndexEntry] = []
        async for key, value in changes:
            if not count:
                if not self._oldest and self._seen_clear:
                    self._waits_since = self.now()
                self._oldest = change_format.stamp_of(key)
                self._excused_seconds = max(0, min(self._excused_seconds, self._waited_seconds()))
            count += 1
            # An index that is behind would fall further behind, until it throttles the clients.
            if not count % STEP_RECORDS and self._waited_seconds() < LEVEL_SECONDS:
                await self._feeder.share.give_way()
            self._unsaved_bytes += ENTRY_BYTES + len(value)
            entries += index_entries.entries_of_change(*described, change_format.decode(key, value))
        self.waiting = count
        await self._deliver(entries)
        self._delivered_until(changes.until)
        if self._unsaved_bytes >= UNSAVED_BYTES_MAX:
            self.position.save_by(self.now() + BUSY_SAVE_SECONDS)
        if changes.is_all:
            self.waiting, self._oldest, self._seen_clear = 0, 0, True
            self._excused_seconds = 0.0

    async def fill(self, start: bytes, *, is_urgent: bool) -> bytes | None:
        """Fill by a round or a batch, and return the next key, or None at the end.

        A round, and the last batch, count as done only once the changes until then are delivered.
        Those may have waited for minutes, and an ACTIVE index must not lack them.
        """
        await self.await_earlier_writes()
        table, index = self._index()
        is_level = not is_urgent or self._waited_seconds() < LEVEL_SECONDS
        if not self._filled and is_level and self._rounds.is_due(index, start):
            await self._round(table, index, start)
        elif not self._filled:
            if (following := await super().fill(start, is_urgent=is_urgent)) is not None:
                return following
            if not is_urgent:
                return None  # No change was waiting.
            self._filled = Filled(None), self.reader.last_stamp(self.position.delivered)
        if self._filled is None or self.position.delivered < self._filled[1]:
            return start
        (filled, _), self._filled = self._filled, None
        return filled.following

    async def _round(self, table: Table, index: Index, start: bytes) -> None:
        self.save_cursor()  # A successor need not repeat the round before.
        delivered, self._excused_seconds = self.position.delivered, math.inf
        if filled := await self._rounds.run(table, index, start, delivered):
            self._filled = filled, self.reader.last_stamp(delivered)

    async def read_items(self, start: bytes, *, is_urgent: bool) -> Items:
        limit = self.limit if self._index()[1].vector is None else VECTORS_LIMIT
        return await self.reader.items(start, limit, is_urgent=is_urgent)

    async def take_items(self, items: Items) -> None:
        described, cursor = self._index(), self.position.delivered
        entries: list[IndexEntry] = []
        start, count, size = self.position.fill_at, 0, 0
        async for key, value in items:
            entries += index_entries.entries_of_item(*described, key, value, cursor)
            count, size = count + 1, size + len(value)
        await self._deliver(entries)
        assert start is not None
        self._rounds.count(start, count, size)

    def _index(self) -> tuple[Table, Index]:
        """Return the current descriptions of the table and the index. Raises NotLeading."""
        table = self.source.table()
        for index in table.global_indexes:
            if index.identifier == self.identifier:
                return table, index
        raise NotLeading

    async def _deliver(self, entries: list[IndexEntry]) -> None:
        for part in _parts(entries):
            # The time is read first, because the process may be paused after the confirmation.
            sent_at = self._feeder.now_milliseconds()
            await self._confirm_lead()  # Under a lease this waits for nothing.
            if not self.is_current():
                raise NotTaken
            if not await self._feeder.deliver(self.identifier, part, sent_at):
                raise NotTaken


def _unconcerned(table: Table, indexes: set[int], records: list[tuple[bytes, bytes]]) -> set[int]:
    """Return those of the identifiers `indexes` for which no record has an entry."""
    for record in records:
        if not indexes:
            break
        indexes = indexes - index_entries.indexes_concerned(table, change_format.decode(*record))
    return indexes


def _parts(entries: list[IndexEntry]) -> Iterator[list[IndexEntry]]:
    """Divide entries, in order, into batches that a request can carry."""
    part: list[IndexEntry] = []
    size = 0
    for entry in entries:
        part.append(entry)
        size += len(entry.key) + len(entry.value or b"")
        if size >= BATCH_BYTES_MAX:
            yield part
            part, size = [], 0
    if part:
        yield part
