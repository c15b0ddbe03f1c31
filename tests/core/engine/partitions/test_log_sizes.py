"""Where a log is cut for a size or an age, and how a budget is shared."""

import pytest

from stator_core.engine.partitions.log_sizes import AGE_PERIODS, LogSizes, fair_share


def test_a_cut_leaves_at_most_the_bytes_that_were_asked_for():
    sizes = LogSizes(10)
    for index in (20, 30, 40):
        sizes.total += 100
        assert sizes.mark(index) == 100
    sizes.total += 5

    assert [sizes.cut_for(it) for it in (305, 304, 205, 204, 0)] == [0, 20, 20, 30, 40]
    assert [sizes.bytes_after(it) for it in (0, 19, 20, 41)] == [305, 305, 205, 5]
    sizes.compacted(35)
    assert (sizes.bytes_after(0), sizes.cut_for(105)) == (105, 0)


def test_entries_from_before_the_start_are_old_after_one_period():
    sizes = LogSizes(10)
    old = [sizes.end_period(20 + period) for period in range(AGE_PERIODS + 2)]
    assert old == [10] * AGE_PERIODS + [20, 21]


@pytest.mark.parametrize(
    "sizes, share", [([], 100), ([30, 70], 100), ([90, 10, 50], 45), ([60, 60], 50)]
)
def test_the_small_keep_all_and_the_large_share_the_rest(sizes, share):
    assert fair_share(sizes, 100) == share
