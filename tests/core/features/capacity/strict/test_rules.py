"""What the rules leave of a window of recovery."""

import pytest

from stator_core.clock import stamp_at
from stator_core.features.backups.archive.timelines import Window
from stator_core.features.capacity.strict.rules import EASY, STRICT

WINDOW = Window("line", stamp_at(1_000_000), stamp_at(2_000_000), 35)


@pytest.mark.parametrize("now, latest", [(1_100, 1_000), (2_000, 1_700), (9_000, 2_000)])
def test_the_latest_time_is_five_minutes_ago_and_within_the_window(now, latest):
    assert STRICT.restorable(WINDOW, now) == WINDOW._replace(latest=stamp_at(latest * 1000))
    assert EASY.restorable(WINDOW, now) == WINDOW
