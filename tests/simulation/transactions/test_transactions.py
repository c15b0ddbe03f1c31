"""Transactions keep their promises in the simulated world, and only thanks to each of their rules.

What a seed is made of and what is checked of it is in `transaction_run.py` and `bank_world.py`.
"""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import replace

import pytest

from simulation.machines.world import SimulationFailed
from simulation.transactions import transaction_run
from simulation.transactions.left_out_rules import RULES
from simulation.transactions.targeted_faults import ANY
from simulation.transactions.transaction_run import PLOTS, plot_of
from support.variants import thorough_but

SEEDS = range(50)


def test_every_promise_holds_for_transactions(transaction_seed: int, clean_run) -> None:
    clean_run(transaction_run, transaction_seed)


@pytest.mark.long
def test_runs_of_transactions_are_rich_enough_to_prove_something(clean_run) -> None:
    wanted = {"TransactWriteItems again", "UpdateItem again", "TransactGetItems", "GetItem"}
    wanted |= {"Query", "Scan", "BatchGetItem", "BatchWriteItem", "PutItem", "DeleteItem"}
    wanted |= {"TransactionCanceledException", "TransactionConflictException"}
    wanted |= {"TransactionInProgressException", "InternalServerError"}
    wanted |= {"split", "merged", "change", "restored", "restarted"}
    wanted |= {harm for plot in PLOTS.values() for _, harm in plot.ambushes}
    totals: Counter[str] = Counter()
    for seed in range(6, 100):  # The first of the long ones, which are run anyway.
        report = clean_run(transaction_run, seed)
        for part in (report.operations, report.faults, report.commands, report.observed):
            totals.update(part)
        if wanted <= set(totals):
            break

    assert wanted - set(totals) == set()


@pytest.mark.long
@pytest.mark.parametrize("name", thorough_but(next(iter(RULES)), RULES))
def test_a_rule_that_is_left_out_is_found_out(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """By the harm that it does, not by any error. The seeds of its plot go first."""
    rule = RULES[name]
    honest = getattr(rule.owner, rule.member)
    monkeypatch.setattr(rule.owner, rule.member, lambda *a, **k: rule.instead(honest, *a, **k))
    seeds = sorted(SEEDS, key=lambda seed: plot_of(seed) != rule.plot)

    assert any(re.search(rule.harm, failure_of(seed)) for seed in seeds)


@pytest.mark.long
@pytest.mark.parametrize("plot", ["storm", "reshaping", "succession"])
def test_every_promise_holds_while_replicas_meet_damage_together(plot, monkeypatch):
    ambushes = [(ANY, "damage"), ("DECIDE sent", "damage")]
    monkeypatch.setitem(PLOTS, plot, replace(PLOTS[plot], ambushes=ambushes))

    assert transaction_run.run(list(PLOTS).index(plot)).faults["damage"]


def failure_of(seed: int) -> str:
    try:
        transaction_run.run(seed)
    except SimulationFailed as failure:
        return str(failure)
    return ""
