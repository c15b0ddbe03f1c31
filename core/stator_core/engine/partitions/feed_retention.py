"""Decides when a partition's shard is rolled, and how far its feed may be trimmed.

In a cluster the leader proposes what is decided here (`feed_maintenance.py`). In one process
`local/streams.py` carries it out at once. Invariant: nothing is trimmed that a stream still shows
or a feed consumer lacks. Without either, everything is.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

from stator_core.clock import stamp_at
from stator_core.engine.partitions.state import EXPIRIES, FeedCursor, PartitionState
from stator_core.limits import SHARD_ROLL_SECONDS
from stator_core.model.feeds import stream_shards
from stator_core.model.feeds.stream import horizon_at
from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.tables.description import moment_of

TRIM_STEP_MILLISECONDS: Final = 60_000  # the least that is worth a trim, unless a whole shard goes


def is_roll_due(shards: Shards, now_milliseconds: int) -> bool:
    """Return whether the open shard has lasted long enough to be closed.

    A new partition's first shard begins at timestamp 0, so its age is taken from the stream's
    label.
    """
    present = stream_shards.open_shard(shards)
    if present is not None and present.start == 0:
        began = int(moment_of(present.stream_label) * 1000)
        return now_milliseconds - began >= SHARD_ROLL_SECONDS * 1000
    return stream_shards.is_due(shards, stamp_at(now_milliseconds))


def first_needed(shards: Shards, cursors: Iterable[FeedCursor], now_milliseconds: int) -> int:
    """Return the first timestamp that a stream or a consumer needs. Without either, the present."""
    needed = [each.delivered + 1 for each in cursors if each.name != EXPIRIES]
    if shards:
        needed.append(horizon_at(now_milliseconds))
    return min(needed, default=stamp_at(now_milliseconds))


def trimmable_until(state: PartitionState, now_milliseconds: int) -> int:
    """Return the timestamp below which a leader may trim its feed, which is the present at most."""
    needed = first_needed(state.shards, state.cursors, now_milliseconds)
    return min(needed, stamp_at(now_milliseconds))


def is_trim_due(shards: Shards, trimmed: int, until: int, oldest: Callable[[], int | None]) -> bool:
    """Return whether trimming the feed from `trimmed` up to `until` is worth a write.

    `oldest` returns the timestamp of the first remaining record, or None. It is called only if
    needed.
    """
    if until <= trimmed:
        return False
    if stream_shards.trimmed(shards, until) != shards:
        return True
    if until - trimmed < stamp_at(TRIM_STEP_MILLISECONDS):
        return False
    first = oldest()
    return first is not None and first < until
