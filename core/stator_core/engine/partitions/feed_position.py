"""Decides for a feed consumer when its cursor is stored, whom it waits for, and how fast it reads.

`feeds/consumer.py` and `feeds/portions.py` in the node carry it out. Times are seconds of a
monotonic clock, so a wall clock that jumps changes nothing here.
"""

from __future__ import annotations

import math
from dataclasses import replace
from typing import Final, NamedTuple

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions.state import FeedConsumer
from stator_core.model.feeds.stream import STAMPS
from stator_core.model.feeds.stream_shards import Shards, partition_of

# A consumer that had read everything so recently is current. The archive reads every two seconds.
CURRENT_SECONDS: Final = 3.0


class Position:
    """How far a consumer has come, and how much of that is noted, that is, stored for a successor.

    A note costs a log entry, so it follows the position by `note_seconds`. At the end of a shard it
    is due at once, because a partition that was split off there may wait for it.
    """

    def __init__(self, noted: FeedConsumer, note_seconds: float) -> None:
        self.reached = self._noted = noted
        self._note_seconds = note_seconds
        self._note_at = math.inf
        self._has_tried = False  # and failed

    @property
    def delivered(self) -> int:
        return self.reached.delivered

    @property
    def fill_at(self) -> bytes | None:
        """The key from which the items that were there before are still to be delivered."""
        return None if self.reached.filled is None else bytes.fromhex(self.reached.filled)

    @property
    def is_noted(self) -> bool:
        return self.reached == self._noted

    def advance(self, stamp: int) -> None:
        """All changes up to this stamp are delivered."""
        if stamp > self.reached.delivered:
            self.reached = FeedConsumer(self.reached.name, stamp, self.reached.filled)

    def fill(self, following: bytes | None) -> None:
        """All items below this key are delivered. None: all items are."""
        self.reached = replace(self.reached, filled=None if following is None else following.hex())

    def seconds_to_note(self, now: float, shards: Shards) -> float:
        """0: a note is due. The time counts from the first call after the position has moved."""
        if self.is_noted:
            return math.inf
        self._note_at = min(self._note_at, now + self._note_seconds)
        if not self._has_tried and self._noted.delivered < last_shard_end(shards, self.delivered):
            return 0.0
        return max(0.0, self._note_at - now)

    def begin_note(self, now: float) -> None:
        """If `end_note` does not follow, the next try waits, and delivery goes on meanwhile."""
        self._note_at, self._has_tried = now + self._note_seconds, True

    def end_note(self) -> None:
        self._noted, self._note_at, self._has_tried = self.reached, math.inf, False


class Split(NamedTuple):
    """The changes before `stamp` of a partition's items are in the feed of `parent_id`."""

    parent_id: int
    stamp: int


def split_ahead(shards: Shards, label: str | None, partition_id: int, cursor: int) -> Split | None:
    """The split that began a partition's part of the stream `label`, until a cursor passes it."""
    first = next((each for each in shards if each.label == label), None)
    if first is None or first.parent_id is None or cursor > first.start:
        return None
    parent_id = partition_of(first.parent_id)
    return None if parent_id == partition_id else Split(parent_id, first.start)


def last_shard_end(shards: Shards, until: int = STAMPS) -> int:
    """The greatest stamp up to `until` at which a shard has ended. 0: none has."""
    return max((each.end for each in shards if each.end and each.end <= until), default=0)


class Pace:
    """Tells which changes a consumer must read now, if it is not to fall further behind.

    Those are due: from the oldest on, as many as were written in the time that has passed since
    its last read. They do not wait for the scheduler, or writers could outrun the consumer's share.
    The rest is backlog. A consumer that is current has none.
    """

    def __init__(self) -> None:
        self._read_at = self._since = self._caught_up_at = -math.inf
        self._caught_up_to = STAMPS
        self._oldest: int | None = None  # in milliseconds

    def is_current(self, after: int, now: float) -> bool:
        """Whether all changes behind this stamp were written a moment ago."""
        return after >= self._caught_up_to and now - self._caught_up_at < CURRENT_SECONDS

    def begin(self, now: float) -> None:
        """A read begins. A long pause before it earns no more than CURRENT_SECONDS."""
        self._since, self._oldest = max(self._read_at, now - CURRENT_SECONDS), None

    def is_due(self, stamp: int, now: float) -> bool:
        """Call it for each change of the read, in order."""
        written_at, self._read_at = milliseconds_of(stamp), now
        if self._oldest is None:
            self._oldest = written_at
        return written_at - self._oldest <= 1000 * (now - self._since)

    def catch_up(self, stamp: int, now: float) -> None:
        """The read has found nothing behind this stamp."""
        self._caught_up_to, self._caught_up_at, self._read_at = stamp, now, -math.inf
