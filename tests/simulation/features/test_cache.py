"""No answer of a cache is older than its bound under all faults, and planted mistakes are found."""

import pytest

from simulation.features import cache_run
from simulation.machines.world import SimulationFailed
from stator_core.features.cache import leases
from stator_core.features.cache.contents import Contents
from stator_core.features.cache.entries import groups_of
from stator_node.features.cache.subscription import Subscription
from support.variants import thorough_but

pytestmark = pytest.mark.long

GRANTED = leases.Leases.granted


def drop_entries_alone(self, key, _digest):
    self.entries.drop(key)
    for group in groups_of(key):
        self.entries.drop_group(group)


def renew_by_any_grant(self, session, grant, asked_at):
    if (lease := self._leases.get(grant.partition_id)) is not None:
        lease.session, lease.grant = session, grant
    GRANTED(self, session, grant, asked_at)


# The seed at which the search begins, and what is replaced.
MISTAKES = {
    "a lease lasts a minute": (3, (leases, "LEASE_SECONDS", 60.0)),
    "a late fill is kept": (2, (Contents, "changed", drop_entries_alone)),
    "another leader renews a lease": (
        0,
        (leases.Leases, "granted", renew_by_any_grant),
        (leases.Leases, "_end", lambda *_: None),
    ),
    "the other node is not told": (1, (Subscription, "tell", lambda *_: None)),
}


def test_every_promise_holds_for_the_cache(cache_seed):
    counts = cache_run.run(cache_seed).operations

    assert counts["writes"] > 20 and counts["calm reads"] > 50
    assert counts["hits of items"] > counts["writes"] and counts["hits of queries"]


@pytest.mark.parametrize("name", thorough_but(next(iter(MISTAKES)), MISTAKES))
def test_a_mistake_is_found_out(name, monkeypatch):
    first, *replaced = MISTAKES[name]
    for each in replaced:
        monkeypatch.setattr(*each)

    with pytest.raises(SimulationFailed, match="behind"):
        list(map(cache_run.run, range(first, first + 20)))
