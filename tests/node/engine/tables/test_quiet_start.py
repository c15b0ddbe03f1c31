"""What may be read after a start: little in the first minute, and then at a bounded rate."""

from stator_node.engine.tables.quiet_start import (
    FIRST_WALKS_BYTES_PER_SECOND,
    QUIET_SECONDS,
    SMALL_BYTES,
    QuietStart,
)
from stator_node.memory import ManualClock


def test_small_ranges_share_one_allowance():
    quiet, third = QuietStart(ManualClock()), SMALL_BYTES // 3
    quiet.has_read(third)

    sizes = SMALL_BYTES, third, third, third, 0
    assert [quiet.admits(each) for each in sizes] == [False, True, True, False, True]


def test_a_first_walk_waits_for_the_minute_and_for_the_size_of_the_last_one():
    clock = ManualClock()
    quiet = QuietStart(clock)
    for seconds in (QUIET_SECONDS, 10):
        clock.advance(seconds - 1)
        assert not quiet.admits_first_walk(0)
        clock.advance(1)
        assert quiet.admits_first_walk(10 * FIRST_WALKS_BYTES_PER_SECOND)
