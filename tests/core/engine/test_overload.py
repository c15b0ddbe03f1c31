"""The limits of an overloaded queue."""

import pytest

from stator_core.engine.overload import Overload

USUAL = Overload.at(4_000)


def test_it_holds_what_it_serves_in_some_hundredths_of_a_second():
    assert (USUAL.waiting_max, USUAL.under_way_max) == (100, 160)
    assert (Overload.at(0).waiting_max, Overload.at(0).under_way_max) == (4, 4)


@pytest.mark.parametrize(
    "begun, refused, then",
    [
        pytest.param(3_000, 5_000, Overload(4_000, 160, 1), id="it lasts"),
        pytest.param(3_000, 900, None, id="all that comes could be served without the limits"),
        pytest.param(6_000, 0, None, id="nothing is refused"),
        pytest.param(6_000, 2_000, Overload(6_000, 160, 1), id="the pool has become faster"),
    ],
)
def test_each_second_it_is_judged_anew(begun, refused, then):
    assert USUAL.after_second(begun, refused) == then


def limits_while(offered, served):
    """Of twelve seconds at most. `served` gives the rate for so many requests under way."""
    overload, found = USUAL, []
    while overload is not None and len(found) < 12:
        found.append(overload.under_way_max)
        begun = min(offered, served(overload.under_way_max))
        overload = overload.after_second(begun, offered - begun)
    return found


def test_a_limit_that_is_itself_the_bottleneck_does_not_keep_the_overload_alive():
    assert limits_while(9_000, lambda under_way: round(under_way / 0.06)) == [*[160] * 5, 320, 640]


def test_a_trial_that_serves_no_more_is_taken_back():
    assert limits_while(9_000, lambda _: 2_500) == [*[160] * 5, 320] * 2
