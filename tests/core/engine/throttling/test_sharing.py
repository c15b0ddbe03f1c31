"""Nodes that share a budget, against one bucket that has it all."""

from math import inf

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.engine.throttling.allowance import Allowance, Limit
from stator_core.engine.throttling.bucket import Bucket
from stator_core.engine.throttling.sharing import Holdings, Ledger

NAME, NODES = (1, "", True), ("a", "b", "c")
UNITS, TICK, ROUND_TICKS = 200, 1 / 32, 8


class ThreeNodes:
    """Requests of one unit at three nodes, and a round every quarter of a second."""

    def __init__(self, saved_seconds=3):
        self.allowance = Allowance(UNITS, saved_seconds * UNITS, Limit.PROVISIONED)
        self.ticks, self.is_supervised = 0, True
        self.nodes = {node: Holdings(0.0, len(NODES)) for node in NODES}
        self.model = Bucket(self.allowance, 1.0, inf, 0.0)  # It is charged all that nodes admit.
        self.overdrawn = 0.0
        self.new_supervisor()
        self.round()

    @property
    def now(self):
        return self.ticks * TICK

    def new_supervisor(self):
        self.ledger, self.is_new = Ledger(), True

    def round(self):
        is_new, self.is_new = self.is_new, False
        claims = {n: of.claims(self.now, is_new_ledger=is_new) for n, of in self.nodes.items()}
        self.ledger.book(claims, self.now)
        shares = self.ledger.shares(lambda _: NODES)
        assert not shares or sum(of[NAME].part for of in shares.values()) == pytest.approx(1)
        for node, holdings in self.nodes.items():
            holdings.take(shares.get(node, {}), len(NODES), self.now)

    def run(self, seconds, *demands):
        """How many were admitted. `demands` are each node's requests in a tick."""
        admitted = 0
        for _ in range(round(seconds / TICK)):
            self.ticks += 1
            for holdings, demand in zip(self.nodes.values(), demands, strict=True):
                bucket = holdings.bucket(NAME, self.allowance, self.now)
                for _ in range(demand):
                    if bucket.level_at(self.now) <= 0:
                        bucket.refused += 1
                        continue
                    bucket.spend(1, self.now)
                    self.model.spend(1, self.now)
                    admitted += 1
            self.overdrawn = max(self.overdrawn, -self.model.level_at(self.now))
            if self.ticks % ROUND_TICKS == 0:
                for holdings in self.nodes.values():
                    holdings.check_supervision(self.now)
                if self.is_supervised:
                    self.round()
        return admitted


DEMANDS = st.tuples(*[st.sampled_from((0, 0, 1, 5, 60))] * 3)
EVENTS = st.sampled_from(("", "", "", "away", "new supervisor"))


@given(st.lists(st.tuples(st.sampled_from((0.125, 0.5, 1, 3)), DEMANDS, EVENTS), max_size=12))
def test_all_together_never_spend_a_tenth_of_a_second_more_than_was_given(phases) -> None:
    world = ThreeNodes()
    for seconds, demands, event in phases:
        if event == "away":  # For less than two seconds.
            world.is_supervised = False
            world.run(min(seconds, 1), *demands)
            world.is_supervised, seconds = True, 0.25
        elif event == "new supervisor":
            world.new_supervisor()
        world.run(seconds, *demands)

    assert world.overdrawn <= UNITS / 10


@pytest.mark.long
@given(DEMANDS.filter(lambda each: 60 in each))
def test_under_overload_all_units_are_used_wherever_it_is(demands) -> None:
    world = ThreeNodes()
    world.run(4, *demands)

    assert world.run(5, *demands) == pytest.approx(5 * UNITS, rel=0.02)


def test_one_node_gets_the_whole_burst() -> None:
    assert ThreeNodes(10).run(3, 60, 0, 0) == pytest.approx((10 + 3) * UNITS, abs=UNITS / 3)


def test_traffic_within_the_units_is_never_throttled_wherever_it_moves() -> None:
    world = ThreeNodes(300)

    admitted = [world.run(20, *demands) for demands in ((6, 0, 0), (0, 6, 0), (2, 2, 2), (0, 0, 6))]

    assert admitted == [6 * 20 / TICK] * 4


def test_a_leader_that_moves_finds_no_second_burst() -> None:
    world = ThreeNodes(10)
    world.run(3, 60, 0, 0)

    assert world.run(2, 0, 60, 0) <= 2.1 * UNITS


