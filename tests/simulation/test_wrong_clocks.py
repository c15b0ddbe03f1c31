"""The simulator finds a process that follows a wrong clock."""

from __future__ import annotations

import pytest

from simulation import cluster_run, control_run
from simulation.world import SimulationFailed
from stator_core.engine.agreed_time import AgreedTime, _Majority
from stator_node.engine.cluster.agreed_clock import AgreedClock

pytestmark = pytest.mark.long

MISTAKES = {
    "it goes by its wall clock": (AgreedClock, "now", lambda self: self._machine.now()),
    "any one clock is a majority": (
        AgreedTime,
        "_majority",
        lambda _, walls, _zones: _Majority(max(walls.values()), True) if walls else None,
    ),
}


@pytest.mark.parametrize("name", MISTAKES)
def test_a_mistake_is_found_out(name, monkeypatch):
    monkeypatch.setattr(*MISTAKES[name])

    assert any("follows a wrong clock" in failure_of(seed) for seed in (2, 3, 5, 6, 7, 8, 9, 10))


@pytest.mark.thorough
@pytest.mark.parametrize("seed", [217, 220])
def test_a_clock_is_set_back_while_its_process_is_frozen(seed):
    control_run.run(seed)


def failure_of(seed):
    try:
        cluster_run.run(seed)
    except SimulationFailed as failure:
        return str(failure)
    return ""
