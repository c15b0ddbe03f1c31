"""A pool whose processes all wait long for a CPU is slow, but does not stop."""

import asyncio

import pytest

from simulation.cluster_run import ending
from simulation.cluster_world import Shape
from simulation.control.control_world import ControlWorld
from support.api.control_plane import table_body

pytestmark = pytest.mark.long


def starve(world, node, seconds):
    """Let the process run for only a few loop iterations, about once in `seconds`."""
    node.freeze()
    pause = seconds * (0.5 + world.random.random())
    world.after(pause, node.thaw)
    world.after(pause + 0.000_1, lambda: starve(world, node, seconds))


@pytest.mark.parametrize("loses_leader", [False, True])
def test_tables_are_created_although_round_trips_outlast_the_election_timeout(loses_leader):
    pool = ControlWorld(0, Shape(3), gateways=1)

    async def create(gateway):
        bodies = (table_body(TableName=f"table-{number}") for number in range(20))
        await asyncio.gather(*(gateway.ask("CreateTable", **each) for each in bodies))

    with ending(pool.world):
        pool.calm_down()
        pool.run(2)
        for node in pool.world.nodes.values():
            starve(pool.world, node, 0.6)
        pool.run(30)
        if loses_leader:
            next(node for node, of in pool.system_replicas() if of.raft.leads).kill()
            pool.run(40)
        pool.do("c1", create, 120)
        tables = pool.leader.catalog.tables
        assert pool.run(200, until=lambda: all(it.status == "ACTIVE" for it in tables.values()))
