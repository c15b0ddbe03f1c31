"""Every change reaches its triggers in order under all faults, and planted mistakes are found."""

import pytest

from simulation.features import trigger_run
from simulation.machines.world import SimulationFailed
from stator_core.features.triggers.attempts import Attempts
from stator_node.features.triggers.delivery.deliverer import Deliverer
from support.variants import thorough_but

pytestmark = pytest.mark.long

MISTAKES = {
    "no parent is awaited": (Deliverer, "_awaited_parent", lambda _: None),
    "a failure counts as done": (Attempts, "note", lambda self, _: self._pass(len(self.records))),
}


def test_every_promise_holds_for_triggers(trigger_seed):
    counts = trigger_run.run(trigger_seed).operations

    assert counts["all"] >= counts["changes"] > 10 and counts["items"]


@pytest.mark.parametrize("name", thorough_but(next(iter(MISTAKES)), MISTAKES))
def test_a_mistake_is_found_out(name, monkeypatch):
    monkeypatch.setattr(*MISTAKES[name])

    with pytest.raises(SimulationFailed, match="an item"):
        list(map(trigger_run.run, range(20)))
