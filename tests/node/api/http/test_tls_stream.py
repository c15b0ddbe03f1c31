"""TLS passes large requests and answers through small buffers, and loses nothing at a close."""

import asyncio
import contextlib
import gc
import ssl
import weakref

import pytest

from stator_node.api.http.limits import HttpLimits
from stator_node.api.http.response import Answer
from stator_node.api.http.side_server import SideServer
from support.api.http_wire import NEVER, RawClient, ScriptedExecutor, request, run, serving, until
from support.machine.certificates import Authority

LARGE = b'{"a":"%b"}' % (b"0123456789" * 1_200_000)


class WatchedContext(ssl.SSLContext):
    """Notes the most that one of OpenSSL's memory buffers has held, which it keeps for good."""

    peak = 0

    def wrap_bio(self, incoming, outgoing, *given, **named):
        made = super().wrap_bio(incoming, outgoing, *given, **named)

        def watched(method):
            def call(*arguments):
                result = method(*arguments)
                self.peak = max(self.peak, incoming.pending, outgoing.pending)
                return result

            return call

        made.read, made.write = watched(made.read), watched(made.write)
        return made


@contextlib.asynccontextmanager
async def https(folder, **limits):
    authority, context = Authority(folder, "ours"), WatchedContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.sign("server"))
    trust = ssl.create_default_context(cafile=authority.certificate)
    bounds = HttpLimits(sweep_seconds=NEVER, **limits)
    async with serving(ScriptedExecutor(Query=lambda _: LARGE), limits=bounds, tls=context) as it:

        async def connect(version=ssl.TLSVersion.TLSv1_3):
            trust.maximum_version = version
            streams = await asyncio.open_connection("127.0.0.1", it.endpoint.port, ssl=trust)
            stack.callback(streams[1].transport.abort)
            return RawClient(*streams)

        with contextlib.ExitStack() as stack:
            yield it, connect, context


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_large_bodies_leave_small_buffers_and_the_last_answer_is_whole(tmp_path, version):
    async def scenario():
        async with https(tmp_path) as (served, connect, context):
            client = await connect(version)
            put = request(body=LARGE[:1_000_000] + b'"}')
            await client.send(put, request("Query"), request("Query", connection="close"))
            assert [(await client.reply()).body == it for it in (b"{}", LARGE, LARGE)] == [True] * 3
            assert await client.ended()
            await until(lambda: served.endpoint.connections == 0)
            assert 0 < context.peak < 40_000

    run(scenario())


def test_a_client_without_tls_is_dropped_and_one_that_closes_is_forgotten(tmp_path):
    async def scenario():
        async with https(tmp_path) as (served, connect, _):
            plain, secure = await served.connect(), await connect()
            await plain.send(request())
            assert b"HTTP" not in await plain.reader.read()
            assert (await secure.ask(request())).status == 200
            await secure.close()
            await until(lambda: served.endpoint.connections == 0)

    run(scenario())


def test_answers_that_nobody_reads_count_toward_the_servers_bound(tmp_path):
    async def scenario():
        async with https(tmp_path, body_bytes_max=1 << 20, held_bytes_max=1 << 20) as parts:
            served, connect, _ = parts
            reading, stalled = await connect(), await connect()
            await stalled.send(request("Query"))
            await stalled.head()
            served.after(1)
            assert len((await reading.ask(request("Query"))).body) == len(LARGE)
            assert served.endpoint.connections == 2
            served.after(4)
            served.after(4)
            assert (await reading.ask(request())).status == 200
            assert (served.endpoint.connections, served.endpoint.held_bytes) == (1, 0)

    run(scenario())


class Waiting(SideServer):
    """Answers a GET at once, and nothing else."""

    answers_after_eof = False

    async def answer(self, asked):
        if asked.method != "GET":
            await asyncio.Event().wait()
        return Answer(200)

    def refusal(self, status, message):
        return Answer(status)


@contextlib.asynccontextmanager
async def main_port(context):
    async with serving(ScriptedExecutor(), tls=context) as served:
        yield served.endpoint


@contextlib.asynccontextmanager
async def side_port(context):
    server = Waiting(HttpLimits())
    await server.start("127.0.0.1", 0, context)
    try:
        yield server
    finally:
        await server.stop()


@pytest.mark.parametrize("port", [main_port, side_port])
@pytest.mark.parametrize(
    "sent", [b"GET / HTTP/1.1\r\n\r\n", request(), b"nonsense\r\n", b""], ids=range(4)
)
def test_an_ended_connection_is_freed_at_once(port, sent, tmp_path):
    """The collector counts objects, so it would let OpenSSL's memory pile up to 100 MB."""
    alive = weakref.WeakSet()

    class Noting(ssl.SSLContext):
        def wrap_bio(self, *given, **named):
            alive.add(made := super().wrap_bio(*given, **named))
            return made

    authority, context = Authority(tmp_path, "ours"), Noting(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.sign("server"))
    trust = ssl.create_default_context(cafile=authority.certificate)

    async def scenario():
        async with port(context) as server:
            _, writer = await asyncio.open_connection("127.0.0.1", server.port, ssl=trust)
            await until(lambda: server.connections == len(alive) == 1)
            writer.write(sent)
            writer.close()
            await until(lambda: not server.connections)
            for _ in range(5):  # A cancelled answer ends in a later iteration.
                await asyncio.sleep(0)
            assert not alive

    gc.disable()
    try:
        run(scenario())
    finally:
        gc.enable()
