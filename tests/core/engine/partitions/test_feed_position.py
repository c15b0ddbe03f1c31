"""When a consumer's cursor is stored, whom it waits for, and which changes are backlog."""

import math

from stator_core.clock import stamp_at
from stator_core.engine.partitions.feed_position import (
    CURRENT_SECONDS,
    Pace,
    Position,
    Split,
    split_ahead,
)
from stator_core.engine.partitions.state import FeedCursor
from stator_core.model.feeds import stream_shards

OPEN = stream_shards.opened((), 1, "label", "KEYS_ONLY", 10)
LEFT, RIGHT = stream_shards.split(OPEN, 1, 2, 50)


def test_a_note_follows_the_first_move_by_its_time_however_many_moves_follow():
    position = Position(FeedCursor("c", 10), 2.0)
    position.advance(9)
    assert (position.delivered, position.seconds_to_save(0, OPEN)) == (10, math.inf)

    for now, left in ((5, 2), (6, 1), (8, 0)):
        position.advance(10 + now)
        assert position.seconds_to_save(now, OPEN) == left

    position.begin_save(8)
    position.end_save()
    assert position.seconds_to_save(100, OPEN) == math.inf


def test_a_note_is_due_at_once_at_the_end_of_a_shard_and_one_that_failed_waits():
    position = Position(FeedCursor("c", 10), 2.0)
    position.advance(49)
    assert position.seconds_to_save(0, LEFT) == 2
    position.advance(50)
    assert position.seconds_to_save(0, LEFT) == 0

    position.begin_save(1)

    assert [position.seconds_to_save(now, LEFT) for now in (1, 3)] == [2, 0]


def test_a_fill_is_part_of_the_position():
    position = Position(FeedCursor("c", 10, "00"), 1.0)
    position.fill(b"\x07")
    position.advance(11)
    assert (position.reached, position.fill_at) == (FeedCursor("c", 11, "07"), b"\x07")
    position.fill(None)
    assert (position.fill_at, position.is_saved) == (None, False)


def test_only_the_right_half_of_a_split_waits_and_only_until_it_has_passed_it():
    assert split_ahead(RIGHT, 2, 50) == Split(1, 50)
    assert split_ahead(RIGHT, 2, 51) is None
    assert split_ahead((), 2, 50) is None
    assert split_ahead(LEFT, 1, 0) is None
    assert split_ahead(stream_shards.trimmed(LEFT, 50), 1, 0) is None


def due(pace, now, *seconds):
    pace.begin(now)
    return [each for each in seconds if pace.is_due(stamp_at(int(1000 * each)), now)]


def test_one_that_is_behind_is_owed_what_was_written_in_the_time_since_its_last_read():
    pace = Pace()
    due(pace, 100, 1)

    assert due(pace, 100, 2, 2.1) == [2]
    assert due(pace, 100.5, 3, 3.4, 3.6) == [3, 3.4]
    assert pace.is_due(stamp_at(3_700), 100.8), "the wait for a slice counts too"


def test_a_long_pause_does_not_make_its_whole_backlog_due():
    pace = Pace()
    due(pace, 100, 1)

    assert due(pace, 1_000, 2, 2 + CURRENT_SECONDS, 3 + CURRENT_SECONDS) == [2, 2 + CURRENT_SECONDS]


def test_one_that_has_caught_up_has_no_backlog_and_is_current_for_a_while():
    pace = Pace()
    assert not pace.is_current(7, 100)
    due(pace, 100, 1)
    pace.catch_up(7, 100)

    assert due(pace, 100, 2, 3) == [2, 3]
    assert pace.is_current(7, 101)
    assert not pace.is_current(6, 101)
    assert not pace.is_current(7, 100 + CURRENT_SECONDS)
