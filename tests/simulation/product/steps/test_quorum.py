"""Each way of losing a quorum reaches its recovery, and keeps every promise."""

import pytest

from simulation.product.plan import Plan, Step
from simulation.product.run import simulate
from simulation.product.steps import quorum

pytestmark = pytest.mark.long
USUAL = "index", "get", "transact_write", "two partitions"
# The Regions, further features, the step's seed, and what must have happened.
CASES = {
    "a pool": ((3,), ("missed commit",), 2, "'Scope': 'POOL', 'State': 'RECOVERED'"),
    "tables": ((6,), ("missed commit",), 2, "'Scope': 'TABLES', 'State': 'RECOVERED'"),
    "volumes": ((3,), ("copied volumes", "invariants"), 1, "VolumeRewound"),
    "a replica": ((3, 1), ("replica",), 2, "table1-recovered-"),
}


@pytest.mark.parametrize("case", CASES)
def test_a_recovery_keeps_every_promise(case):
    regions, features, seed, event = CASES[case]
    outcome = simulate(Plan(4, regions, USUAL + features, {}, (Step("lose_two_copies", seed, 6),)))

    assert outcome.failure == ""
    assert event in "".join(outcome.journal) and outcome.counts["recovered table judged"]
    assert outcome.counts["replica refilled"] == len(regions) - 1


def test_a_recovery_is_repeated_after_its_new_pool_was_born_and_thrown_away(monkeypatch):
    monkeypatch.setattr(quorum, "CANCEL_SHARE", 1)
    monkeypatch.setattr(quorum, "CANCEL_SECONDS", (10,))
    outcome = simulate(Plan(1, (3,), ("index", "invariants"), {}, (Step("lose_two_copies", 2, 2),)))

    assert outcome.failure == ""
    assert outcome.counts["recovery of POOL CANCELLED"] and outcome.counts["recovered table judged"]
    assert str(outcome.journal).count("leads, with epoch 1") > 2
