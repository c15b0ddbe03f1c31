"""The simulated operator and the ledger keep up with disasters that overlap."""

import pytest

from simulation.product.plan import Plan, Step
from simulation.product.run import simulate


@pytest.mark.long
def test_a_strong_table_is_ended_although_its_pool_was_replaced_amid_a_recovery():
    losses = Step("lose_two_copies", 1, pause=1), Step("lose_region", 1, aim="restart")
    outcome = simulate(Plan(1, (3, 1, 1), (), {}, (Step("create_strong_table", 1), *losses)))

    assert outcome.failure == ""
    assert "the Regions (eu,) are lost" in str(outcome.journal)
    assert outcome.counts["overlapping disasters"] and outcome.counts["step lose_region"]
