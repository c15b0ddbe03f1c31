"""Reads a led partition's changes and items for a consumer, without holding up its clients.

    changes = await reader.changes(after, limit)
    batch = [change_format.decode(key, value) async for key, value in changes]
    ...  # deliver it, and go on behind `changes.until`

A portion is a snapshot, taken in the loop iteration in which `changes` or `items` returns. So what
the caller asks of the source before it next awaits anything belongs to that snapshot. A portion
gives only what is durable. Threads load what is not in memory, and the caller's work on a backlog
is done in the scheduler's slices. Reading raises NotLeading and StorageFailed, or fails as a write
does.
"""

from __future__ import annotations

import asyncio
import itertools
import math
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from typing import Final, NamedTuple

from stator_core.engine.partitions.feed_position import Pace
from stator_core.engine.partitions.state import place_key
from stator_core.engine.scheduling import WorkClass
from stator_core.model.feeds.stream import STAMPS
from stator_core.model.formats.change_format import feed_bounds, stamp_of
from stator_core.model.sizes import LARGE_VALUE_BYTES
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.disk_reads.background import STEP_BYTES, load_range
from stator_node.engine.feeds.batch_memory import BatchMemory
from stator_node.engine.feeds.feed_reading import FeedEntry, entries_of, first_stamp, last_stamp
from stator_node.engine.feeds.sources import Source, until_durable
from stator_node.interfaces import Family
from stator_node.scheduler import running_scheduler

TURN_ENTRIES: Final = 128
RUN_ENTRIES: Final = 16
ENTRY_BYTES: Final = 2 << 10  # In an iteration, a larger entry counts as several.
FILL_SECONDS_MAX: Final = 0.5  # for one portion of items, because changes wait meanwhile


class Limit(NamedTuple):
    """A portion ends once it has given this many `entries`, or at least `size` bytes."""

    entries: float = math.inf
    size: float = math.inf


