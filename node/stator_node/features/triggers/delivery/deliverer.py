"""Sends one group of one partition's changes to one trigger's target, under one leadership.

It is a feed consumer with a step of its own, for batches are gathered, bisected and given up as
Lambda's are. It also keeps each item's order. Invariants: a call leaves only under the leader's
lease, and when the one before has ended; a partition that was split off waits until its parent's
log has the cursor at the split; the cursor passes only what is delivered, a dead letter, or counted
as lost.
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Self

from stator_core.clock import milliseconds_of, stamp_at
from stator_core.engine.partitions.feed_position import last_shard_end, split_ahead
from stator_core.engine.partitions.state import FeedCursor
from stator_core.errors import DynamoDBError
from stator_core.features.triggers.attempts import PAUSE_SECONDS_MAX, Attempts, GivenUp
from stator_core.features.triggers.batches import Batch, Event, Window
from stator_core.features.triggers.invocation_records import event_of
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.progress import (
    DEAD_LETTERS,
    DELIVERED,
    DROPPED,
    ERRORS,
    MISSED,
    SKIPPED,
    UNREPORTED,
    Progress,
    delivered_to,
)
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import ENDLESS, Definition
from stator_core.model.feeds.stream import STAMPS, horizon_at
from stator_core.model.tables.former import table_of_stream
from stator_core.model.tables.table import Table, TableTrigger
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.consumer import Consumer
from stator_node.engine.feeds.portions import Changes
from stator_node.engine.feeds.sources import Source, settle
from stator_node.features.triggers.delivery.buffer import Buffer
from stator_node.features.triggers.delivery.context import Calls, DeliveryContext
from stator_node.features.triggers.delivery.reading import GroupReader
from stator_node.interfaces import StorageFailed
from stator_node.pending import doubling_pauses, rest, wait_until_set

logger = logging.getLogger(__name__)

LAG_SECONDS_MIN = 0.001  # of a backlog, whatever the clock says, because users wait for 0
GATHER_SECONDS = 0.005  # from the start of a call to that of the next, unless its batch is full
INDEX_GATHER_SECONDS = 0.1  # A search index syncs for each request, and shows changes each second.
EXPIRY_MILLISECONDS = 60_000  # so much expires at once
LOG_SECONDS = 60.0  # so often a trigger that goes on waiting may log another cause
MEASURE_SECONDS = 0.2  # so often the changes that wait for an object are measured
WINDOW_GRACE_SECONDS = 1.0  # for the last changes of a tumbling window to be committed
RETRY_SECONDS = 0.2
REPORT_SECONDS = 60.0  # so long a message to the OnFailure destination may hold later changes
ONE_TRY_SECONDS = 300.0  # after one was given up; otherwise each failed batch would cost a minute
NO_DEFINITION = "This node has not heard from a supervisor since it started"
NOT_TOLD = "The OnFailure destination takes no message"
FOR_DEAD_LETTERS = "The table for dead letters is being created"


class Outdated(Exception):
    """The trigger has changed or the batch has expired, so delivery restarts at its cursor."""


class Deliverer(Consumer):
    """Delivers one group's changes. Call `interrupt` when the trigger has changed."""

    save_seconds = 2.0  # so much is sent twice after an election
    retry_seconds = RETRY_SECONDS, RETRY_SECONDS

    def __init__(
        self,
        source: Source,
        trigger: TableTrigger,
        group: int,
        context: DeliveryContext,
        calls: Calls,
        cursor: FeedCursor,
    ) -> None:
        super().__init__(source, cursor)
        self.uuid = trigger.uuid
        self._redefined = asyncio.Event()
        self._trigger = trigger
        self._group = GroupReader(self.reader, trigger, group)
        self._context = context
        self._calls = calls
        self._sent = cursor.delivered  # ahead of the position while a window is open
        self._window: Window | None = None
        self._buffer: Buffer | None = None  # where the target is a bucket
        self._called_at = -math.inf
        self._unreported_at = -math.inf  # when the last message was given up, if none went since

    def progress(self) -> Progress:
        """Report the progress. An ended stream has a lag exactly until all of it is delivered.

        So its open window counts, and later changes of the table do not.
        """
        lag, end = 0.0, self._group.end()
        after = self._sent if end == STAMPS else self.position.delivered
        try:
            if 0 < (first := self.reader.first_stamp(after)) < end:
                lag = self._context.clock.now() - milliseconds_of(first) / 1000
                last = self.reader.last_stamp(after, end - 1)
            else:
                first = last = 0
        except StorageFailed:  # Anything may wait. The next step reports the failure.
            first, last = after + 1, STAMPS - 1
        return Progress(
            max(lag, LAG_SECONDS_MIN) if first else 0.0,
            self.problem,
            sends_items=self.position.fill_at is not None,
            needs_dead_letters=self.problem == FOR_DEAD_LETTERS,
            has_more=self.position.delivered < end or self.position.fill_at is not None,
            first_unsent=first,
            last_unsent=last,
        )

    def interrupt(self) -> None:
        self._redefined.set()
        super().interrupt()

    def waits_for(self, former: Self) -> bool:
        """Return whether `former` is of the same trigger: its last call may have the same items."""
        return former.uuid == self.uuid

    def complain(self, problem: str) -> None:
        """Report what the trigger waits for. Logs and statuses show it, so it quotes no target."""
        calls = self._calls
        is_due = self.problem is None or self.now() - calls.logged_at >= LOG_SECONDS
        if is_due and calls.last_logged != problem:
            logger.warning("trigger %s waits: %s (see `stator triggers`)", self.uuid, problem)
            calls.last_logged, calls.logged_at = problem, self.now()
        self.problem = problem

    async def step(self) -> None:
        try:
            await self._step()
        except Exception as error:
            self._sent, self._window, self._buffer = self.position.delivered, None, None
            if not isinstance(error, Outdated):
                raise
            self.problem = None

    async def _step(self) -> None:
        await self._pass_expired()
        # Checked after that wait, because a rest below clears the event and may keep the buffer.
        if self._redefined.is_set():
            self._redefined.clear()
            raise Outdated
        self.save_cursor_if_due()
        known = self._context.definitions
        definition = None if known is None else known.get(self.uuid)
        if definition is None or not definition.is_enabled:
            self.problem = NO_DEFINITION if known is None else None
            await self.rest(until=self._redefined)
        elif definition.target is None:
            self.complain(f"Nothing is bound to the function {definition.function}")
            await self.rest(until=self._redefined)
        elif (parent := self._awaited_parent()) is not None:
            self.problem = f"Partition {parent} has older changes of the same items"
            self._buffer = None  # It has the definition, which may change during the rest.
            await self.rest(RETRY_SECONDS, self._redefined)
        elif definition.target.protocol == "s3":
            await self._send_objects(definition)
        elif (start := self.position.fill_at) is not None:
            await self._send_items(definition, start)
        elif await self._send_changes(definition, STAMPS):
            self.problem = None
            await self._rest(definition)

    def _table(self) -> Table:
        return table_of_stream(self.source.table(), self._trigger.stream_label)

    def _awaited_parent(self) -> int | None:
        source = self.source
        if (split := split_ahead(self._group.shards(), source.partition_id, self._sent)) is None:
            return None
        cursor = self._context.cursor_of(source.table(), split.parent_id, self.name)
        return split.parent_id if cursor < split.stamp else None

    async def _rest(self, definition: Definition) -> None:
        """Wait until there are changes, or the open window ends."""
        seconds = math.inf
        if (window := self._window) is not None:
            left = window.end + WINDOW_GRACE_SECONDS - self._context.clock.now()
            sent = (each.shard_id for each in self.source.shards() if each.until <= self._sent)
            if left <= 0 or window.shard_id in sent:
                await self._end_window(definition)
                return
            seconds = min(left, WINDOW_GRACE_SECONDS)  # The clock may be moved.
        await self.rest(seconds)

    async def _send_items(self, definition: Definition, start: bytes) -> None:
        """Send a batch of existing items, each after its changes so far and before later ones."""
        await self.await_earlier_writes()
        batch = Batch(definition.settings)
        following, until = await self._group.items(batch, definition, start, self._sent)
        while not await self._send_changes(definition, until):
            pass
        if batch.records:
            await self._deliver(definition, batch.records)
        self.position.fill(following)

    async def _send_objects(self, definition: Definition) -> None:
        """Send a bucket an object of changes if one is due, and then one of existing items.

        Objects are few and large, so the cursor is stored after each.
        """
        buffer = self._buffer or self._new_buffer(definition)
        await buffer.measure(self._calls.counts)
        self._advance(buffer.passed)
        self.problem = None
        # At a shard's end nothing waits for its age, because a partition that was split off waits.
        if not buffer.seconds_left() or last_shard_end(self.source.shards()) > self._sent:
            async with self._calls.objects:
                await self._send_changes(buffer.definition, STAMPS, buffer.new_batch())
            self._buffer = None
            self.save_cursor()
        if (start := self.position.fill_at) is not None:
            await self.await_earlier_writes()
            async with self._calls.objects:
                await self._send_object_of_items(buffer, start)
            self.save_cursor()
        elif self._buffer is not None and not buffer.has_unread:
            await self.pause(min(MEASURE_SECONDS, buffer.seconds_left()))
            await self.rest(buffer.seconds_left())

    def _new_buffer(self, definition: Definition) -> Buffer:
        """Make a buffer with its own reader, because each reader keeps the pace of one cursor."""
        self._buffer = Buffer(self._group.twin(), definition, self._context.clock, self._sent)
        return self._buffer

    async def _send_object_of_items(self, buffer: Buffer, start: bytes) -> None:
        records, following = await buffer.items(start, self._sent)
        if records:
            await self._deliver(buffer.definition, records)
        self.position.fill(following)

    async def _send_changes(
        self, definition: Definition, until: int, batch: Batch | None = None
    ) -> bool:
        """Send one batch of the changes up to `until`, and return whether none is left."""
        if (shard_end := last_shard_end(self.source.shards(), until)) > self._sent:
            await self.source.commit.drain()  # One process may have older changes on their way.
        batch = batch or Batch(definition.settings)
        read = await self._gather(batch, definition, until)
        self.memory.hold(batch.size)
        if batch.records:
            if definition.feeds_index and any(each.is_removal for each in batch.records):
                # Else a successor may repeat an older put when the index has forgotten the delete.
                self.save_cursor()
                await settle(self.source.commit)
            await self._enter_window(definition, batch.records[0])
            await self._deliver(definition, batch.records)
        self.memory.hold(0)
        self._advance(max(read.until, shard_end) if read.is_all else read.until)
        if self._window is not None and self._window.is_overfull:
            await self._end_window(definition)
        return read.is_all

    async def _gather(self, batch: Batch, definition: Definition, until: int) -> Changes:
        """Fill a batch. From its first record on, it waits out its batching window unless full."""
        now, settings = self.now, definition.settings
        gathers_longer = definition.feeds_index and until == STAMPS
        apart = INDEX_GATHER_SECONDS if gathers_longer else GATHER_SECONDS
        read = partial(self._group.changes, batch, definition, until, self._calls.counts)
        found = await read(self._sent)
        due = now() + (settings.batching_window_seconds if until == STAMPS else 0)
        if batch.records and not batch.is_full and (left := self._called_at + apart - now()) > 0:
            await asyncio.sleep(left)
            found = await read(found.until)
        while batch.records and not batch.is_full and not (found.is_all and now() >= due):
            # Objects for a bucket are bounded by `Calls.objects`.
            if self._buffer is None and not self.memory.hold(batch.size):
                break
            if found.is_all:
                await rest(self.news, due - now() + 0.001)
            if self._redefined.is_set():
                raise Outdated
            found = await read(found.until)
        return found

    async def _enter_window(self, definition: Definition, first: Record) -> None:
        if self._window is not None and not self._window.holds(first):
            await self._end_window(definition)
        if self._window is None and (seconds := definition.settings.tumbling_window_seconds):
            self._window = Window.of(first, seconds, self._group.stream_arn(first))

    async def _end_window(self, definition: Definition) -> None:
        await self._deliver(definition, ())
        self._window = None
        self._advance(self._sent)

    async def _deliver(self, definition: Definition, records: Sequence[Record]) -> None:
        """Call the target until each record is delivered or given up. Raises Outdated."""
        attempts = Attempts(records, definition.settings)
        age = definition.settings.record_age_seconds
        if self._redefined.is_set():  # while the batch was read
            raise Outdated
        while True:
            oldest = 0 if age == ENDLESS else stamp_at(self._milliseconds() - 1000 * age)
            given_up = attempts.older_than(oldest) if oldest else None
            if given_up is None:
                outcome = await self._call(definition, attempts.records)
                for refused in attempts.refused(outcome):
                    await self._give_up(refused)
                    self._calls.failed_at = self._calls.called_at
                    self._calls.last_error, self.problem = refused.problem, outcome.for_log
                given_up = attempts.note(outcome)
            if given_up is not None and given_up.records:
                await self._give_up(given_up)
            if attempts.is_over:
                return
            if attempts.records:
                self._advance(attempts.records[0].stamp - 1)
            await self.pause(attempts.pause)

    async def _call(self, definition: Definition, records: Sequence[Record]) -> Outcome:
        calls, clock, event = self._calls, self._context.clock, Event(records, self._window)
        assert definition.target is not None
        async with self._context.turns.turn(definition.target, self._wait_for_turn):
            await self.confirm()
            if definition.target.limit is not None and self._redefined.is_set():
                raise Outdated  # It has changed, or was disabled, at the end of the wait.
            self._called_at = self.now()
            outcome = await self._context.call(definition, event, self.confirm)
        calls.called_at = clock.now()
        calls.counts[DELIVERED] += outcome.delivered
        if definition.feeds_index:
            calls.counts[delivered_to(definition.target.place)] += outcome.delivered
        calls.counts[SKIPPED] += outcome.skipped
        if self._window is not None and (outcome.done or outcome.problem is None):
            self._window.state = outcome.state
        if outcome.problem is None:
            self.problem = None
        else:
            calls.failed_at, calls.last_error = calls.called_at, outcome.problem
            calls.counts[ERRORS] += 1
            self.complain(outcome.cause or outcome.problem)
        return outcome

    async def _give_up(self, given_up: GivenUp) -> None:
        """Keep records as dead letters, and then tell the OnFailure destination.

        The cursor passes them only afterwards, so after a crash the next leader does both.
        Raises Outdated, NotLeading.
        """
        counts, tables = self._calls.counts, self._context.dead_letters
        while (definition := (self._context.definitions or {}).get(self.uuid)) is not None:
            try:
                if definition.dead_letters == "ready":
                    await tables.put(definition.dead_letter_table, self.uuid, given_up)
            except DynamoDBError as error:
                self.complain(f"The table for dead letters takes none: {error}")
            else:
                if definition.dead_letters != "absent":
                    is_kept = definition.dead_letters == "ready"
                    counts[DEAD_LETTERS if is_kept else DROPPED] += len(given_up.records)
                    self.problem = None
                    await self._report(definition, given_up)
                    return
                self.problem = FOR_DEAD_LETTERS
            await self.pause(RETRY_SECONDS)
        raise Outdated

    async def _report(self, definition: Definition, given_up: GivenUp) -> None:
        """Tell the OnFailure destination, or count the records as unreported."""
        if definition.on_failure is None:
            return
        calls, clock = self._calls, self._context.clock
        pauses = doubling_pauses(2 * RETRY_SECONDS, PAUSE_SECONDS_MAX)
        event = event_of(definition, given_up, clock.now())
        destination = replace(definition, target=definition.on_failure)
        has_one_try = self.now() - self._unreported_at < ONE_TRY_SECONDS
        due = self.now() + (0 if has_one_try else REPORT_SECONDS)
        while (outcome := await self._context.call(destination, event, self.confirm)).problem:
            calls.failed_at, calls.last_error = clock.now(), f"{NOT_TOLD}: {outcome.problem}"
            if self.now() >= due:
                calls.counts[UNREPORTED] += len(given_up.records)
                break
            self.complain(f"{NOT_TOLD}: {outcome.for_log}")
            await self.pause(next(pauses))
        self.problem, self._unreported_at = None, self.now() if outcome.problem else -math.inf

    async def _wait_for_turn(self, problem: str | None) -> None:
        """Check that it is still worth waiting for a turn. Raises Outdated or NotLeading."""
        if not self.is_current():
            raise NotLeading
        if problem is not None:
            self.complain(problem)
        await self.pause(0)

    async def confirm(self) -> None:
        """Confirm the leadership before each request. Raises NotLeading."""
        await self.source.confirm()
        if not self.is_current():
            raise NotLeading

    async def pause(self, seconds: float) -> None:
        """Pause within a batch. Raises Outdated or NotLeading."""
        self.save_cursor_if_due()
        if await wait_until_set(self._redefined, seconds) or await self._pass_expired():
            raise Outdated

    async def _pass_expired(self) -> bool:
        """Count what has left the stream undelivered, and let it be trimmed. True: some has."""
        now, before = self._milliseconds(), self._sent
        horizon, is_all = horizon_at(now - now % EXPIRY_MILLISECONDS), False
        shard_end = last_shard_end(self.source.shards(), horizon)
        while self._sent < horizon and not is_all:
            read, missed = await self._group.count(self._sent, horizon)
            until, is_all = max(read.until, shard_end if read.is_all else 0), read.is_all
            if until > self._sent:
                self._window = None
                self._advance(until)
                self._calls.counts[MISSED] += missed
        return self._sent > before

    def _advance(self, stamp: int) -> None:
        self._sent = max(self._sent, stamp)
        if self._window is None:
            self.position.advance(self._sent)

    def _milliseconds(self) -> int:
        return int(self._context.clock.now() * 1000)