def test_nor_does_a_node_that_restarts_or_a_new_supervisor() -> None:
    world = ThreeNodes(10)
    world.run(3, 60, 0, 0)

    world.nodes["a"] = Holdings(world.now, len(NODES))
    assert world.run(2, 60, 0, 0) <= 2.1 * UNITS
    world.new_supervisor()
    assert world.run(2, 60, 0, 0) <= 2.1 * UNITS


def exhausted_at_a_then_unsupervised():
    world = ThreeNodes()
    world.run(4, 60, 0, 0)
    world.is_supervised = False
    return world


def test_a_new_leader_with_a_tiny_share_has_the_whole_rate_after_two_seconds() -> None:
    world = exhausted_at_a_then_unsupervised()

    assert world.run(1.75, 0, 60, 0) < 0.05 * 2 * UNITS
    world.run(0.25, 0, 60, 0)
    assert world.run(10, 0, 60, 0) == pytest.approx(10 * UNITS, rel=0.02)


def test_so_has_a_node_that_starts_meanwhile_also_of_a_table_that_it_meets_later() -> None:
    world = exhausted_at_a_then_unsupervised()
    world.nodes["b"] = Holdings(world.now, len(NODES))
    world.run(2, 0, 60, 0)

    assert world.run(10, 0, 60, 0) == pytest.approx(10 * UNITS, rel=0.02)
    assert world.nodes["b"].bucket((2, "", False), world.allowance, world.now).rate == UNITS


def test_and_each_node_that_serves_reads_but_none_has_more() -> None:
    world = exhausted_at_a_then_unsupervised()
    world.run(2, 60, 60, 60)

    assert world.run(10, 60, 60, 60) == pytest.approx(3 * 10 * UNITS, rel=0.02)


def test_a_table_that_was_idle_keeps_its_whole_burst() -> None:
    world = ThreeNodes(10)
    world.is_supervised = False
    world.run(2, 0, 0, 0)

    assert world.run(3, 60, 0, 0) == pytest.approx((10 + 3) * UNITS, rel=0.02)


def test_a_node_whose_claims_are_asked_for_but_never_answered_is_unsupervised() -> None:
    world = exhausted_at_a_then_unsupervised()
    for _ in range(8):
        world.run(0.25, 0, 60, 0)
        world.nodes["b"].claims(world.now, is_new_ledger=False)

    assert world.nodes["b"].is_unsupervised


def test_a_node_with_nothing_to_claim_needs_no_answer() -> None:
    holdings = Holdings(0.0, len(NODES))
    holdings.take({}, len(NODES), 0.0)
    for second in range(1, 5):
        assert holdings.claims(second, is_new_ledger=False) == {}
        assert holdings.check_supervision(second + 0.5) == 1.5


@pytest.mark.parametrize("is_new", [False, True])
@pytest.mark.parametrize("before", [(60, 0, 0), (0, 60, 0), (60, 60, 60)])
def test_a_supervisor_that_returns_refuses_nothing_within_the_units(before, is_new) -> None:
    world = exhausted_at_a_then_unsupervised()
    world.run(30, *before)
    world.run(3, 0, 60, 0)  # Nothing is saved here, and the demand is no longer where it was.
    world.run(0.5, 0, 5, 0)

    world.is_supervised = True
    if is_new:
        world.new_supervisor()

    assert world.run(3, 0, 5, 0) == 5 * 3 / TICK
    assert not any(each.is_unsupervised for each in world.nodes.values())
    world.run(1, 60, 60, 60)
    assert world.run(5, 60, 60, 60) == pytest.approx(5 * UNITS, rel=0.02)


def test_a_supervisor_that_returns_gives_no_burst_that_was_spent_meanwhile() -> None:
    world = ThreeNodes(300)
    world.is_supervised = False
    world.run(40, 60, 0, 0)
    world.run(1, 0, 0, 0)

    world.is_supervised = True
    world.run(0.25, 0, 0, 0)

    assert world.run(4, 0, 60, 0) <= (1.25 + 4.1) * UNITS


def test_without_a_supervisor_a_node_keeps_its_rate_and_owes_nothing_afterwards() -> None:
    world = ThreeNodes()
    world.run(3, 60, 0, 0)

    world.is_supervised = False
    assert world.run(30, 60, 0, 0) >= 0.9 * 30 * UNITS
    world.is_supervised = True
    assert world.run(2, 60, 0, 0) >= 0.9 * 2 * UNITS


def test_a_budget_that_is_full_again_costs_no_messages() -> None:
    world = ThreeNodes()
    world.run(1, 60, 0, 0)

    world.run(4, 0, 0, 0)

    assert [each.rests_among for each in world.nodes.values()] == [3, 3, 3]
