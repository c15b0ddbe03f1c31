"""Covers reach only as far as those of every hash do, without a gap in hashes or in time."""

import pytest

from stator_core.engine.partitions.archive_coverage import Cover, has_all_hashes, reach
from stator_core.model.keys.key_format import HASH_SPACE

HALF = HASH_SPACE // 2
LOWER, UPPER = Cover(0, HALF, 3, 9, 8), Cover(HALF, HASH_SPACE, 5, 7, 6)


@pytest.mark.parametrize(
    "covers",
    [
        [],
        [LOWER],
        [UPPER],
        [LOWER, LOWER],
        [LOWER._replace(start=1), UPPER],
        [LOWER, UPPER._replace(start=HALF + 1)],
        [LOWER, UPPER._replace(end=HASH_SPACE - 1)],
    ],
)
def test_covers_that_leave_out_a_single_hash_do_not_have_all(covers):
    assert has_all_hashes([LOWER, UPPER])
    assert not has_all_hashes(covers)


def test_the_range_that_is_furthest_behind_decides():
    assert reach([LOWER, UPPER], 5) == (7, 6)
    assert reach([LOWER, UPPER], 5, (0, HALF)) == (9, 8)


def test_a_gap_in_time_ends_the_reach():
    assert reach([LOWER, UPPER], 4) == (4, 0)
    assert reach([LOWER, UPPER, UPPER._replace(after=8, until=20)], 5).until == 7
    assert reach([LOWER, UPPER._replace(after=7, until=20), UPPER], 5).until == 9
