"""Which time a process takes, and when its clock is named. The right offset is 0 throughout."""

from __future__ import annotations

import pytest

from stator_core.engine.agreed_time import (
    SLEW_RATE,
    STEADY_SECONDS,
    TOLERANCE_SECONDS,
    AgreedTime,
    Bounds,
    Certainty,
    Reading,
)

ZONES = {"a": "z1", "b": "z2", "c": "z3"}
DAY = 86_400.0


class Process:
    def __init__(self, wall=0.0, own="a", zones=ZONES):
        self.now, self.zones = 0.0, zones
        self.time = AgreedTime(0.0, wall, own)

    def look(self, wall, seconds=0.5, **told):
        """Each node tells its wall clock, or that and its agreed time."""
        for _ in range(round(seconds / 0.5)):
            self.now += 0.5
            readings = {node: self._reading(each) for node, each in told.items()}
            self.time.look(self.now, wall, self.zones, readings)
        return self.time

    def _reading(self, told):
        clocks = told if isinstance(told, tuple) else (told,)
        return Reading(self.now, *(Bounds(each - 0.001, each + 0.001) for each in clocks))


def running(own="a"):
    process = Process(own=own)
    assert process.look(0, a=0, b=0, c=0).certainty is Certainty.AGREED
    return process


@pytest.mark.parametrize("own", ["a", None])
@pytest.mark.parametrize("error", [3, -3, 2 * DAY, -3650 * DAY])
def test_a_step_of_its_own_clock_is_named_and_not_taken(own, error):
    process = running(own)
    time = process.look(error, 3, a=error, b=0, c=0)
    assert time.offset == 0
    assert f"{abs(error):,.1f} s {'ahead of' if error > 0 else 'behind'}" in time.wrong
    assert process.look(0, a=0, b=0, c=0).wrong is None


def test_a_node_that_hears_nobody_keeps_its_time():
    time = running().look(DAY, 60)
    assert (time.offset, time.certainty) == (0, Certainty.AGREED)
    assert time.wrong


@pytest.mark.parametrize("others", [{"b": 0, "c": 0}, {"b": 0}, {}])
def test_a_drifting_wall_clock_carries_nobody_away(others):
    process = running()
    for step in range(200):
        time = process.look(step * 0.01, **others)
    assert abs(time.offset) < 0.02
    assert time.wrong


def test_a_drifting_monotonic_clock_is_corrected_without_a_step():
    process = running()
    for step in range(200):
        right = -step * 0.02
        assert process.look(0, b=right, c=right).offset == pytest.approx(right, abs=0.03)


def test_a_step_of_all_clocks_is_taken_at_once_and_nobody_is_named():
    time = running().look(-DAY, b=-DAY, c=-DAY)
    assert (time.offset, time.wrong) == (-DAY, None)


def test_a_step_of_most_clocks_is_taken_when_it_lasts():
    process = running()
    assert process.look(DAY, 2, b=DAY, c=0).offset == 0
    assert process.look(0, b=0, c=0).offset == 0
    time = process.look(DAY, 3, b=DAY, c=0)
    assert (time.offset, time.wrong) == (DAY, None)


def test_a_zone_has_one_vote_however_many_nodes_it_has():
    process = Process(DAY, zones=ZONES | {"a2": "z1", "a3": "z1", "a4": "z1"})
    wrong = {"a2": DAY, "a3": DAY, "a4": DAY}
    assert process.look(DAY, **wrong).certainty is Certainty.UNKNOWN
    assert process.look(DAY, 5, **wrong, b=0, c=0).offset == pytest.approx(0, abs=0.002)


def test_nodes_of_a_single_zone_vote_each():
    process = Process(zones=dict.fromkeys(ZONES, "z"))
    assert process.look(0, b=0).certainty is Certainty.AGREED


@pytest.mark.parametrize("told", [{"b": 0, "c": 0}, {"b": (0, 0)}, {"b": (-DAY, 0)}])
def test_a_start_with_a_wrong_clock_takes_the_time_of_the_others(told):
    process = Process(DAY)
    time = process.look(DAY, 30)
    assert (time.certainty, time.wrong) == (Certainty.UNKNOWN, None)
    assert process.look(DAY, **told).certainty is Certainty.AGREED
    assert time.offset == pytest.approx(0, abs=0.002)


