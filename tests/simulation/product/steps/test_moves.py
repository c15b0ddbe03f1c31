"""What a move leaves behind never keeps two of three voters from serving."""

import pytest

from simulation.product.plan import Plan, Step
from simulation.product.run import simulate


@pytest.mark.long
@pytest.mark.parametrize("kind", ["lose_leader_after_move", "return_amid_repair"])
def test_two_voters_serve(kind):
    outcome = simulate(Plan(1, (3,), (), {}, (Step(kind, 1),)))

    assert outcome.failure == ""
    assert outcome.counts[f"served after {kind}"]
