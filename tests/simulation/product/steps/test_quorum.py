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


def test_nodes_that_never_joined_the_lost_pool_stay_in_its_successor(monkeypatch):
    follow, spares = quorum._Person._follow, []

    def follow_with_spares(person, plan, ask):
        old = person._pool.predecessor
        with monkeypatch.context() as meanwhile:
            meanwhile.setattr(old, "is_lost", False)  # Once it is sealed, they cannot join it.
            for zone in "z1", "z2", "z3":
                old.add("node", zone)
        spares.extend(old.processes("node")[-3:])
        return follow(person, plan, ask)

    monkeypatch.setattr(quorum, "CANCEL_SHARE", 0)
    monkeypatch.setattr(quorum._Person, "_follow", follow_with_spares)
    outcome = simulate(Plan(1, (3,), ("invariants",), {}, (Step("lose_two_copies", 2, 2),)))

    assert outcome.failure == ""
    assert outcome.counts["recovered table judged"]
    assert [each.region.label for each in spares if not each.is_lost] == ["eu2"] * 3


def test_a_purged_tables_stream_without_a_majority_is_gone_after_its_day(monkeypatch):
    choose = quorum._holders
    monkeypatch.setattr(quorum, "_holders", lambda scene, pool, _: choose(scene, pool, "table1"))
    steps = Step("delete_table", 1), Step("lose_two_copies", 2, pause=6)
    outcome = simulate(Plan(1, (6,), ("NEW_IMAGE",), {"kept_seconds": 0}, steps))

    assert outcome.failure == ""
    assert outcome.counts["stream without a majority expired"]
