"""Nodes' names become addresses, and a slow resolver does not delay the health check."""

from __future__ import annotations

import asyncio
import socket
from ipaddress import ip_address

from stator_core.features.cache.rules import CacheNode
from stator_node.features.cache.dax.addresses import FIRST_SECONDS_MAX, RESOLVE_SECONDS, Addresses
from support.virtual_time import VirtualTimeLoop

OWN = "127.0.0.1"


class ResolvingLoop(VirtualTimeLoop):
    def __init__(self):
        super().__init__()
        self.names = {"known": "127.0.0.2"}

    async def getaddrinfo(self, host, port, **_):
        await asyncio.sleep(60 if host == "slow" else 0.01)
        if host not in self.names:
            raise socket.gaierror("unknown")
        return [(0, 0, 0, "", (self.names[host], 0))]


def run(story):
    async def main():
        loop = asyncio.get_running_loop()
        addresses = Addresses(loop.time)

        async def located(*hosts):
            found = await addresses.of([CacheNode(1, "z", each, 1) for each in hosts], OWN)
            return [(node.host, str(ip_address(packed))) for node, packed in found]

        await story(loop, located)
        addresses.close()

    with asyncio.Runner(loop_factory=ResolvingLoop) as runner:
        runner.run(main())


def test_a_node_that_cannot_be_found_is_left_out_unless_it_is_this_one():
    async def story(loop, located):
        found = await located("", "known", "127.0.0.3", "unknown", "slow")
        assert found == [(OWN, OWN), ("known", "127.0.0.2"), ("127.0.0.3", "127.0.0.3")]
        assert loop.time() <= FIRST_SECONDS_MAX + 0.01
        assert await located("unknown") == [("unknown", OWN)]

    run(story)


def test_the_last_address_serves_until_a_new_one_is_known():
    async def story(loop, located):
        await located("known")
        for names, address in (({}, "127.0.0.2"), ({"known": "127.0.0.4"}, "127.0.0.4")):
            loop.names = names
            await asyncio.sleep(RESOLVE_SECONDS)
            assert await located("known") == [("known", "127.0.0.2")]
            await asyncio.sleep(1)
            assert await located("known") == [("known", address)]

    run(story)
