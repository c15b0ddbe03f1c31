"""The feed consumer: follows one partition's changes for one target, while this process leads it.

    class Printer(BatchConsumer):
        async def take_changes(self, changes: Changes) -> None:
            await send([change_format.decode(*each) async for each in changes])

        async def take_items(self, items: Items) -> None:
            await send([item_format.payload_of(*each) async for each in items])

    def wake(source: Source) -> None:
        consumers.wake(source, name, partial(Printer, source))

    led_partitions.watch(lambda table: table.is_printed, wake, outlasts_table=False)

The partition's state must have a cursor of that name (`partitions/changes.py` in the core), which
keeps the feed from being trimmed. docs/design/change-feed.md has the reasons.
"""

from __future__ import annotations

import asyncio
import logging
import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterator
from typing import Final, Self

from stator_core.engine.partitions.feed_position import Position
from stator_core.engine.partitions.state import FeedCursor
from stator_core.errors import DynamoDBError
from stator_core.model.formats.change_format import ChangeDamaged
from stator_core.model.formats.item_format import Damaged
from stator_node import periodic
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.batch_memory import BatchMemory
from stator_node.engine.feeds.fill_turns import FillTurns
from stator_node.engine.feeds.portions import (
    TURN_ENTRIES,
    Changes,
    FeedReader,
    Items,
    Limit,
    Portion,
)
from stator_node.engine.feeds.sources import Source, settle
from stator_node.interfaces import StorageDamaged, StorageFailed
from stator_node.pending import doubling_pauses, rest

logger = logging.getLogger(__name__)

RESTART_SECONDS = 2.0  # after an unexpected error
IDLE_SECONDS: Final = 60.0  # An idle consumer notices a lost lead at most this late.


class NotTaken(Exception):
    """The target has not taken a batch. The consumer tries again, and reports no problem."""


class Consumer(ABC):
    """Keeps a position, wakes, retries and repairs. A subclass says what a step is.

    The promise: the target gets every durable change at least once, in the order of the feed,
    through crashes, elections, splits and moves. No client's write waits for it.

    It holds because the position moves only behind what the target has taken, the stored cursor
    follows the position, and the feed is trimmed only behind that cursor. A successor begins there,
    so it repeats up to `save_seconds` of changes. A split leaves older changes in the left half.

    What would break it: moving the position before the target has answered, or hiding a failure
    from `run`. A deposed leader may still be sending, and the right half of a split may overtake
    the left. A target that cannot bear that must call `source.confirm` before each request, and
    wait for the parent that `feed_position.split_ahead` names, as triggers do.
    """

    save_seconds = 1.0
    retry_seconds = 0.05, 1.0  # The pause after a failure doubles from the first to the second.
    turn_entries = TURN_ENTRIES  # Raise it where an entry takes only a few microseconds.
    damage = "The table's data is damaged"

    def __init__(self, source: Source, cursor: FeedCursor) -> None:
        self.source = source
        self.name = cursor.name
        self.position = Position(cursor, self.save_seconds)
        self.reader = FeedReader(source, self.turn_entries)
        self.memory = self.reader.memory = BatchMemory()
        self.news = asyncio.Event()
        self.problem: str | None = None  # why it makes no progress
        self.now = asyncio.get_running_loop().time
        self._is_settled = False
        self._is_retired = False

    @abstractmethod
    async def step(self) -> None:
        """Deliver something and move the position, or `rest`."""

    async def run(self) -> None:
        """Take steps, with backoff after failures, until the consumer is no longer current."""
        pauses = doubling_pauses(*self.retry_seconds)
        while self.is_current():
            # Cleared before the step reads, so that a write after its snapshot ends its rest.
            self.news.clear()
            try:
                self.save_cursor_if_due()
                await self.step()
                pauses = doubling_pauses(*self.retry_seconds)
                continue
            except NotLeading, NotTaken:
                pass
            except (Damaged, ChangeDamaged, StorageDamaged) as error:
                self.complain(f"{self.damage}: {error}")
                self.source.repair(error)
            except (DynamoDBError, StorageFailed) as error:
                self.complain(str(error))
            finally:
                self.memory.hold(0)
            await asyncio.sleep(next(pauses))

    def is_current(self) -> bool:
        """Return whether its term of leadership lasts, and the partition still has its cursor."""
        if self._is_retired:
            return False
        return self.source.is_led() and self.source.cursor(self.name) is not None

    async def rest(self, seconds: float = math.inf, until: asyncio.Event | None = None) -> None:
        """Wait for changes or for another event, but only until the cursor is due to be stored."""
        await rest(until or self.news, self.seconds_to_rest(seconds))

    def seconds_to_rest(self, seconds: float) -> float:
        to_save = self.position.seconds_to_save(self.now(), self.source.shards()) + 0.001
        return min(seconds, to_save, IDLE_SECONDS)

    async def await_earlier_writes(self) -> None:
        """Before items are read: a write from before the consumer may have no entry in the feed."""
        if not self._is_settled:
            await settle(self.source.commit)
            self._is_settled = True

    def save_cursor_if_due(self) -> None:
        if not self.position.seconds_to_save(self.now(), self.source.shards()):
            self.save_cursor()

    def save_cursor(self) -> None:
        """Store the cursor. Raises NotLeading, StorageFailed."""
        if not (self.position.is_saved or self._is_retired):  # Its name may be a successor's.
            self.position.begin_save(self.now())
            self.source.save_cursor(self.position.reached)
            self.position.end_save()

    def complain(self, problem: str) -> None:
        if self.problem is None:
            logger.error("partition %d, %s: %s", self.source.partition_id, self.name, problem)
        self.problem = problem

    def interrupt(self) -> None:
        """Wake the consumer, so that it checks whether it is still current."""
        self.news.set()

    def retire(self) -> None:
        """Have it end after its step, even if a cursor of its name comes back before that.

        A successor may wait for its end, and would otherwise wait for ever.
        """
        self._is_retired = True
        self.interrupt()

    def waits_for(self, former: Self) -> bool:
        """Return whether to start only after `former`, which is no longer current, has ended."""
        return False


