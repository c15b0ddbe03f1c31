"""Which moment of a window a client's time means."""

import pytest

from stator_core.clock import stamp_at
from stator_core.errors import InvalidRestoreTimeException
from stator_core.features.backups.archive.timelines import Window
from stator_core.features.backups.archive.unsure_times import Unsure
from stator_core.features.backups.requests.recovery import moment_in, times_of

WINDOW = Window("timeline", stamp_at(10_500) + 3, stamp_at(20_250) + 3, 35)


def stamp_of(seconds, window=WINDOW):
    return moment_in(window, seconds, "Music").stamp


def test_a_time_includes_all_writes_of_its_millisecond_and_no_later_one():
    assert stamp_of(16.002) == stamp_at(16_003) - 1


def test_the_times_that_are_shown_mean_the_ends_of_the_window():
    assert times_of(WINDOW) == (10, 20.25)
    assert (stamp_of(10), stamp_of(20.25)) == (WINDOW.earliest, WINDOW.latest)


@pytest.mark.parametrize("seconds", [9.999, 20.251, -1, 1e300])
def test_a_time_outside_is_refused(seconds):
    with pytest.raises(InvalidRestoreTimeException, match="must be within"):
        stamp_of(seconds)


def test_stamps_ahead_of_the_clock_are_not_shown_but_belong_to_the_latest_state():
    ahead = WINDOW._replace(present=stamp_at(15_000))

    assert (times_of(ahead), stamp_of(None, ahead)) == ((10, 15), WINDOW.latest)


def test_only_the_times_that_a_wrong_clock_has_made_unsure_are_refused():
    window = WINDOW._replace(unsure=(Unsure(stamp_at(12_000), stamp_at(14_000), 0, False),))

    assert [stamp_of(each, window) for each in (11.999, 14)] == [stamp_of(11.999), stamp_of(14)]
    with pytest.raises(InvalidRestoreTimeException, match="A clock was wrong"):
        stamp_of(12, window)
