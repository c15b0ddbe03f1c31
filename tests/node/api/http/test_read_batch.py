"""Requests of one turn of the loop are served together, and each is answered as ever."""

from __future__ import annotations

import asyncio
import select

import orjson
import pytest

from stator_node.api.http import read_batch
from support.api.http_wire import Held, ScriptedExecutor, request, run, serving, until


def get(number):
    return request("GetItem", orjson.dumps({"n": number}))


async def connected(served, count):
    clients = [await served.connect() for _ in range(count)]
    await until(lambda: served.endpoint.connections == count)
    return clients


@pytest.mark.parametrize(
    "padding, answered_before",
    [(0, [0, 1, 1, 1, 4]), (read_batch.ANSWER_BYTES_MAX, [0, 1, 2, 3, 4])],
    ids=["short", "long"],
)
def test_the_first_read_is_answered_at_once_and_short_answers_leave_together(
    monkeypatch, padding, answered_before
):
    monkeypatch.setattr(read_batch, "MEMBERS_MAX", 3)
    sockets, seen = [], []

    def answer(body):
        seen.append(len(select.select(sockets, [], [], 0)[0]))
        return orjson.dumps(body) + b" " * padding

    async def scenario():
        async with serving(ScriptedExecutor(GetItem=answer)) as served:
            clients = await connected(served, 5)
            for number, client in enumerate(clients):
                sockets.append(client.writer.get_extra_info("socket"))
                client.writer.transport.pause_reading()
                client.writer.write(get(number))
            await until(lambda: len(seen) == len(clients))
            for number, client in enumerate(clients):
                client.writer.transport.resume_reading()
                assert (await client.reply()).json == {"n": number}

    run(scenario())

    assert seen == answered_before


def test_what_follows_a_read_on_its_connection_is_answered_after_it():
    async def scenario():
        held = Held()
        async with serving(ScriptedExecutor(GetItem=orjson.dumps, PutItem=held)) as served:
            clients = await connected(served, 3)
            for client in clients:
                client.writer.write(get(1) + request("Unknown") + get(2) + request() + get(3))
                client.writer.write_eof()
            await until(lambda: len(held.pending) == len(clients))
            for pending in held.pending:
                pending.resolve(b"{}")

            for client in clients:
                replies = [await client.reply() for _ in range(5)]
                assert replies.pop(1).status == 400
                assert [each.json for each in replies] == [{"n": 1}, {"n": 2}, {}, {"n": 3}]
                assert await client.ended()

    run(scenario())


def test_a_server_that_stops_answers_what_waits_for_its_batch():
    async def scenario():
        stopping = []

        def answer(body):
            if not stopping:  # It begins in the next turn, before the batch is served.
                stopping.append(asyncio.ensure_future(served.endpoint.stop(grace_seconds=20.0)))
            return orjson.dumps(body)

        async with serving(ScriptedExecutor(GetItem=answer)) as served:
            clients = await connected(served, 3)
            for number, client in enumerate(clients):
                client.writer.write(get(number))

            for number, client in enumerate(clients):
                assert (await client.reply()).json == {"n": number}
                assert await client.ended()
            await stopping[0]

    run(scenario())
