"""What is due for a feed at a time: shards are rolled, and nothing is trimmed that is needed."""

from __future__ import annotations

from dataclasses import replace

import pytest

from stator_core.clock import stamp_at
from stator_core.engine.partitions.descriptor import WHOLE_SPACE, new_partition
from stator_core.engine.partitions.feed_retention import is_roll_due, is_trim_due, trimmable_until
from stator_core.engine.partitions.state import (
    EXPIRIES,
    FeedCursor,
    PartitionState,
    index_consumer,
)
from stator_core.model.feeds import stream_shards
from stator_core.model.feeds.stream import horizon_at
from stator_core.model.feeds.stream_shards import Shards
from support.engine.partition_states import MUSIC, described, streaming
from support.requests.small_stream import LABEL, NOW, music

HOUR = 3_600_000
MINUTE = 60_000


def state(*cursors: FeedCursor, shards: Shards = (), trimmed: int = 0) -> PartitionState:
    descriptor = new_partition(7, "Music", 7, WHOLE_SPACE, ("n1",))
    return PartitionState(descriptor, music(), shards, cursors, trimmed)


def opened(start: int) -> Shards:
    return stream_shards.opened((), 7, LABEL, "NEW_IMAGE", start)


@pytest.mark.parametrize("start", [0, stamp_at(NOW)])
def test_a_shard_is_rolled_four_hours_after_it_began(start: int) -> None:
    """The first shard of a new partition begins at 0, in the millisecond of its label."""
    shards = opened(start)
    began = NOW + (125 if start == 0 else 0)
    assert not is_roll_due(shards, began + 4 * HOUR - 1)
    assert is_roll_due(shards, began + 4 * HOUR)
    assert not is_roll_due(stream_shards.closed(shards, start + 1), began + 9 * HOUR)
    assert not is_roll_due((), began)


def test_a_stream_keeps_a_day_and_an_index_what_it_has_not_stored() -> None:
    now = NOW + 30 * HOUR
    behind = FeedCursor(index_consumer(8), stamp_at(NOW) + 5)
    shards = opened(stamp_at(NOW))
    assert trimmable_until(state(shards=shards), now) == horizon_at(now) == stamp_at(NOW + 6 * HOUR)
    assert trimmable_until(state(behind, shards=shards), now) == stamp_at(NOW) + 6
    near = replace(behind, delivered=stamp_at(now))
    assert trimmable_until(state(near, shards=shards), now) == horizon_at(now)


def test_without_a_stream_the_indexes_alone_are_waited_for() -> None:
    one = FeedCursor(index_consumer(8), stamp_at(NOW) + 5)
    other = FeedCursor(index_consumer(9), stamp_at(NOW) + 3)
    assert trimmable_until(state(one, other), NOW + HOUR) == stamp_at(NOW) + 4
    # What follows from the items by another way does not read the feed.
    assert trimmable_until(state(FeedCursor(EXPIRIES, 1)), NOW) == stamp_at(NOW)
    assert trimmable_until(state(), NOW) == stamp_at(NOW)
    assert trimmable_until(state(one), NOW) == stamp_at(NOW)


def test_trimming_is_due_for_a_whole_shard_or_for_a_minute_of_records() -> None:
    start = stamp_at(NOW)
    shards = stream_shards.rolled(opened(start), 7, start + 100)
    assert is_trim_due(shards, 0, start + 100, unasked)
    rest, until = stream_shards.trimmed(shards, start + 100), start + 100
    assert not is_trim_due(rest, until, until, unasked)
    minute = until + stamp_at(MINUTE)
    assert not is_trim_due(rest, until, minute - 1, unasked)
    assert is_trim_due(rest, until, minute, lambda: start + 101)
    assert not is_trim_due(rest, until, minute, lambda: minute)
    assert not is_trim_due(rest, until, minute, lambda: None)


def unasked() -> int | None:
    raise AssertionError("the disk need not be asked")


def test_no_trim_is_due_unless_it_goes_further_than_the_last():
    shards = described(described(MUSIC, streaming("label"), 5), MUSIC.table, 9).shards
    assert [is_trim_due(shards, trimmed, 50, lambda: None) for trimmed in (49, 50)] == [True, False]