def test_two_that_start_and_disagree_do_not_guess():
    time = Process(DAY).look(DAY, 60, b=0)
    assert time.certainty is Certainty.UNKNOWN
    assert "86,400.0 s ahead of that of node b" in time.wrong


def test_an_old_reading_has_no_vote():
    time = AgreedTime(0, 0, "a")
    time.look(10, 0, ZONES, {"b": Reading(5, Bounds(0, 0))})
    assert time.certainty is Certainty.UNKNOWN


@pytest.mark.parametrize("own", ["a", None])
@pytest.mark.parametrize("error", [-3, -DAY])
@pytest.mark.parametrize("told", [{"b": (0, 0)}, {"b": 0, "c": 0}])
def test_a_clock_set_back_while_the_process_is_frozen_counts_only_until_it_is_told(
    own, error, told
):
    process = running(own)
    process.now += 4
    time = process.look(error, 5)
    assert time.certainty is Certainty.DOUBTED
    assert -4.5 <= time.offset <= -3
    assert process.look(error, **told).certainty is Certainty.AGREED
    assert time.offset == pytest.approx(0, abs=0.002)


def test_a_reading_from_before_a_leap_ends_no_doubt():
    time = running().time
    before = Reading(0.9, Bounds(0, 0), Bounds(0, 0))
    time.look(2.8, -1.8, ZONES, {"b": before, "c": before})
    assert (time.offset, time.certainty) == (-1.8, Certainty.DOUBTED)


@pytest.mark.parametrize("own, offset", [("a", 0), (None, DAY)])
def test_a_node_keeps_its_time_against_a_single_other_and_a_gateway_follows_it(own, offset):
    time = running(own).look(0, 5, b=(DAY, DAY))
    assert time.offset == pytest.approx(offset, abs=0.002)


@pytest.mark.parametrize("between", [{"b": 0, "c": 0}, {}])
def test_two_brief_majorities_for_a_step_do_not_add_up(between):
    process = running()
    process.look(DAY, b=DAY, c=0)
    process.look(0, 3, **between)
    assert process.look(DAY, b=DAY, c=0).offset == 0


def test_a_clock_is_named_above_a_second_and_cleared_below_half_of_one():
    process = running()
    assert not any(process.look(0.8, b=0, c=0).wrong for _ in range(6))
    assert process.look(1.5, 3, b=0, c=0).wrong
    assert all(process.look(0.8, b=0, c=0).wrong for _ in range(6))
    assert not process.look(0.3, b=0, c=0).wrong


def test_half_of_four_zones_are_no_majority():
    process = Process(zones=ZONES | {"d": "z4"})
    assert process.look(0, b=0).certainty is Certainty.UNKNOWN
    assert process.look(0, b=0, c=0).certainty is Certainty.AGREED


def test_a_node_that_is_no_member_has_no_say():
    assert Process().look(0, stranger=(0, 0)).certainty is Certainty.UNKNOWN


def looked(time, now, wall=0.0, zones=ZONES, **walls):
    """Readings without delay, for the cases in which a bound matters."""
    time.look(now, wall, zones, {node: Reading(now, Bounds(it, it)) for node, it in walls.items()})
    return time


@pytest.mark.parametrize(
    "now, wall, is_doubted", [(2.5, -2, False), (9, -1, False), (9, 0, False), (9, -2, True)]
)
def test_the_time_is_doubted_only_after_a_pause_that_the_wall_clock_has_not_seen(
    now, wall, is_doubted
):
    time = running().time
    time.check(now, wall)
    assert (time.certainty is Certainty.DOUBTED, time.offset) == (is_doubted, wall * is_doubted)


def test_until_the_time_is_known_it_is_the_wall_clocks():
    time = AgreedTime(0.0, 0.0, "a")
    time.check(1, -50)
    assert time.offset == 0 and looked(time, 1, 50).offset == 50


@pytest.mark.parametrize("by", [TOLERANCE_SECONDS, -TOLERANCE_SECONDS])
def test_a_small_difference_shrinks_at_the_slew_rate(by):
    time = looked(running().time, 1, by, b=by, c=by)
    assert time.offset == pytest.approx(by * SLEW_RATE * 0.5)


