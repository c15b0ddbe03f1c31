"""Decides for a feed consumer when its cursor is stored, whom it waits for, and how fast it reads.

`feeds/consumer.py` and `feeds/portions.py` in the node carry it out. Times are seconds of a
monotonic clock, so a wall clock that jumps changes nothing here.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import replace
from typing import Final, NamedTuple

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions.state import FeedCursor
from stator_core.model.feeds.stream import STAMPS
from stator_core.model.feeds.stream_shards import Shards, partition_of
from stator_core.model.tables.table import Table

# A consumer that had read everything so recently is current. The archive reads every two seconds.
CURRENT_SECONDS: Final = 3.0


class Position:
    """A consumer's position, and how much of it is *saved*: stored in the log for a successor.

    A save costs a log entry, so it follows the position by `save_seconds`. At the end of a shard it
    is due at once, because a partition that was split off there may wait for it.
    """

    def __init__(self, saved: FeedCursor, save_seconds: float) -> None:
        self.reached = self._saved = saved
        self._save_seconds = save_seconds
        self._save_at = math.inf
        self._has_tried = False  # to save the position, without success so far

    @property
    def delivered(self) -> int:
        return self.reached.delivered

    @property
    def fill_at(self) -> bytes | None:
        """The key at which the backfill of earlier items goes on, or None if it is done."""
        return None if self.reached.filled is None else bytes.fromhex(self.reached.filled)

    @property
    def is_saved(self) -> bool:
        return self.reached == self._saved

    def advance(self, stamp: int) -> None:
        """Record that all changes up to `stamp` are delivered."""
        if stamp > self.reached.delivered:
            self.reached = FeedCursor(self.reached.name, stamp, self.reached.filled)

    def fill(self, following: bytes | None) -> None:
        """Record that the backfill has delivered all items below a key, or with None all items."""
        self.reached = replace(self.reached, filled=None if following is None else following.hex())

    def seconds_to_save(self, now: float, shards: Shards) -> float:
        """Return the seconds until a save is due, counted from the first call after a move."""
        if self.is_saved:
            return math.inf
        self._save_at = min(self._save_at, now + self._save_seconds)
        if not self._has_tried and self._saved.delivered < last_shard_end(shards, self.delivered):
            return 0.0
        return max(0.0, self._save_at - now)

    def save_by(self, deadline: float) -> None:
        """Make the next save due at `deadline` at the latest."""
        self._save_at = min(self._save_at, deadline)

    def begin_save(self, now: float) -> None:
        """Begin a save. If `end_save` does not follow, the retry waits and delivery goes on."""
        self._save_at, self._has_tried = now + self._save_seconds, True

    def end_save(self) -> None:
        self._saved, self._save_at, self._has_tried = self.reached, math.inf, False


class Split(NamedTuple):
    """The split that made a partition. Changes before `stamp` are in the parent's feed."""

    parent_id: int
    stamp: int


def split_ahead(shards: Shards, partition_id: int, cursor: int) -> Split | None:
    """Return the split that began a consumer's shards here, until `cursor` passes it."""
    first = shards[0] if shards else None
    if first is None or first.parent_id is None or cursor > first.start:
        return None
    parent_id = partition_of(first.parent_id)
    return None if parent_id == partition_id else Split(parent_id, first.start)


def streams_awaiting_items(table: Table, cursors: Iterable[FeedCursor]) -> set[str | None]:
    """Return the labels of the streams whose triggers have existing items left to send.

    A trigger that follows the feed does not count, because it always has an open shard.
    """
    filling = [each.name for each in cursors if each.filled is not None]
    return {
        trigger.stream_label
        for trigger in table.triggers
        if not trigger.follows_feed
        and any(name.startswith(trigger.consumer_prefix) for name in filling)
    }


def owes_items_of_ended_stream(table: Table, cursors: Iterable[FeedCursor]) -> bool:
    """Return whether a partition must not split, because its child would skip existing items.

    The child gets no shard of an ended stream. Without one it can neither make that stream's
    records, nor wait for its parent's older changes.
    """
    current = table.latest_stream_label if table.stream_view is not None else None
    return any(label != current for label in streams_awaiting_items(table, cursors))


def last_shard_end(shards: Shards, until: int = STAMPS) -> int:
    """Return the greatest timestamp up to `until` at which a shard has ended, or 0."""
    return max((each.end for each in shards if each.end and each.end <= until), default=0)


class Pace:
    """Decides which changes a consumer must read now, if it is not to fall further behind.

    The *due* changes are the oldest ones, spanning as much time as has passed since the last read.
    They do not wait for the scheduler, or writers could outrun the consumer's share. The rest is
    backlog, and a consumer that is current has none.
    """

    def __init__(self, current_seconds: float = CURRENT_SECONDS) -> None:
        """`current_seconds` must exceed the usual pause between the consumer's reads."""
        self._current_seconds = current_seconds
        self._read_at = self._since = self._caught_up_at = -math.inf
        self._caught_up_to = STAMPS
        self._oldest: int | None = None  # in milliseconds

    def is_current(self, after: int, now: float) -> bool:
        """Return whether all changes after the timestamp `after` were written a moment ago."""
        return after >= self._caught_up_to and now - self._caught_up_at < self._current_seconds

    def begin(self, now: float) -> None:
        """Begin a read. A long pause before it makes no more than `current_seconds` due."""
        self._since, self._oldest = max(self._read_at, now - self._current_seconds), None

    def is_due(self, stamp: int, now: float) -> bool:
        """Return whether a change is due. Call it for each change of the read, in order."""
        written_at, self._read_at = milliseconds_of(stamp), now
        if self._oldest is None:
            self._oldest = written_at
        return written_at - self._oldest <= 1000 * (now - self._since)

    def catch_up(self, stamp: int, now: float) -> None:
        """Record that the read has found nothing after `stamp`."""
        self._caught_up_to, self._caught_up_at, self._read_at = stamp, now, -math.inf
