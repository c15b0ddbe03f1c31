"""Through the HTTP server: connections are counted, and a stop is graceful."""

from __future__ import annotations

import asyncio

import pytest

from stator_node.api.http.limits import HttpLimits
from support.api.http_wire import NEVER, Held, ScriptedExecutor, request, run, serving, until


def test_connections_over_the_bound_are_closed_and_room_is_given_again() -> None:
    async def scenario() -> None:
        bound = HttpLimits(sweep_seconds=NEVER, connections_max=2)
        async with serving(ScriptedExecutor(), limits=bound) as served:
            first, second = await served.connect(), await served.connect()
            assert (await first.ask(request())).status == 200
            assert (await second.ask(request())).status == 200
            third = await served.connect()
            assert await third.ended()
            assert served.endpoint.connections == 2

            await first.close()
            await until(lambda: served.endpoint.connections == 1)
            assert (await (await served.connect()).ask(request())).status == 200

    run(scenario())


def test_stopping_lets_running_requests_finish_and_takes_no_more() -> None:
    async def scenario() -> None:
        held = Held()
        executor = ScriptedExecutor(Query=held)
        async with serving(executor) as served:
            idle, busy = await served.connect(), await served.connect()
            assert (await idle.ask(request())).status == 200
            await busy.send(request("Query"), request("PutItem"))
            await until(lambda: len(held.pending) == 1)

            stopping = asyncio.ensure_future(served.endpoint.stop(grace_seconds=30.0))
            assert await idle.ended()
            held.pending[0].resolve(b'{"Count":0}')
            assert (await busy.reply()).body == b'{"Count":0}'
            assert (await busy.reply()).headers["connection"] == "close"
            assert await busy.ended()
            await stopping
            with pytest.raises(ConnectionError):
                await served.connect()

    run(scenario())


def test_stopping_does_not_wait_longer_than_the_grace() -> None:
    async def scenario() -> None:
        held = Held()
        async with serving(ScriptedExecutor(Query=held)) as served:
            client = await served.connect()
            await client.send(request("Query"))
            await until(lambda: len(held.pending) == 1)
            await served.endpoint.stop(grace_seconds=0.0)

            assert await client.ended()
            await until(lambda: served.endpoint.connections == 0)

    run(scenario())