class FeedReader:
    """One consumer's reads.

    Outside slices, it reads `turn_entries` in each iteration of the loop.
    """

    def __init__(self, source: Source, turn_entries: int = TURN_ENTRIES) -> None:
        self.source = source
        self.pace = Pace()
        self.memory: BatchMemory | None = None  # With it, portions may end before their limit.
        self._turn_entries = turn_entries
        self._in_this_turn = 0

    async def changes(self, after: int, limit: Limit, until: int = STAMPS) -> Changes:
        """Return the changes with after < timestamp <= until."""
        start, end = feed_bounds(self.source.partition_id, after, max(after, until) + 1)
        if not self.pace.is_current(after, asyncio.get_running_loop().time()):
            await load_range(self.source.commit.store, "changes", start, end)
        # The store of a replica that has gone or is being rebuilt may lack changes.
        if not self.source.is_led():
            raise NotLeading
        return Changes(self, start, end, limit, after)

    async def items(self, start: bytes, limit: Limit, *, is_urgent: bool = False) -> Items:
        """Return the items from a key on. With `is_urgent` they do not wait for the scheduler."""
        await load_range(self.source.commit.store, "items", start, self.items_end())
        # The end is asked for again, because the partition may have split meanwhile.
        return Items(self, start, self.items_end(), limit, is_urgent=is_urgent)

    def items_end(self) -> bytes:
        return place_key(self.source.table().identifier, self.source.held()[1])

    def first_stamp(self, after: int) -> int:
        """Return the timestamp of the first change after this one, or 0."""
        return first_stamp(self.source.commit.store, self.source.partition_id, after) or 0

    def last_stamp(self, after: int, until: int = STAMPS) -> int:
        """Return the last timestamp with after < timestamp <= until, or else `after`."""
        store, partition_id = self.source.commit.store, self.source.partition_id
        return last_stamp(store, partition_id, after, until + 1) or after

    def is_turn_used_up(self, size: int, entries: int) -> bool:
        """Count entries read outside slices. Return whether this iteration's share is used up."""
        if not self._in_this_turn:
            asyncio.get_running_loop().call_soon(self._begin_turn)
        self._in_this_turn += entries * (1 + size // ENTRY_BYTES)
        return self._in_this_turn > self._turn_entries

    def _begin_turn(self) -> None:
        self._in_this_turn = 0


class Portion(ABC):
    """A snapshot to iterate over once. An entry counts as taken only when the next is asked for.

    So a caller whose batch has no room for an entry breaks off, and gets it again next time.
    `is_all` says that every entry of the snapshot was taken.
    """

    def __init__(
        self, reader: FeedReader, family: Family, start: bytes, end: bytes, limit: Limit
    ) -> None:
        store = reader.source.commit.store
        self.entries: Iterator[FeedEntry] = iter(())
        if start < end:
            self.entries = entries_of(store.cursor(family, start, end))
        self.is_all = False
        self._reader = reader
        self._family = family
        self._end = end
        self._limit = limit
        self._now = asyncio.get_running_loop().time
        self._given = self._taken = b""  # the last keys
        self._count = self._size = 0
        self._held_before = 0 if reader.memory is None else reader.memory.size
        self._load_at = STEP_BYTES // 2  # by `_size`

    @property
    def is_untouched(self) -> bool:
        """Whether it has entries, and none was taken."""
        return not (self.is_all or self._taken)

    def __aiter__(self) -> _Iteration:
        """Hand the cursor to the iteration, so that it is not kept while a batch is delivered.

        Delivery may take hours, and RocksDB can neither delete files nor reopen under a cursor.
        """
        entries = self.entries
        del self.entries
        return _Iteration(self, entries)

    async def take_all(self, size_of: Callable[[bytes, bytes], int]) -> tuple[list[FeedEntry], int]:
        """Return all entries, and the sum of their `size_of`.

        This is faster than iterating, because it may wait only between runs of entries.
        """
        entries, taken, total, steps = self.__aiter__().entries, [], 0, 1
        with suppress(StopAsyncIteration):
            while True:
                taken.append(await self._next(entries, steps))
                count, size = self._count, self._size
                count_max = min(self._limit.entries, count + RUN_ENTRIES)
                size_max = min(self._limit.size, size + RUN_ENTRIES * ENTRY_BYTES)
                while count < count_max and size < size_max and (entry := next(entries, None)):
                    taken.append(entry)
                    count, size = count + 1, size + len(entry[0]) + len(entry[1])
                steps = 1 + count - self._count
                total += sum(itertools.starmap(size_of, taken[-steps:]))
                self._given, self._count, self._size = taken[-1][0], count, size
        return taken, total

    async def _next(self, entries: Iterator[FeedEntry], steps: int = 1) -> FeedEntry:
        """Return the next entry. `steps` is how many were given since the last call."""
        if not self._count:
            await until_durable(self._reader.source.commit)
        self._taken = self._given
        entry = next(entries, None)
        if entry is None:
            self._reach_end()
            raise StopAsyncIteration
        if self._count and self._is_full():
            raise StopAsyncIteration
        key, size = entry[0], len(entry[0]) + len(entry[1])
        if self._size >= self._load_at:
            memory = self._reader.memory
            if memory is not None and not memory.hold(self._held_before + self._size):
                raise StopAsyncIteration
            self._load_at = self._size + STEP_BYTES // 2
            await load_range(self._reader.source.commit.store, self._family, key, self._end)
        if size > LARGE_VALUE_BYTES:
            await running_scheduler().long_step()
        elif not self._is_due(key):
            await running_scheduler().give_way(WorkClass.FEEDS, steps)
        elif self._reader.is_turn_used_up(size, steps):
            await asyncio.sleep(0)
        self._given, self._count, self._size = key, self._count + 1, self._size + size
        return entry

    def _is_full(self) -> bool:
        return self._count >= self._limit.entries or self._size >= self._limit.size

    def _reach_end(self) -> None:
        self.is_all = True

    @abstractmethod
    def _is_due(self, key: bytes) -> bool:
        """Return whether to give this entry at once, instead of in a scheduler's slice."""


class _Iteration(NamedTuple):
    portion: Portion
    entries: Iterator[FeedEntry]

    def __aiter__(self) -> _Iteration:
        return self

    def __anext__(self) -> Awaitable[FeedEntry]:
        return self.portion._next(self.entries)


class Changes(Portion):
    """Records of the feed, in the order of their timestamps."""

    def __init__(
        self, reader: FeedReader, start: bytes, end: bytes, limit: Limit, after: int
    ) -> None:
        super().__init__(reader, "changes", start, end, limit)
        self._after = after
        reader.pace.begin(self._now())

    @property
    def until(self) -> int:
        """The timestamp up to which all changes were taken."""
        return stamp_of(self._taken) if self._taken else self._after

    def _is_due(self, key: bytes) -> bool:
        return self._reader.pace.is_due(stamp_of(key), self._now())

    def _reach_end(self) -> None:
        super()._reach_end()
        self._reader.pace.catch_up(self.until, self._now())


class Items(Portion):
    """Stored items, in the order of their keys."""

    def __init__(
        self, reader: FeedReader, start: bytes, end: bytes, limit: Limit, *, is_urgent: bool
    ) -> None:
        super().__init__(reader, "items", start, end, limit)
        self._start = start
        self._is_urgent = is_urgent
        self._ends_at = self._now() + FILL_SECONDS_MAX

    @property
    def following(self) -> bytes | None:
        """The key to go on from, or None if there are no more items."""
        if self.is_all:
            return None
        return self._taken + b"\x00" if self._taken else self._start

    def _is_due(self, key: bytes) -> bool:
        return self._is_urgent

    def _is_full(self) -> bool:
        return super()._is_full() or self._now() > self._ends_at
