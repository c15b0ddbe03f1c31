"""The simulator finds a process that follows a wrong clock."""

from __future__ import annotations

import pytest

from simulation import cluster_run
from simulation.control import control_run
from simulation.machines.world import SimulationFailed
from simulation.regions import region_run
from simulation.regions.region_clients import TABLE, key_of, value_of
from simulation.regions.region_scenarios import cut, link
from stator_core.engine.agreed_time import AgreedTime, _Majority
from stator_node.engine.cluster_client.agreed_clock import AgreedClock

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


def winner_after_a_leader_was_ahead():
    """Two Regions that are cut apart write one item. The first writer's clock is two days ahead."""
    run, key = region_run.RegionRun(0, (3, 1)), key_of("both")
    with cluster_run.ending(run.world):
        link(run, run.regions)
        run.clients.is_open = False
        cut(run, *run.regions)
        (hurt,) = (node for node, hosted in run.cluster.hosted() if hosted.may_write)
        hurt.clock.error = 2 * 86_400.0
        for region, value in zip(run.regions, ("first", "last"), strict=True):
            run.ask(region, "PutItem", TableName=TABLE, Item=key | {"v": {"S": value}})
            run.pass_time(0.5)
        run.world.network.heal()
        run.need(run.why_not_equal)
        return value_of(run.ask(run.regions[0], "GetItem", TableName=TABLE, Key=key)["Item"])


def test_the_last_writer_wins_over_one_whose_clock_is_ahead(monkeypatch):
    assert winner_after_a_leader_was_ahead() == "last"

    monkeypatch.setattr(*MISTAKES["it goes by its wall clock"])
    assert winner_after_a_leader_was_ahead() == "first"


def failure_of(seed):
    try:
        cluster_run.run(seed)
    except SimulationFailed as failure:
        return str(failure)
    return ""
