"""A link reconnects as soon as its node is heard."""

from __future__ import annotations

import asyncio
import socket

import pytest

from stator_node.engine.transport import link as link_module
from support.engine.frame_peers import (
    HOST,
    Pod,
    hello_of,
    run,
    until,
)


def test_a_node_that_runs_again_is_linked_to_without_a_pause(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Else a leader waits for seconds for the only follower that could take its entries."""
    monkeypatch.setattr(link_module, "RECONNECT_SECONDS_MIN", 60.0)
    monkeypatch.setattr(link_module, "RECONNECT_SECONDS_MAX", 60.0)

    async def story() -> None:
        a, b = Pod("a"), Pod("b")
        await a.start()
        a.server.on_greeted = a.links.wake
        with socket.socket() as taken:
            taken.bind((HOST, 0))
            port = taken.getsockname()[1]
        a.connect("b", port)
        await until(lambda: "node b" in a.links.complaints._absent)
        await b.server.start(HOST, port)
        b.connect("a", a.server.port)
        await until(lambda: a.links.is_up("b"))

    run(story())


def test_a_node_that_speaks_before_it_listens_is_asked_again_at_once(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A process that starts has links before it has a server."""
    pauses: list[float] = []
    honest = link_module.wait_until_set

    async def counted(woken: asyncio.Event, seconds: float) -> bool:
        pauses.append(seconds)
        return await honest(woken, seconds)

    async def story() -> None:
        a = await Pod("a").start()
        monkeypatch.setattr(link_module, "wait_until_set", counted)
        with socket.socket() as taken:
            taken.bind((HOST, 0))
            port = taken.getsockname()[1]
        a.connect("b", port)
        await until(lambda: len(pauses) >= 4)
        seen = len(pauses)
        a.links.wake(hello_of("b"))
        await until(lambda: len(pauses) >= seen + 1)
        assert pauses[seen] < pauses[seen - 1]
        assert pauses[seen] <= 2 * link_module.RECONNECT_SECONDS_MIN * 1.5

    run(story())