@pytest.mark.parametrize("own", [-50, 50])
def test_the_time_is_the_median_of_the_zones_that_agree(own):
    walls = dict(zip("abcde", (0, 0.25, 0.5, 0.75, 1), strict=True))
    assert looked(AgreedTime(0, own), 1, own, {it: it for it in walls}, **walls).offset == 0.5


@pytest.mark.parametrize("others, is_agreed", [({"x": 50}, True), ({"x": 50, "y": 60}, False)])
def test_a_zone_shows_a_time_if_half_of_its_nodes_do(others, is_agreed):
    zones = ZONES | dict.fromkeys(others, "z2")
    time = looked(AgreedTime(0, 0, "a"), 1, 0, zones, b=0, **others)
    assert (time.certainty is Certainty.AGREED) is is_agreed


def test_of_two_times_that_half_of_each_zone_shows_the_nearer_is_taken():
    zones = ZONES | {"x": "z1", "y": "z2"}
    assert looked(AgreedTime(0, 40), 1, 40, zones, a=50, b=50, x=-50, y=-50).offset == 50


@pytest.mark.parametrize("own, certainty", [("a", Certainty.AGREED), (None, Certainty.UNKNOWN)])
def test_the_nodes_of_one_zone_are_a_majority_only_for_a_node_that_knows_all(own, certainty):
    assert (
        looked(AgreedTime(0, 0, own), 1, 0, dict.fromkeys("abc", "z1"), a=0, b=0).certainty
        is certainty
    )


def test_a_step_that_one_node_passes_on_is_taken_only_if_it_lasts():
    process = running(None)
    assert process.look(0, 1, a=(50, 50)).offset == 0
    assert process.look(0, 2, a=(50, 50)).offset == pytest.approx(50, abs=0.01)


def test_a_wrong_clock_is_named_once_that_lasts_and_until_it_is_well_within_the_tolerance():
    process = running()
    for wall, seconds, is_named in (
        (1, 3, False),
        (5, 2, False),
        (5, 0.5, True),
        (0.6, 1, True),
        (0.4, 0.5, False),
        (5, 3, True),
    ):
        assert bool(process.look(wall, seconds, b=0, c=0).wrong) is is_named
    assert process.look(5, b=5, c=0).wrong is None, "the cluster's time is about to follow it"


RIGHT = Bounds(0, 0)
ALL_RIGHT = [Reading(0.5, RIGHT, RIGHT)] * 2


@pytest.mark.parametrize("error", [-2, -1, 0, 1, 2])
@pytest.mark.parametrize("clock", ["own", "wall", "agreed"])
def test_a_look_is_spared_only_while_every_clock_shows_the_agreed_time(clock, error):
    off = error * STEADY_SECONDS
    other = ALL_RIGHT[0]._replace(**{} if clock == "own" else {clock: Bounds(off, off)})

    stays = running().time.stays(1, off if clock == "own" else 0, [*ALL_RIGHT, other])

    assert stays is (abs(error) <= 1)


def test_no_look_is_spared_while_this_process_or_another_does_not_know_the_time():
    assert not Process().time.stays(1, 0, ALL_RIGHT)
    assert not running().time.stays(1, 0, [Reading(0.5, RIGHT)])


@pytest.mark.parametrize("wall, others", [(5, 0), (0, 50)], ids=["complaint", "step"])
def test_a_look_must_end_a_complaint_or_a_step_that_has_begun(wall, others):
    process = running()
    assert not process.look(wall, b=others, c=others).stays(1, 0, ALL_RIGHT)
    assert process.look(0, b=0, c=0).stays(2, 0, ALL_RIGHT)


def test_spared_looks_count_neither_as_a_pause_nor_as_time_to_slew():
    process = running()
    for process.now in range(1, 10):
        assert process.time.stays(process.now, 0, ALL_RIGHT)

    time = process.look(-5, b=0.9, c=0.9)

    assert (time.offset, time.certainty) == (pytest.approx(SLEW_RATE / 2), Certainty.AGREED)
