"""The time goes over real links, from nodes of this version and past those of a release."""

from __future__ import annotations

import asyncio
import math
from contextlib import asynccontextmanager

import pytest

from stator_core.problems import Cause
from stator_node.engine.cluster_client.agreed_clock import TOLD, AgreedClock
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Address, Links
from stator_node.engine.transport.server import FrameServer
from stator_node.memory import ManualClock
from support.backups.archived_node import SetClock
from support.virtual_hosts import run

DAY = 86_400


@asynccontextmanager
async def gateway_beside(nodes):
    """Its clock is a day ahead. Gives its agreed clock and its problems."""
    machine = SetClock()
    machine.ahead = DAY
    clock = AgreedClock(machine)
    view = ClusterView(Links(Hello("c", "g", "gateway", ""), clock, lambda: 0.5), clock, "")
    clock.follow(view, view.problems)
    servers = []
    for name in nodes:
        server = FrameServer(Hello("c", name, "node", name), None)
        server.tell_time = AgreedClock(SetClock(), name).told
        servers.append(server)
        await server.start("127.0.0.1", 0)
        view.join(name, name, Address("127.0.0.1", server.port))
    yield clock, view.problems
    view.links.close()
    await asyncio.sleep(0.1)
    for server in servers:
        await server.stop()
    await asyncio.sleep(0.1)


def test_a_gateway_has_the_nodes_time_after_one_round_trip_and_is_named():
    async def story():
        async with gateway_beside("abc") as (clock, problems):
            await asyncio.wait_for(clock.until_known(), 0.02)
            assert clock.now() == pytest.approx(SetClock().now(), abs=0.005, rel=0)
            await asyncio.sleep(3)
            assert Cause.CLOCK_WRONG in problems

    run(story())


@pytest.mark.parametrize("wall_seconds", [0, DAY])
def test_a_leap_of_the_monotonic_clock_counts_only_if_the_wall_clock_makes_it_too(wall_seconds):
    machine = ManualClock(1_000.0)
    clock = AgreedClock(machine)
    machine.advance(DAY)
    machine.set_now(1_000.0 + wall_seconds)
    assert clock.now() == 1_000.0 + wall_seconds


def test_a_process_that_wakes_to_a_clock_set_back_tells_no_time_and_takes_the_first_it_hears():
    async def story():
        async with gateway_beside("abc") as (clock, _):
            await clock.until_known()
            await asyncio.sleep(0.6)
            clock._machine.ahead -= 3
            asyncio.get_running_loop().jumping.now += 4  # No callback runs meanwhile.
            assert math.isnan(TOLD.unpack(clock.told())[1])

            true = SetClock().now()
            clock._hear("a", clock.monotonic(), TOLD.pack(true, true))
            assert TOLD.unpack(clock.told())[1] == pytest.approx(true, abs=0.005, rel=0)

    run(story())


def test_a_single_node_holds_nobody_up():
    async def story():
        async with gateway_beside("a") as (clock, _):
            await asyncio.wait_for(clock.until_known(), 1)
            assert clock.now() == pytest.approx(SetClock().now() + DAY, abs=0.005, rel=0)

    run(story())
