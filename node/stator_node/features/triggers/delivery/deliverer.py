"""Sends one group of one partition's changes to one trigger's target, under one leadership.

Invariants: only what is durable is sent, and only under the leader's lease; a call begins when the
one before has ended; the cursor passes only what is delivered, a dead letter, or counted as lost; a
partition that was split off waits until its parent's log has the cursor at the split; no write of a
client waits for any of this.
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from stator_core.clock import milliseconds_of, stamp_at
from stator_core.engine.partitions.state import FeedConsumer
from stator_core.errors import DynamoDBError
from stator_core.features.triggers.attempts import Attempts, GivenUp
from stator_core.features.triggers.batches import Batch, Event, Window
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.progress import (
    DEAD_LETTERS,
    DELIVERED,
    DROPPED,
    ERRORS,
    MISSED,
    SKIPPED,
    Progress,
)
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import ENDLESS, Definition, Settings
from stator_core.model.feeds.stream import STAMPS, horizon_at
from stator_core.model.formats.change_format import ChangeDamaged
from stator_core.model.formats.item_format import Damaged
from stator_core.model.tables import arn
from stator_core.model.tables.table import TableTrigger
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.sources import Source, until_durable
from stator_node.features.triggers.delivery.context import Calls, DeliveryContext
from stator_node.features.triggers.delivery.reading import GroupReader, Read
from stator_node.interfaces import StorageDamaged, StorageFailed
from stator_node.pending import rest

logger = logging.getLogger(__name__)

GATHER_SECONDS = 0.005  # from the start of a call to that of the next, unless its batch is full
NOTE_SECONDS = 2.0  # so much is sent twice after an election
EXPIRY_MILLISECONDS = 60_000  # so much expires at once
IDLE_SECONDS = 60.0
RETRY_SECONDS = 0.2
WINDOW_GRACE_SECONDS = 1.0  # for the last changes of a tumbling window to be committed
NO_DEFINITION = "This node has not heard from a supervisor since it started"
FOR_DEAD_LETTERS = "The table for dead letters is being created"


class Outdated(Exception):
    """The trigger has changed, or the batch has expired. It goes on from its cursor."""


class Deliverer:
    """Set `news` when the partition has changes, and `redefined` too when the trigger has."""

    def __init__(
        self,
        source: Source,
        trigger: TableTrigger,
        group: int,
        follower: FeedConsumer,
        context: DeliveryContext,
        calls: Calls,
    ) -> None:
        self.source = source
        self.uuid = trigger.uuid
        self.news, self.redefined = asyncio.Event(), asyncio.Event()
        self._trigger = trigger
        self._reader = GroupReader(source, trigger, group)
        self._context = context
        self._calls = calls
        self._reached = self._noted = follower
        self._position = follower.delivered  # ahead of `_reached` while a window is open
        self._window: Window | None = None
        self._note_due, self._called_at = math.inf, -math.inf
        self._problem: str | None = None

    def is_current(self) -> bool:
        try:
            return self.source.follower(self._reached.name) is not None
        except NotLeading:
            return False

    def progress(self) -> Progress:
        lag = 0.0
        with suppress(StorageFailed):  # Its next step says so.
            if oldest := self._reader.oldest_after(self._position):
                lag = max(0.0, self._context.clock.now() - milliseconds_of(oldest) / 1000)
        return Progress(
            lag,
            self._problem,
            sends_items=self._reached.filled is not None,
            needs_dead_letters=self._problem == FOR_DEAD_LETTERS,
        )

    def note(self) -> None:
        """Store the cursor. Raises NotLeading, StorageFailed."""
        if self._noted != self._reached:
            self.source.note(self._reached)
            self._noted, self._note_due = self._reached, math.inf

    async def run(self) -> None:
        while self.is_current():
            try:
                await self._step()
                continue
            except Outdated:
                self._position, self._window, self._problem = self._reached.delivered, None, None
                continue
            except NotLeading:
                pass
            except (Damaged, ChangeDamaged, StorageDamaged) as error:
                self._complain(f"The table's data is damaged: {error}")
                self.source.repair()
            except (DynamoDBError, StorageFailed) as error:
                self._complain(str(error))
            self._position, self._window = self._reached.delivered, None
            await asyncio.sleep(RETRY_SECONDS)

    async def _step(self) -> None:
        self.news.clear()
        if self.redefined.is_set():
            self.redefined.clear()
            raise Outdated
        await self._pass_expired()
        self._note_if_due()
        known = self._context.definitions
        definition = None if known is None else known.get(self.uuid)
        if definition is None or not definition.is_enabled:
            self._problem = NO_DEFINITION if known is None else None
            await rest(self.redefined, self._idle_seconds())
        elif definition.target is None:
            self._complain(f"Nothing is bound to the function {definition.function}")
            await rest(self.redefined, self._idle_seconds())
        elif (parent := self._awaited_parent()) is not None:
            self._problem = f"Partition {parent} has older changes of the same items"
            await rest(self.redefined, RETRY_SECONDS)
        elif self._reached.filled is not None:
            await self._send_items(definition, bytes.fromhex(self._reached.filled))
        elif await self._send_changes(definition, STAMPS):
            self._problem = None
            self._note_if_due()
            await self._rest(definition)

    def _awaited_parent(self) -> int | None:
        if (parent := self._reader.parent(self._position)) is None:
            return None
        cursor = self._context.cursor_of(self.source.table(), parent[0], self._reached.name)
        return parent[0] if cursor < parent[1] else None

    async def _rest(self, definition: Definition) -> None:
        """Until there are changes, or the open window ends."""
        seconds = self._idle_seconds()
        if (window := self._window) is not None:
            left = window.end + WINDOW_GRACE_SECONDS - self._context.clock.now()
            if left <= 0 or self._reader.last_shard_end() >= self._position:
                await self._end_window(definition)
                return
            seconds = min(seconds, left, WINDOW_GRACE_SECONDS)  # The clock may be moved.
        await rest(self.news, seconds)

    def _idle_seconds(self) -> float:
        return min(IDLE_SECONDS, self._note_due - asyncio.get_running_loop().time() + 0.001)

    async def _send_items(self, definition: Definition, start: bytes) -> None:
        """Some of those that exist, each after its changes so far and before all later ones."""
        batch = Batch(definition.settings)
        following = self._reader.items(batch, definition.settings, start)
        until = self._reader.newest_after(self._position)
        while not await self._send_changes(definition, until):
            pass
        if batch.records:
            await self._deliver(definition, batch.records)
        self._reached = replace(self._reached, filled=following.hex() if following else None)
        await asyncio.sleep(0)

    async def _send_changes(self, definition: Definition, until: int) -> bool:
        """One batch of those up to a stamp. True: there is no other."""
        if (shard_end := self._reader.last_shard_end(until)) > self._position:
            await self.source.commit.drain()  # One process may have older changes on their way.
        batch, (position, is_all) = await self._gather(definition.settings, until)
        if batch.records:
            await self._enter_window(definition, batch.records[0])
            await self._deliver(definition, batch.records)
        elif not is_all:
            await asyncio.sleep(0)
        self._advance(max(position, shard_end) if is_all else position)
        if self._window is not None and self._window.is_overfull:
            await self._end_window(definition)
        return is_all

    async def _gather(self, settings: Settings, until: int) -> tuple[Batch, Read]:
        """From its first record on, a batch waits for its batching window or until it is full."""
        batch, now = Batch(settings), asyncio.get_running_loop().time
        read = partial(self._reader.changes, batch, settings, until, self._calls.counts)
        found = read(self._position)
        due = now() + (settings.batching_window_seconds if until == STAMPS else 0)
        if (
            batch.records
            and not batch.is_full
            and (left := self._called_at + GATHER_SECONDS - now()) > 0
        ):
            await asyncio.sleep(left)
            found = read(found.until)
        while batch.records and not batch.is_full and not (found.is_all and now() >= due):
            await (rest(self.news, due - now() + 0.001) if found.is_all else asyncio.sleep(0))
            if self.redefined.is_set():
                raise Outdated
            found = read(found.until)
        return batch, found

    async def _enter_window(self, definition: Definition, first: Record) -> None:
        if self._window is not None and not self._window.holds(first):
            await self._end_window(definition)
        if self._window is None and (seconds := definition.settings.tumbling_window_seconds):
            stream = arn.stream_arn(self.source.table().arn, self._trigger.stream_label or "")
            self._window = Window.of(first, seconds, stream)

    async def _end_window(self, definition: Definition) -> None:
        await self._deliver(definition, ())
        self._window = None
        self._advance(self._position)

    async def _deliver(self, definition: Definition, records: Sequence[Record]) -> None:
        """Until each is delivered or given up. Raises Outdated."""
        attempts = Attempts(records, definition.settings)
        age = definition.settings.record_age_seconds
        await until_durable(self.source.commit)
        while True:
            oldest = 0 if age == ENDLESS else stamp_at(self._milliseconds() - 1000 * age)
            given_up = attempts.older_than(oldest) if oldest else None
            given_up = given_up or attempts.note(await self._call(definition, attempts.records))
            if given_up is not None and given_up.records:
                await self._keep(given_up)
            if attempts.is_over:
                return
            if attempts.records:
                self._advance(attempts.records[0].stamp - 1)
            await self._pause(attempts.pause)

    async def _call(self, definition: Definition, records: Sequence[Record]) -> Outcome:
        calls, clock, event = self._calls, self._context.clock, Event(records, self._window)
        assert definition.target is not None
        async with self._context.turns.turn(definition.target, self._wait_for_turn):
            await self._confirm()
            if definition.target.limit is not None and self.redefined.is_set():
                raise Outdated  # It has changed, or was disabled, at the end of the wait.
            self._called_at = asyncio.get_running_loop().time()
            outcome = await self._context.call(definition, event, self._confirm)
        calls.called_at = clock.now()
        calls.counts[DELIVERED] += outcome.delivered
        calls.counts[SKIPPED] += outcome.skipped
        if self._window is not None and (outcome.done or outcome.problem is None):
            self._window.state = outcome.state
        if outcome.problem is None:
            self._problem = None
        else:
            calls.failed_at, calls.last_error = calls.called_at, outcome.problem
            calls.counts[ERRORS] += 1
            self._complain(outcome.problem, outcome.for_log)
        return outcome

    async def _wait_for_turn(self, problem: str | None) -> None:
        """Raises Outdated, NotLeading."""
        if not self.is_current():
            raise NotLeading
        if problem is not None:
            self._complain(problem)
        await self._pause(0)

    async def _confirm(self) -> None:
        await self.source.confirm()
        if not self.is_current():
            raise NotLeading

    async def _keep(self, given_up: GivenUp) -> None:
        """As dead letters. Raises Outdated."""
        counts, tables = self._calls.counts, self._context.dead_letters
        while (definition := (self._context.definitions or {}).get(self.uuid)) is not None:
            try:
                if definition.dead_letters == "ready":
                    await tables.put(self.source.table().name, self.uuid, given_up)
            except DynamoDBError as error:
                self._complain(f"The table for dead letters takes none: {error}")
            else:
                if definition.dead_letters != "absent":
                    is_kept = definition.dead_letters == "ready"
                    counts[DEAD_LETTERS if is_kept else DROPPED] += len(given_up.records)
                    self._problem = None
                    return
                self._problem = FOR_DEAD_LETTERS
            await self._pause(RETRY_SECONDS)
        raise Outdated

    async def _pause(self, seconds: float) -> None:
        """Within a batch. Raises Outdated, NotLeading."""
        self._note_if_due()
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self.redefined.wait()
        if self.redefined.is_set() or await self._pass_expired():
            raise Outdated

    async def _pass_expired(self) -> bool:
        """Count what has left the stream undelivered, and let it be trimmed. True: some has."""
        now, before = self._milliseconds(), self._position
        horizon, is_all = horizon_at(now - now % EXPIRY_MILLISECONDS), False
        while self._position < horizon and not is_all:
            (until, is_all), missed = self._reader.count(self._position, horizon)
            if is_all:
                until = max(until, self._reader.last_shard_end(horizon))
            else:
                await asyncio.sleep(0)
            if until > self._position:
                self._window = None
                self._advance(until)
                self._calls.counts[MISSED] += missed
        return self._position > before

    def _advance(self, position: int) -> None:
        self._position = max(self._position, position)
        if self._window is None:
            self._reached = replace(self._reached, delivered=self._position)

    def _note_if_due(self) -> None:
        """At once at the end of a shard: a partition that was split off may wait for it."""
        has_ended = self._noted.delivered < self._reader.last_shard_end(self._reached.delivered)
        now = asyncio.get_running_loop().time()
        if self._noted != self._reached:
            self._note_due = min(self._note_due, now + NOTE_SECONDS)
        if has_ended or now >= self._note_due:
            self.note()

    def _milliseconds(self) -> int:
        return int(self._context.clock.now() * 1000)

    def _complain(self, problem: str, for_log: str | None = None) -> None:
        logged = for_log or problem
        if self._problem is None and self._calls.last_logged != logged:
            logger.warning("trigger %s waits: %s (see `stator triggers`)", self.uuid, logged)
            self._calls.last_logged = logged
        self._problem = problem
