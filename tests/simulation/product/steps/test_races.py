"""The step that races on one name accepts only what some order of its requests explains."""

from math import inf

import pytest

from simulation.product.plan import Plan, Step
from simulation.product.run import simulate
from simulation.product.steps.races import Sent, possible_values, wrong_keys

EARLY, LONG = Sent("early", 0, 1), Sent("long", 0, 9)
LATE, UNKNOWN = Sent("late", 5, 6), Sent("unknown", 0, inf)
ALL = [EARLY, LONG, LATE, UNKNOWN]


def test_a_change_is_replaced_by_one_that_began_after_its_end():
    assert possible_values(ALL, is_set_once=False) == {"long", "late", "unknown"}


def test_only_one_change_may_switch_a_setting_on():
    assert possible_values([UNKNOWN], is_set_once=True) == {None, "unknown"}
    assert possible_values([EARLY, UNKNOWN], is_set_once=True) == {"early"}
    assert possible_values([EARLY, LONG], is_set_once=True) == set()


def test_a_new_table_has_the_later_puts_and_no_earlier_or_refused_one():
    creation = Sent("", 2, 3)
    assert not wrong_keys({"long", "late", "unknown"}, ALL, creation)
    assert wrong_keys({"early", "refused"}, ALL, creation) == {"early", "refused", "late"}


@pytest.mark.long
def test_a_cancelled_transaction_stays_cancelled_when_its_first_attempt_arrives():
    outcome = simulate(Plan(1, (3,), ("second gateway",), {}, (Step("delay_a_decision", 1),)))

    assert outcome.failure == ""
    assert outcome.counts["cancelled after a delayed decision"]
