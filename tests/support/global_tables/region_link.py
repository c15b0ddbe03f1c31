"""The port of the Region `us` with handlers that a test steers, and the calls of `eu` to it."""

from __future__ import annotations

import asyncio
import contextlib

import pytest

from stator_node.features.global_tables.links.calls import RegionCalls, RegionUnreachable
from stator_node.features.global_tables.links.protocol import Call
from stator_node.features.global_tables.links.server import RegionServer

HOST = "127.0.0.1"


class LoopClock:
    def monotonic(self):
        return asyncio.get_running_loop().time()


class LinkFixture:
    """Batches and clients' requests are noted in `taken`, and go to `handle`."""

    def __init__(self, tls):
        self.taken = []
        self.handle = self.echo
        self.refusal = None  # of messages to the controller
        self.calls = RegionCalls("eu", LoopClock(), lambda: 0.5, tls=tls)
        self.port = RegionServer("us", self._take, self._hear, self._take)
        self.number = 0

    @property
    def endpoint(self):
        return f"{HOST}:{self.number}"

    async def echo(self, sender, body):
        return body

    async def stall(self, sender, body):
        await asyncio.sleep(30)
        return body

    async def send(self, body=b"{}", region="us", call=Call.BATCH):
        return await self.calls.call(region, self.endpoint, call, body)

    async def failure(self, **members):
        with pytest.raises(RegionUnreachable) as raised:
            await self.send(**members)
        return raised.value

    async def _take(self, sender, body):
        self.taken.append(body)
        return await self.handle(sender, body)

    async def _hear(self, sender, members):
        if self.refusal:
            raise self.refusal
        return {sender: members}


@contextlib.asynccontextmanager
async def open_link(calling_tls=None, listening_tls=None):
    border = LinkFixture(calling_tls)
    border.number = await border.port.start(HOST, 0, listening_tls)
    try:
        yield border
    finally:
        border.calls.close()
        await border.port.stop()
        await asyncio.sleep(0.02)
