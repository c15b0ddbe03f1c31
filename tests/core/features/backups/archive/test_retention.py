"""Which base and segments a moment needs, and that all of them are kept."""

import pytest

from stator_core.features.backups.archive.retention import FOREVER, base_for, stretches, unneeded

BASES = [(10, 20), (30, 40), (50, 60)]


@pytest.mark.parametrize(
    "stamp, base", [(9, None), (10, 0), (20, 0), (39, 0), (40, 1), (59, 1), (99, 2)]
)
def test_a_moment_is_restored_from_the_newest_base_that_had_ended_or_else_the_first(stamp, base):
    assert base_for(BASES, stamp) == (None if base is None else BASES[base])


def test_what_is_needed_reaches_back_to_the_beginning_of_its_base():
    assert stretches(BASES, [(65, FOREVER), (25, 27)]) == [(10, 27), (50, FOREVER)]
    assert stretches(BASES, [(25, 99), (45, 47)]) == [(10, 99)]
    assert stretches(BASES, [(25, 30), (45, 47)]) == [(10, 47)]
    assert stretches(BASES, [(5, 7)]) == [(0, 7)], "its base is still being taken"


def test_a_segment_stays_if_it_may_reach_into_what_is_needed():
    segments = [(1, 0), (1, 9), (1, 10), (1, 20), (1, 21), (2, 0), (2, 5), (3, 30)]

    assert unneeded(segments, [(10, 20)]) == [(1, 0), (1, 21), (2, 0), (3, 30)]
