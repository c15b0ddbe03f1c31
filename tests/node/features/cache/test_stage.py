"""How the cache's stage counts failed requests."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.errors import (
    InternalServerError,
    ProvisionedThroughputExceededException,
    ValidationException,
)
from stator_core.features.cache.contents import Contents
from stator_core.features.cache.rules import CacheRules
from stator_node.features.cache.counters import Counters
from stator_node.features.cache.stage import CacheStage
from stator_node.interfaces import Origin
from stator_node.memory import ManualClock
from stator_node.pending import failed
from support.cache.caching import CALLER
from support.virtual_hosts import in_virtual_time


def raised(error):
    raise error


@pytest.mark.parametrize("fail", [raised, failed])
@pytest.mark.parametrize(
    "error, counted",
    [
        (ValidationException("no"), {"errors": 1}),
        (ProvisionedThroughputExceededException("no"), {"errors": 1, "throttled": 1}),
        (InternalServerError("no"), {"faults": 1}),
        (KeyError("a bug"), {"faults": 1}),
    ],
)
@in_virtual_time
async def test_a_failure_counts_by_its_kind_and_only_on_the_caches_ports(fail, error, counted):
    role = SimpleNamespace(known=SimpleNamespace(serving=None), clock=ManualClock())
    router = SimpleNamespace(operations=frozenset(), execute=lambda *_: fail(error))
    stage = CacheStage(role, Contents(CacheRules()), None, counters := Counters(), router)

    for caller in (CALLER, replace(CALLER, origin=Origin())):
        with pytest.raises(type(error)):
            await stage.execute("TransactGetItems", {}, caller)

    assert counters == Counters(requests={"TransactGetItems": 1}, **counted)
