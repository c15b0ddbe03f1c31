"""The control store keeps its promises while supervisors race, die and freeze, and zones are lost.

What is checked of each seed is in `control_run.py`.
"""

from __future__ import annotations

from dataclasses import replace

import pytest

from simulation.control import control_run
from simulation.machines.world import SimulationFailed
from stator_core.engine.system_partition.head import Head
from stator_node.engine.tables import catalog

pytestmark = pytest.mark.long


def test_every_promise_holds_under_faults(control_seed, clean_run):
    report = clean_run(control_run, control_seed)
    assert report.outcomes["ok"] > 10


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(8))
def test_every_promise_holds_with_five_voters(seed):
    assert control_run.run(seed, nodes=9).outcomes["ok"] > 10


@pytest.mark.thorough
def test_runs_are_rich_enough_to_prove_something(clean_run):
    reports = [clean_run(control_run, seed) for seed in (0, 1, 3, 6)]
    assert sum(each.epochs for each in reports) > 10
    for outcome in ("not_done", "CreateTable", "DeleteTable"):
        assert sum(each.outcomes.get(outcome, 0) for each in reports) > 5, outcome


def no_epoch_check(patch):
    honest = Head.written

    def written(self, epoch, revision, **kinds):
        return honest(replace(self, epoch=epoch, revision=revision - 1), epoch, revision, **kinds)

    patch.setattr(Head, "written", written)
    harms = "has written|not linearizable|differ in|is lost|is there|given twice"
    return "turns", f"{harms}|two tables of one identifier"


def an_identifier_is_reused(patch):
    honest = catalog.Catalog.__init__

    def forgetful(self, store):
        honest(self, store)
        self._next = max((each.identifier for each in self.tables.values()), default=0) + 1

    patch.setattr(catalog.Catalog, "__init__", forgetful)
    return "turns", "identifier . is given twice|identifier .. is given twice"


@pytest.mark.thorough
@pytest.mark.parametrize("plant", [no_epoch_check, an_identifier_is_reused])
def test_a_planted_mistake_is_found_out(plant, monkeypatch):
    plot, harm = plant(monkeypatch)
    with pytest.raises(SimulationFailed, match=harm):
        run_until_one_fails(plot)


def run_until_one_fails(plot):
    for seed in range(control_run.PLOTS.index(plot), 80, len(control_run.PLOTS)):
        control_run.run(seed)