class BatchConsumer(Consumer):
    """Hands over one batch after another. If `take_…` raises, the batch is read and given again.

    While the items that were there before the consumer are not all delivered, batches of changes
    and of items take turns. So the target must keep the newer of two states of an item.
    """

    limit = Limit(64, 2 << 20)
    gather_seconds = 0.0  # from one batch to the next, unless the first was full
    saves_at_rest = False  # True if something waits to see the cursor reach the feed's end.

    def __init__(self, source: Source, cursor: FeedCursor, turns: FillTurns | None = None) -> None:
        """With `turns`, its backfill takes turns with other partitions'. Changes never wait."""
        super().__init__(source, cursor)
        self._turns = turns or FillTurns()

    @abstractmethod
    async def take_changes(self, changes: Changes) -> None:
        """Iterate over the changes, and return once the target has all that were taken."""

    @abstractmethod
    async def take_items(self, items: Items) -> None:
        """Iterate over the items, and return once the target has all that were taken."""

    async def read_items(self, start: bytes, *, is_urgent: bool) -> Items:
        return await self.reader.items(start, self.limit, is_urgent=is_urgent)

    async def fill(self, start: bytes, *, is_urgent: bool) -> bytes | None:
        """Deliver some items from this key on. Return the next key, or None at the end."""
        items = await self.read_items(start, is_urgent=is_urgent)
        await self.take_items(items)
        _check_taken(items)
        return items.following

    async def run(self) -> None:
        try:
            await super().run()
        finally:
            self._turns.leave(self.name, self.news)

    async def step(self) -> None:
        position, began_at = self.position, self.now()
        changes = await self.reader.changes(position.delivered, self.limit)
        await self.take_changes(changes)
        _check_taken(changes)
        position.advance(changes.until)
        has_more_items = False
        if (start := position.fill_at) is not None and self._turns.is_turn(self.name, self.news):
            # While changes pile up, items do not wait for slices: the changes would wait too.
            position.fill(await self.fill(start, is_urgent=not changes.is_all))
            if not (has_more_items := position.fill_at is not None):
                self._turns.leave(self.name, self.news)
        self.problem = None
        self.memory.hold(0)
        if changes.is_all and not has_more_items:
            if (left := began_at + self.gather_seconds - self.now()) > 0:
                await asyncio.sleep(left)
            if not self.news.is_set():
                if self.saves_at_rest:
                    self.save_cursor()
                await self.rest()


def _check_taken(portion: Portion) -> None:
    """Raise NotTaken if nothing was taken: without its pause, the consumer would spin."""
    if portion.is_untouched:
        raise NotTaken


class Consumers[C: Consumer]:
    """Runs one process's consumers of a kind. One that a bug has ended restarts when woken."""

    def __init__(self) -> None:
        self._newest: dict[int, dict[str, C]] = {}  # by partition and name
        self._restarts: dict[tuple[int, str], asyncio.TimerHandle] = {}
        self._tasks: dict[C, asyncio.Task[None]] = {}

    def __iter__(self) -> Iterator[C]:
        """Iterate over all running consumers, also those that are no longer current."""
        return iter(self._tasks)

    def get(self, partition_id: int, name: str) -> C | None:
        of_partition = self._newest.get(partition_id)
        return None if of_partition is None else of_partition.get(name)

    def of(self, partition_id: int) -> Collection[C]:
        """Return a partition's newest consumer of each name."""
        of_partition = self._newest.get(partition_id)
        return () if of_partition is None else of_partition.values()

    def wake(self, source: Source, name: str, make: Callable[[FeedCursor], C]) -> None:
        """Wake or start a consumer, because its led partition has changes or a new description."""
        running = self.get(source.partition_id, name)
        if running is not None and running.is_current():
            running.news.set()
        elif (cursor := source.cursor(name)) is not None:
            self._start(make(cursor), make)

    def stop(self) -> None:
        for task in self._tasks.values():
            task.cancel()
        for timer in self._restarts.values():
            timer.cancel()

    def _start(self, consumer: C, make: Callable[[FeedCursor], C]) -> None:
        partition_id, name = consumer.source.partition_id, consumer.name
        newest = self._newest.setdefault(partition_id, {})
        former = [each for each in newest.values() if not each.is_current()]
        for each in former:
            each.retire()
        awaited = [self._tasks[each] for each in former if consumer.waits_for(each)]

        async def run() -> None:
            if awaited:
                await asyncio.wait(awaited)
            await consumer.run()

        def ended(task: asyncio.Task[None]) -> None:
            del self._tasks[consumer]
            if newest.get(name) is consumer:
                del newest[name]
                if not newest:
                    del self._newest[partition_id]
            if not task.cancelled() and (error := task.exception()):
                periodic.report(f"the consumer {name} of partition {partition_id}", error)
                if (partition_id, name) in self._restarts:
                    self._restarts[partition_id, name].cancel()
                timer = asyncio.get_running_loop().call_later(RESTART_SECONDS, restart)
                self._restarts[partition_id, name] = timer

        def restart() -> None:
            """Begin again at the stored cursor, also if no write wakes the partition."""
            del self._restarts[partition_id, name]
            if consumer.is_current():
                self.wake(consumer.source, name, make)

        newest[name] = consumer
        self._tasks[consumer] = asyncio.get_running_loop().create_task(run())
        self._tasks[consumer].add_done_callback(ended)
