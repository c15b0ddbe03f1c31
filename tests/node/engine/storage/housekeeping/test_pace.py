"""Housekeeping takes a fifth of the time while clients are served, and all of it otherwise."""

import asyncio

import pytest

from stator_core.engine.scheduling import Clients
from stator_node.engine.storage.housekeeping.pace import Pace
from stator_node.scheduler import running_scheduler
from support import virtual_hosts


@pytest.mark.parametrize("units_per_second, share", [(0, 1), (10_000, 0.2)])
def test_steps_give_way_to_clients(units_per_second, share):
    async def run():
        pace, now = Pace(), asyncio.get_running_loop().time
        running_scheduler().clients, began = Clients(lambda: units_per_second * now()), now()
        for _ in range(5):
            async with pace.step():
                await asyncio.sleep(2)
            await pace.rest()
        return pace.seconds / (now() - began)

    assert virtual_hosts.run(run()) == pytest.approx(share, rel=0.01)
