"""A side port's connection serves one request, and waits for no client without end."""

import asyncio
import contextlib

import pytest

from stator_node.api.http.limits import HttpLimits
from stator_node.api.http.response import Answer
from stator_node.api.http.side_server import SideServer
from support import virtual_hosts
from support.engine.scripted_links import LoopClock


class Echo(SideServer):
    answers_after_eof = False

    async def answer(self, request):
        return Answer(200, request.body)

    def refusal(self, status, message):
        return Answer(status)


def exchange(sent):
    """Return what the server says until it closes, and after how many seconds that is."""

    async def run():
        server = Echo(HttpLimits(header_seconds_max=5, body_seconds_max=5))
        clock = server._clock = LoopClock()
        await server.start("127.0.0.1", 0)
        reader, writer = await asyncio.open_connection("127.0.0.1", server.port)
        began, said = clock.monotonic(), b""
        writer.write(sent)
        with contextlib.suppress(ConnectionError):
            said = await reader.read()
        writer.close()
        await server.stop()
        return said, clock.monotonic() - began

    return virtual_hosts.run(run())


@pytest.mark.parametrize("more", [b"", b"GET / HTTP/1.1\r\n\r\n", b"nonsense\r\n"])
def test_only_the_first_request_of_a_connection_is_answered(more):
    said, _ = exchange(b"PUT / HTTP/1.1\r\nContent-Length: 5\r\n\r\nfirst" + more)

    assert said.count(b"HTTP/1.1") == 1
    assert b"Connection: close" in said and said.endswith(b"first")


@pytest.mark.parametrize("sent", [b"", b"GET /", b"PUT / HTTP/1.1\r\nContent-Length: 5\r\n\r\n"])
def test_a_client_that_stalls_is_closed(sent):
    said, seconds = exchange(sent)

    assert said == b"" and 5 <= seconds < 7
