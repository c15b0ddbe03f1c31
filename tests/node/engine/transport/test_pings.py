"""An idle link saves half of its PINGs, and finds a lost peer no later for it."""

import asyncio

import pytest

from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.transport.pings import SWEEP_SECONDS, Pings
from stator_node.pending import Pending
from support import virtual_hosts
from support.engine.frame_peers import Pod
from support.engine.scripted_links import LoopClock


@pytest.mark.parametrize("dies_after", [10, 11])
@pytest.mark.parametrize("is_idle, peak, sent", [(False, 0, 10), (True, 0, 5), (True, 1, 10)])
def test_a_lost_peer_is_found_within_a_second_and_a_half(dies_after, is_idle, peak, sent):
    pings, answered = Pings(), [True]
    pings.peak_seconds = peak
    while not pings.is_lost(0.0):
        may_skip = is_idle and len(answered) % 2 == 1
        is_sent = pings.sweep(is_due=True, is_silent=not answered[-1], may_skip=may_skip)
        answered.append(is_sent and len(answered) <= dies_after)
    assert sum(answered[1:11]) == sent
    assert 1.25 <= (len(answered) - 1 - dies_after) * SWEEP_SECONDS <= 1.5
    assert not pings.is_lost(1.0)


@pytest.mark.parametrize("may_skip", [False, True])
def test_a_skipped_ping_does_not_shorten_the_pause_that_a_request_survives(may_skip):
    pings = Pings()
    sent = int(pings.sweep(is_due=True, is_silent=False, may_skip=may_skip))
    while not pings.is_lost(0.0, requests=1):
        sent += pings.sweep(is_due=True, is_silent=True, may_skip=False)
    assert (sent - 1) * SWEEP_SECONDS == 1.25


@pytest.mark.parametrize("pods, seconds", [(12, 1.5), (30, 1.75)])
def test_a_gateway_of_a_large_pool_finds_silent_pods_before_a_request_needs_them(pods, seconds):
    async def run():
        gateway, *peers = [await Pod(f"n{number}").start() for number in range(1 + pods)]
        links = gateway.links
        links.clock, links.request = LoopClock(), lambda *_: Pending()  # All reports are held.
        view = ClusterView(links, links.clock, "z1")
        for each in peers:
            await gateway.reach(each)
            view.join(each.node_id, "z1", links.link(each.node_id).address)
        following = asyncio.create_task(view.run())
        await asyncio.sleep(1.1)
        assert all(map(links.is_up, view.nodes))

        for each in peers:
            for connection in each.server._connections:
                connection.send = lambda *_: True
        await asyncio.sleep(seconds)

        assert all(each.has_failed for each in links.all())
        following.cancel()
        for each in (gateway, *peers):
            await each.stop()

    virtual_hosts.run(run())
