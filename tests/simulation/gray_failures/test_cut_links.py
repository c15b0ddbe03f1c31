"""While links stay cut, partitions are led and served, and reads are recent."""

import pytest

from simulation.gray_failures import link_run
from simulation.machines.world import SimulationFailed
from stator_node.engine.replicas.peer_contact import PeerContact
from stator_node.engine.transport import contacts
from stator_node.engine.transport.detours import Detours
from support.variants import thorough_but

pytestmark = pytest.mark.long

NO_DETOURS = (Detours, "_try", lambda *_: None)
# What is taken out, the plot that needs it, and what is found.
MISTAKES = {
    "nodes take no detour": (NO_DETOURS, "one link", "the index gives an item"),
    "gateways take no detour": (NO_DETOURS, "gateway", "takes no write"),
    "silent callers are not missed": (
        (contacts, "SILENT_SWEEPS_MAX", 1_000),
        "cannot call",
        "has no leader",
    ),
    "every replica is current": ((PeerContact, "age_of", lambda *_: 0), "alone", "s old"),
}


def test_every_promise_holds_while_links_are_cut(link_seed):
    link_run.run(link_seed)


@pytest.mark.parametrize("name", thorough_but(next(iter(MISTAKES)), MISTAKES))
def test_a_mistake_is_found_out(name, monkeypatch):
    planted, plot, found = MISTAKES[name]
    monkeypatch.setattr(*planted)

    def harms():
        """A mistake may do several kinds of harm, and each run ends at its first."""
        for seed in range(link_run.PLOTS.index(plot), 40, len(link_run.PLOTS)):
            try:
                link_run.run(seed)
            except SimulationFailed as failure:
                yield str(failure)

    assert any(found in harm for harm in harms())
