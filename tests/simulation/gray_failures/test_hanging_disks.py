"""What `hanging_disk_run.py` promises holds, and is broken when a rule is taken out."""

from __future__ import annotations

import pytest

from simulation.gray_failures import hanging_disk_run
from simulation.machines.world import SimulationFailed
from stator_core.engine import hanging_disk
from stator_node.engine.storage_node.unfit_leader import UnfitLeader

pytestmark = pytest.mark.long


@pytest.mark.parametrize("seed", range(3))
def test_a_hanging_disk_costs_at_most_five_seconds_and_slow_ones_name_nobody(seed):
    hanging_disk_run.run(seed)


def test_a_node_that_keeps_its_leads_is_found_out(monkeypatch):
    monkeypatch.setattr(UnfitLeader, "_hand_over", lambda *_: None)

    with pytest.raises(SimulationFailed, match="a write waits too long"):
        list(map(hanging_disk_run.run, (0, 1, 3, 4)))


def test_a_node_that_does_not_compare_its_disk_with_its_peers_is_found_out(monkeypatch):
    def is_overdue(syncs, *, was_hanging):
        return syncs.waited >= hanging_disk.OVERDUE_SECONDS

    monkeypatch.setattr(hanging_disk, "is_hanging", is_overdue)

    with pytest.raises(SimulationFailed, match="though all disks are slow"):
        hanging_disk_run.run(2)
