"""Whose turn it is, on a model of the event loop."""

from __future__ import annotations

from collections import Counter

import pytest

from stator_core.engine.scheduling import LEAST_SHARES, SLICE_SECONDS, Schedule, Slice, WorkClass

EMPTY = 0.000_005
JOBS = {WorkClass.JOBS: 1}
ALL = dict.fromkeys(WorkClass, 1)


class Loop:
    """As the node's scheduler does it: a turn is timed, and the slices follow the next one."""

    def __init__(self, empty: float = EMPTY) -> None:
        self.now = 0.0
        self.schedule = Schedule(self.now)
        self.schedule.slices(self.now, empty, {})

    def turn(self, seconds: float, waiting, takes: float | None = None) -> list[Slice]:
        self.now += seconds
        slices = self.schedule.slices(self.now, seconds, waiting)
        self.now += seconds if slices else 0
        for each in slices:
            self.now += takes or each.seconds
            self.schedule.charge(each.work_class, takes or each.seconds)
        return slices

    def shares(self, turn: float, waiting, takes: float | None = None) -> dict[WorkClass, float]:
        began_at, used = self.now, Counter()
        for _ in range(1_000):
            for each in self.turn(turn, waiting, takes):
                used[each.work_class] += takes or each.seconds
        return {each: seconds / (self.now - began_at) for each, seconds in used.items()}


def test_without_clients_the_classes_take_turns():
    loop = Loop()

    slices = [loop.turn(EMPTY, ALL) for _ in WorkClass]

    assert slices == [[Slice(each, SLICE_SECONDS)] for each in WorkClass]


@pytest.mark.parametrize("empty", [0.0, EMPTY, 0.000_3])
def test_without_clients_a_slice_follows_every_turn_however_slow_the_machine(empty):
    loop = Loop(empty)

    assert all(loop.turn(empty, JOBS) for _ in range(100))


def test_a_loop_that_has_never_been_idle_gives_the_least_share_too():
    assert Loop(0.02).shares(0.02, JOBS)[WorkClass.JOBS] > 0.95 * LEAST_SHARES[WorkClass.JOBS]


@pytest.mark.parametrize("turn", [0.000_1, 0.002, 0.02])
@pytest.mark.parametrize("waiting", [JOBS, ALL])
def test_on_a_busy_loop_each_class_gets_its_least_share_and_no_more(turn, waiting):
    expected = {each: LEAST_SHARES[each] for each in waiting}

    assert Loop().shares(turn, waiting) == pytest.approx(expected, rel=0.05)


def test_clients_keep_nearly_half_of_the_loop():
    assert set(LEAST_SHARES) == set(WorkClass)
    assert sum(LEAST_SHARES.values()) == pytest.approx(0.55)


def test_many_short_pieces_of_work_get_the_share_of_their_class_together():
    shares = Loop().shares(0.02, {WorkClass.JOBS: 100}, takes=SLICE_SECONDS)

    assert shares == pytest.approx({WorkClass.JOBS: LEAST_SHARES[WorkClass.JOBS]}, rel=0.05)


def test_work_that_overruns_its_slices_gets_fewer():
    shares = Loop().shares(0.000_5, JOBS, takes=4 * SLICE_SECONDS)

    assert shares == pytest.approx({WorkClass.JOBS: LEAST_SHARES[WorkClass.JOBS]}, rel=0.1)


def test_a_class_that_has_used_an_idle_loop_gives_way_to_a_client_and_owes_nothing():
    loop = Loop()
    loop.shares(EMPTY, JOBS)

    assert loop.turn(0.000_1, JOBS) == []
    assert loop.turn(SLICE_SECONDS / LEAST_SHARES[WorkClass.JOBS], JOBS) != []


def test_a_class_that_has_long_been_idle_still_gets_short_slices_beside_short_turns():
    loop = Loop()
    loop.now += 3_600

    assert loop.turn(0.000_1, JOBS) == [Slice(WorkClass.JOBS, SLICE_SECONDS)]
    assert loop.shares(0.001, JOBS)[WorkClass.JOBS] < 1.2 * LEAST_SHARES[WorkClass.JOBS]


def test_a_slice_in_which_the_process_was_preempted_leaves_no_long_debt():
    loop = Loop()
    assert loop.turn(0.01, JOBS) != []
    loop.schedule.charge(WorkClass.JOBS, 5.0)

    assert any(loop.turn(0.001, JOBS) for _ in range(30))
