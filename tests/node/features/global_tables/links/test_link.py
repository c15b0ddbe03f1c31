"""A link to another Region that is far, down, wrong or unused."""

import asyncio

import pytest

from stator_node.features.global_tables.links.calls import (
    UNUSED_SECONDS,
    RegionCalls,
    RegionUnreachable,
)
from support.global_tables.region_link import HOST, LoopClock, open_link
from support.virtual_hosts import run

now = LoopClock().monotonic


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
