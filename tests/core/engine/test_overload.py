"""The limits of an overloaded queue."""

import pytest

from stator_core.engine.overload import Overload

SHARE = 1_024
USUAL = Overload.at(4_000)


def test_it_holds_what_it_serves_in_some_hundredths_of_a_second():
    assert (USUAL.waiting_max, USUAL.under_way_max) == (100, 160)
    assert (Overload.at(0).waiting_max, Overload.at(0).under_way_max) == (4, 4)


@pytest.mark.parametrize(
    "begun, refused, then",
    [
        pytest.param(3_000, 5_000, USUAL, id="it lasts"),
        pytest.param(3_000, 900, None, id="all that comes could be served without the limits"),
        pytest.param(6_000, 0, None, id="nothing is refused"),
        pytest.param(6_000, 2_000, Overload.at(6_000), id="the pool has become faster"),
        pytest.param(1_000, 7_000, Overload(4_000, 320), id="too few are under way"),
    ],
)
def test_each_second_it_is_judged_anew(begun, refused, then):
    assert USUAL.after_second(begun, refused, SHARE) == then


def test_a_pool_that_is_slow_with_all_its_share_under_way_gets_shorter_limits():
    overload, found = USUAL, []
    for _ in range(4):
        overload = overload.after_second(1_000, 7_000, SHARE)
        found.append(overload.under_way_max)

    assert found == [320, 640, SHARE, 40] and overload.waiting_max == 25
