"""Every storage process is as far ahead as the clock that a test moves, a late one too."""

from __future__ import annotations

import asyncio

import orjson
import pytest

from stator_node.engine.cluster_client.clock import BROADCAST_SECONDS, ClusterClock
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Address
from stator_node.memory import ManualClock
from stator_node.movable_clock import MovableClock
from support import virtual_hosts
from support.engine.scripted_links import NODES, ScriptedLinks
from support.small_cluster import SmallCluster
from support.virtual_time import run


@pytest.fixture
def links() -> ScriptedLinks:
    return ScriptedLinks()


@pytest.fixture
def clock() -> MovableClock:
    return MovableClock(ManualClock())


def cluster_clock(links: ScriptedLinks, clock: MovableClock) -> ClusterClock:
    view = ClusterView(links, ManualClock(), "z1")  # type: ignore[arg-type]
    for number, node_id in enumerate(NODES, 1):
        view.join(node_id, f"z{number}", Address("127.0.0.1", number))
    return ClusterClock(clock, view)


def told(links: ScriptedLinks) -> list[tuple[str, float]]:
    assert {each.operation for each in links.asked} == {OperationCode.MOVE_CLOCK}
    return [(each.node_id, each.members) for each in links.asked]


def test_every_pod_is_told_at_once_how_far_ahead_it_is_to_be(
    links: ScriptedLinks, clock: MovableClock
) -> None:
    cluster_clock(links, clock)

    clock.advance(60)
    clock.advance(5)

    everybody = [(node_id, ahead) for ahead in (60.0, 65.0) for node_id in NODES]
    assert told(links) == everybody


def test_a_pod_that_was_not_there_is_told_again_and_nobody_of_a_clock_that_stayed(
    links: ScriptedLinks, clock: MovableClock
) -> None:
    async def body() -> None:
        running = asyncio.ensure_future(cluster_clock(links, clock).run())
        await asyncio.sleep(BROADCAST_SECONDS * 1.5)
        assert links.asked == []
        clock.advance(60)
        await asyncio.sleep(BROADCAST_SECONDS)
        running.cancel()
        assert told(links) == [(node_id, 60.0) for node_id in NODES] * 2

    run(body())


def test_a_pod_follows_if_it_was_started_for_tests_and_refuses_else() -> None:
    async def body() -> None:
        async with SmallCluster() as cluster:
            first, second, _ = cluster.pods
            assert first.node is not None
            assert second.node is not None
            movable = first.node.host.clock = MovableClock(ManualClock(1_000.0))

            taken = await cluster.ask(first.node_id, 0, OperationCode.MOVE_CLOCK, 60.0)
            refused = await cluster.ask(second.node_id, 0, OperationCode.MOVE_CLOCK, 60.0)

            assert taken.status is Status.RESULT
            assert movable.now() == 1_060.0
            assert refused.status is Status.UNAVAILABLE
            assert "--test-clock" in orjson.loads(refused.body)["reason"]

    virtual_hosts.run(body())
