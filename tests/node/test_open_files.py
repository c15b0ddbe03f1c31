"""Near the limit on open files every server closes new connections, also before a TLS handshake."""

from __future__ import annotations

import asyncio
import os
import resource
import ssl
from contextlib import closing, contextmanager
from types import SimpleNamespace

import pytest
import uvloop

from stator_node import open_files
from stator_node.api.http.server import HttpServer
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.server import FrameServer
from stator_node.memory import ManualClock


@contextmanager
def nearly_used_up():
    """Nothing is left but the reserve."""
    before = resource.getrlimit(resource.RLIMIT_NOFILE)
    next_number = os.open(os.devnull, os.O_RDONLY)
    os.close(next_number)
    resource.setrlimit(resource.RLIMIT_NOFILE, (next_number + open_files.RESERVE_MIN, before[1]))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, before)


def test_raising_the_limit_makes_room():
    with nearly_used_up():
        assert not open_files.has_capacity()
        open_files.raise_limit()
        assert open_files.has_capacity()


@pytest.mark.parametrize("secure", [False, True])
def test_a_silent_newcomer_is_hung_up_on_silently(secure, caplog):
    def tls():
        return ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER) if secure else None

    async def story():
        unasked = SimpleNamespace(operations=frozenset(), verify=None, account="")
        http = HttpServer(unasked, unasked, ManualClock())
        frames = FrameServer(Hello("cluster", "n1", "node", "z1"), unasked, tls=tls())
        await http.start("127.0.0.1", 0, tls=tls())
        await frames.start("127.0.0.1", 0)
        for endpoint in (http, frames):
            with nearly_used_up():
                reader, writer = await asyncio.open_connection("127.0.0.1", endpoint.port)
                with closing(writer):
                    assert await asyncio.wait_for(reader.read(), 20) == b""
        await http.stop(0)
        await frames.stop()

    uvloop.run(story())
    assert {record.name for record in caplog.records} <= {open_files.__name__}
