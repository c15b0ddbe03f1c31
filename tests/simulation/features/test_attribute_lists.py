"""DAX's attribute lists outlive a zone that is lost, with its disks, while they are being made."""

from __future__ import annotations

import asyncio
import itertools
from contextlib import suppress

import pytest

from simulation.cluster_run import ending
from simulation.cluster_world import Shape
from simulation.control.control_world import CALLER, ControlWorld
from stator_core.errors import ServiceUnavailable
from stator_core.features.cache.dax.attribute_lists import Lookup
from stator_core.raft.settings import Settings
from stator_node.engine.storage.records import Records
from stator_node.features.cache.attribute_lists import DEFINE, KIND, RememberedLists, StoredLists

pytestmark = pytest.mark.long


async def looked_up(gateway, look):
    """By a gateway that remembers none."""
    lists = RememberedLists(gateway.remote.operation(DEFINE), asyncio.get_running_loop().time)
    look(lookup := Lookup(lists.known))
    await lists.complete(lookup, CALLER)
    return look(lookup)


async def define_for_ever(gateway, given):
    for number in itertools.count():
        names = "name", f"{number}"
        with suppress(ServiceUnavailable):
            given[await looked_up(gateway, lambda it, names=names: it.id_of(names))] = names
        await asyncio.sleep(0.02)


@pytest.mark.parametrize("seed", range(4))
def test_every_id_that_was_given_has_its_names_at_another_gateway(seed):
    pool, given = ControlWorld(seed, Shape(3, settings=Settings()), gateways=3), {}

    def operations(store, clock):
        records = Records(store, KIND, lambda _: None)
        return {DEFINE: StoredLists(records, clock, pool.world.random.randbytes).define}

    pool.more_operations = operations
    with ending(pool.world):
        pool.calm_down()
        zone = pool.leader.node.zone
        writer, reader = (name for name in pool.clients if pool.world.nodes[name].zone != zone)
        loop = pool.world.nodes[writer].loop
        loop.call_soon(lambda: loop.create_task(define_for_ever(pool.clients[writer], given)))
        assert pool.run(10.0, until=lambda: len(given) > 10 + seed)
        pool.run(seed * 0.007)

        pool.lose_zone(zone)
        before = len(given)
        assert pool.run(30.0, until=lambda: len(given) > before + 10)

        ids = list(given)
        found = pool.do(reader, lambda at: looked_up(at, lambda it: [*map(it.names_of, ids)]))
        assert found == [given[each] for each in ids]
        assert pool.leader.leadership.epoch > 1
