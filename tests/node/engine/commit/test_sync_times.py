"""A sync's time is counted in looks, so a process that stood still does not blame its disk."""

from __future__ import annotations

from stator_node.engine.commit.sync_times import LOOK_SECONDS, REMEMBERED_LOOKS, SyncTimes


def test_only_a_sync_that_several_looks_meet_takes_time_and_it_is_forgotten_later():
    times = SyncTimes()
    times.is_syncing = True
    for _ in range(5):
        times.begun += 1
        times.look()
    assert times.slowest_seconds == 0

    for _ in range(4):
        times.look()
    assert times.waited_seconds == 4 * LOOK_SECONDS

    times.is_syncing = False
    times.look()
    assert (times.waited_seconds, times.slowest_seconds) == (0, 4 * LOOK_SECONDS)
    for _ in range(REMEMBERED_LOOKS):
        times.look()
    assert times.slowest_seconds == 0


def test_the_mean_leaves_out_syncs_that_the_slowdown_has_held_back():
    times = SyncTimes(iter((0, 9, 10, 11, 12, 15)).__next__)
    times.begin()
    times.throttled = lambda: 1
    assert times.take_mean_seconds() is None
    times.end()
    assert times.take_mean_seconds() is None

    for _ in range(2):
        times.begin()
        times.end()
    assert times.take_mean_seconds() == 2
