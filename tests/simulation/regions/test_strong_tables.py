"""Strong tables are linearizable over simulated Regions, and planted mistakes are found."""

from __future__ import annotations

import asyncio

import pytest

from simulation.machines.world import SimulationFailed
from simulation.regions import strong_run
from simulation.regions import strong_scenarios as plots
from stator_core.features.global_tables.strong.member import Member
from stator_core.features.global_tables.strong.ordering import Ordering
from stator_node.engine.feeds.sources import HostedSource
from stator_node.features.global_tables.strong.items import StrongItems
from stator_node.pending import as_pending
from support.variants import thorough_but

pytestmark = pytest.mark.long
SMALL = (1, 1, 1)


def takes_all(self, now, ask, honest=Ordering.take):
    self._written.clear()
    self._floor = 0
    return honest(self, now, ask)


def all_early(self, now, honest=Member.turn):
    turn = honest(self, now)
    turn.early, turn.late = turn.early + turn.late, []
    return turn


# What is replaced and by what; a plot and its Regions.
MISTAKES = {
    "reads do not ask the journal": (
        (StrongItems, "catch_up", lambda *_: as_pending(True)),
        (plots.cuts, SMALL),
    ),
    "no write is turned back": ((Ordering, "take", takes_all), (plots.cuts, SMALL)),
    "answering before the sync": ((Member, "turn", all_early), (plots.blackout, SMALL)),
    "the local lead is not confirmed": (
        (HostedSource, "confirm", lambda _: asyncio.sleep(0)),
        (plots.deposed, (3, 1, 1)),
    ),
}


def test_every_promise_holds_for_strong_tables(strong_seed):
    assert strong_run.run(strong_seed).operations["add"]


def test_a_seed_repeats_exactly():
    assert strong_run.run(0, shape=SMALL) == strong_run.run(0, shape=SMALL)


@pytest.mark.parametrize("name", thorough_but(next(iter(MISTAKES)), MISTAKES))
def test_a_mistake_is_found_out(name, monkeypatch):
    planted, (plot, shape) = MISTAKES[name]
    monkeypatch.setattr(*planted)

    with pytest.raises(SimulationFailed, match=r"not linearizable|the stream of"):
        [strong_run.run(seed, plot, shape) for seed in range(60)]
