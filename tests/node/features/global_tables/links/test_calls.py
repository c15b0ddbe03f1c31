"""Calls to another Region: answers, errors, and links that are slow, down, wrong or unused."""

import asyncio

import pytest

from stator_core.errors import ConditionalCheckFailedException
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import FrameServer
from stator_node.features.global_tables.links.calls import (
    ANSWER_SECONDS,
    UNUSED_SECONDS,
    RegionCalls,
    RegionUnreachable,
)
from stator_node.features.global_tables.links.protocol import hello_of
from support.region_link import HOST, LoopClock, open_link
from support.virtual_hosts import run

now = LoopClock().monotonic


def test_answers_and_errors_arrive_as_they_were_given():
    async def refuse(sender, body):
        raise ConditionalCheckFailedException("no", Item={"a": {"S": "b"}})

    async def story():
        async with open_link() as link:
            assert await link.calls.ask("us", link.endpoint, {"a": 1}) == {"eu": {"a": 1}}
            link.handle = refuse
            with pytest.raises(ConditionalCheckFailedException, match="no") as raised:
                await link.send()
            assert raised.value.members == {"Item": {"a": {"S": "b"}}}

    run(story())


def test_a_region_that_is_away_is_said_at_once_and_found_again():
    async def story():
        async with open_link() as link:
            await link.port.stop()
            error = await link.failure()
            assert (error.reason, error.was_sent, now() < 0.1) == ("Unreachable", False, True)
            assert error.body()["__type"].endswith("#ServiceUnavailable")
            assert f"Region us at {link.endpoint}" in error.message
            await link.port.start(HOST, link.number)
            await asyncio.sleep(3)
            assert await link.send() == b"{}"

    run(story())


def test_the_next_gateway_behind_an_address_takes_over_without_an_error():
    async def story():
        async with open_link() as link:
            await link.send()
            await link.port.stop()
            await link.port.start(HOST, link.number)
            await asyncio.sleep(0.01)
            assert await link.send() == b"{}"

    run(story())


def test_a_slow_answer_is_given_up_and_not_asked_for_again():
    async def story():
        async with open_link() as link:
            link.handle = link.stall
            error = await link.failure()
            assert (error.reason, error.was_sent) == ("Unreachable", True)
            assert now() == pytest.approx(ANSWER_SECONDS, abs=0.5)
            assert len(link.taken) == 1

    run(story())


@pytest.mark.parametrize("round_trip", [0.3, 2.5])
def test_a_link_holds_over_a_long_way(round_trip):
    async def pass_on(reader, writer):
        while data := await reader.read(65536):
            asyncio.get_running_loop().call_later(round_trip / 2, writer.write, data)
        writer.close()

    async def story():
        async def relay(reader, writer):
            connections.append(writer)
            far_reader, far_writer = await asyncio.open_connection(HOST, link.number)
            await asyncio.gather(pass_on(reader, far_writer), pass_on(far_reader, writer))

        connections = []
        async with open_link() as link:
            await asyncio.start_server(relay, HOST, 1)
            for _ in range(10):
                assert await link.calls.ask("us", f"{HOST}:1", {}) == {"eu": {}}
            assert len(connections) == 1

    run(story())


@pytest.mark.parametrize(
    "status, body",
    [
        (Status.RESULT, b"\xff"),
        (Status.RESULT, b""),
        (Status.RESULT, b"[]"),
        (Status.REDIRECT, b"{}"),
        (Status.REFUSED, b'{"name":1}'),
        (Status.REFUSED, b'{"name":"ValidationException","message":1,"members":{}}'),
        (99, b"{}"),
    ],
)
def test_rubbish_is_a_bad_answer(status, body):
    class Rubbish:
        def request_received(self, sender, request):
            request.answer(status, body)

    async def story():
        async with open_link() as link:
            await FrameServer(hello_of("us"), Rubbish()).start(HOST, 1)
            link.number = 1
            error = await link.failure()
            assert (error.reason, error.was_sent) == ("BadAnswer", True)

    run(story())


@pytest.mark.parametrize("region, said", [("asia", "is of Region us"), ("eu", "this very Region")])
def test_another_region_than_the_one_meant_gets_nothing(region, said):
    async def story():
        async with open_link() as link:
            error = await link.failure(region=region)
            assert (error.reason, link.taken) == ("WrongRegion", [])
            assert said in error.message

    run(story())


def test_nothing_is_sent_plainly_to_a_host_that_is_not_private():
    async def story():
        async with open_link() as link:
            link.calls = RegionCalls("eu", LoopClock(), is_private=lambda host: False)
            assert "need --region-tls" in (await link.failure()).message
            with pytest.raises(RegionUnreachable, match="is no HOST:PORT"):
                await link.calls.ask("us", HOST, {})

    run(story())


def test_an_unused_link_closes_and_is_made_again():
    async def story():
        async with open_link() as link:
            before = asyncio.all_tasks()
            await link.send()
            await asyncio.sleep(UNUSED_SECONDS + 1)
            assert asyncio.all_tasks() > before
            await asyncio.sleep(UNUSED_SECONDS)
            assert asyncio.all_tasks() == before
            assert await link.send() == b"{}"

    run(story())
