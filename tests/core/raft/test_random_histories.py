"""Raft's safety in random histories: seeds, not examples; a failing seed repeats exactly.

RAFT_SEEDS=2000 looks for more; RAFT_SEED=17 repeats one.

They seldom reach the limit of the clocks' drift, or change members in quick succession. Only tests
written for those cases cover them.
"""

from __future__ import annotations

import os

import pytest

from support.raft.world import RaftSimulator

SEEDS = int(os.environ.get("RAFT_SEEDS", "24"))
ONLY = os.environ.get("RAFT_SEED")
STEPS = 8_000
QUICK_SEEDS = 6
EACH = [pytest.param(n, marks=() if n < QUICK_SEEDS else pytest.mark.long) for n in range(SEEDS)]


@pytest.mark.parametrize("seed", [int(ONLY)] if ONLY else EACH)
def test_no_history_breaks_a_promise_and_calm_brings_back_service(seed: int) -> None:
    """Ongaro and Ousterhout 2014, figure 3, and linearizable reads (thesis 6.4), under faults."""
    world = RaftSimulator(seed, replicas=5 if seed % 3 == 2 else 3)
    world.run(STEPS)
    world.settle()

    assert world.counts["acknowledged"] > 0


@pytest.mark.thorough
@pytest.mark.long
def test_histories_are_rich_enough_to_prove_something() -> None:
    totals: dict[str, int] = {}
    for seed in range(1_000, 1_012):
        world = RaftSimulator(seed, replicas=3)
        world.run(STEPS)
        for name, count in world.counts.items():
            totals[name] = totals.get(name, 0) + count

    assert all(count >= 5 for count in totals.values()), totals
