"""Limits a shard to two readers at a time, and throttles a third. Only `--strict` does that.

In: the shard, the reader and the time of each GetRecords. Out: whether it may read now. Called by
whoever answers GetRecords, which keeps one `ShardReaders`.

A reader is everybody who goes on from one iterator; its number says when it began. DynamoDB counts
processes, which no server can see. So a reader counts as active that has asked for records
twice within the last second, and it counts against those that began before its last call. Two count
together only if their calls have crossed. Who reads once in a while, or one after the other, is
never refused.
Source: AWS Developer Guide, "Change data capture for DynamoDB Streams": no more than two processes
should read from a shard at the same time, more can be throttled.
"""

from __future__ import annotations

from itertools import accumulate
from typing import Final, NamedTuple

from stator_core.errors import LimitExceededException
from stator_core.limits import SHARD_READERS_MAX

WINDOW_MILLISECONDS: Final = 1_000
SHARDS_KEPT_MAX: Final = 10_000  # beyond that the oldest are forgotten
# AWS's own description of the error, in its model of the API. GetRecords has no other for this,
# and the Kinesis adapter for DynamoDB Streams takes it for a throttle and tries again.
TOO_MANY: Final = "Too many operations for a given subscriber."


class _Reading(NamedTuple):
    """One reader's calls: the numbers of its first and last, the times of its last two."""

    first_call: int
    last_call: int
    last: int
    before: int | None


class ShardReaders:
    """The readers of a moment, by shard."""

    def __init__(self) -> None:
        self._reads: dict[str, dict[int, _Reading]] = {}  # by shard and reader
        self._calls = 0

    def note(self, shard: str, reader: int, began: int, now: int) -> None:
        """Note that a reader, which began at `began`, asks for records now. Both are milliseconds.

        Raises LimitExceededException where two others are reading the shard.
        """
        since = now - WINDOW_MILLISECONDS
        reads = {
            each: reading
            for each, reading in self._reads.pop(shard, {}).items()
            if since < reading.last <= now
        }
        self._reads[shard] = reads  # As the newest.
        if len(self._reads) > SHARDS_KEPT_MAX:
            del self._reads[next(iter(self._reads))]
        others = [
            its
            for each, its in reads.items()
            if each != reader and its.before is not None and its.before > since and its.last > began
        ]
        if _most_at_once(others) >= SHARD_READERS_MAX:
            raise LimitExceededException(TOO_MANY)
        self._calls = call = self._calls + 1
        own = reads.get(reader)
        first, before = (call, None) if own is None else (own.first_call, own.last)
        reads[reader] = _Reading(first, call, now, before)


def _most_at_once(readings: list[_Reading]) -> int:
    """Return the most readers that were between their first and last call at one moment."""
    come = [(each.first_call, 1) for each in readings]
    gone = [(each.last_call, -1) for each in readings]
    return max(accumulate(step for _, step in sorted(come + gone)), default=0)
