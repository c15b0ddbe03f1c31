"""The operator's port, over real sockets: bounds, waits that are given up, certificates."""

from __future__ import annotations

import asyncio
import contextlib
import ssl
from collections.abc import Awaitable, Callable
from http import HTTPStatus
from pathlib import Path

import orjson
import pytest

from stator_core.features.operator_api.protocol import PROTOCOL_HEADER
from stator_core.json_types import Members
from stator_node.engine.transport.tls_files import for_connecting, for_listening
from stator_node.features.operator_api.http_messages import OperatorRequest, Refused
from stator_node.features.operator_api.server import LIMITS, OperatorServer
from support import virtual_hosts
from support.machine.certificates import Authority, laid

PROTOCOL = f"{PROTOCOL_HEADER}: 1\r\n".encode()


async def send(port: int, content: bytes, tls: ssl.SSLContext | None = None) -> tuple[int, object]:
    """Status and JSON of the answer to these bytes."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port, ssl=tls)
    writer.write(content.replace(b"\r\n", b"\r\n" + PROTOCOL, 1))
    top, _, body = (await reader.read()).partition(b"\r\n\r\n")
    writer.close()
    return int(top.split(b" ")[1]), orjson.loads(body)


async def echo(request: OperatorRequest) -> Members:
    return {"path": list(request.path), "members": request.members}


def with_endpoint(
    answering: Callable[[OperatorRequest], Awaitable[Members]],
    body: Callable[[OperatorServer], Awaitable[None]],
) -> None:
    async def run() -> None:
        endpoint = OperatorServer(answering)
        await endpoint.start("127.0.0.1", 0)
        try:
            await body(endpoint)
        finally:
            await endpoint.stop()

    asyncio.run(run())


def test_a_request_is_answered_with_json() -> None:
    async def body(endpoint: OperatorServer) -> None:
        asked = b'PUT /v1/tables/a HTTP/1.1\r\nContent-Length: 7\r\n\r\n{"b":1}'
        assert await send(endpoint.port, asked) == (
            200,
            {"path": ["tables", "a"], "members": {"b": 1}},
        )

    with_endpoint(echo, body)


def test_refusals_and_failures_are_told_apart() -> None:
    async def answering(request: OperatorRequest) -> Members:
        if request.path == ("refused",):
            raise Refused(HTTPStatus.CONFLICT, "NameInUse", "say")
        raise RuntimeError("a bug")

    async def body(endpoint: OperatorServer) -> None:
        refused = await send(endpoint.port, b"GET /v1/refused HTTP/1.1\r\n\r\n")
        assert refused == (409, {"reason": "NameInUse", "message": "say"})
        failed = await send(endpoint.port, b"GET /v1/other HTTP/1.1\r\n\r\n")
        assert failed == (500, {"reason": "Failed", "message": "the log says why"})
        unread = await send(endpoint.port, b"nonsense\r\n\r\n")
        assert unread[0] == 400

    with_endpoint(answering, body)


@pytest.mark.parametrize(
    "head, status",
    [
        ("GET /v1/pool HTTP/1.1\r\nA: " + "x" * 3 * LIMITS.header_bytes_max, 400),
        ("GET /v1/pool HTTP/1.1\r\nno colon", 400),
        ("PUT /v1/x HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 1", 400),
        ("PUT /v1/x HTTP/1.1\r\nContent-Length: -1", 400),
        (f"PUT /v1/x HTTP/1.1\r\nContent-Length: {LIMITS.body_bytes_max + 1}", 413),
        ("POST /v1/x HTTP/1.1\r\nOrigin: null", 403),
        ("GET /v1/pool HTTP/1.1\r\nHost: a.test\r\nAccept-Language: en", 403),
    ],
    ids=lambda value: str(value)[:60],
)
def test_what_is_malformed_too_large_or_of_a_web_page_is_refused(head, status) -> None:
    async def body(endpoint: OperatorServer) -> None:
        assert (await send(endpoint.port, f"{head}\r\n\r\n".encode()))[0] == status

    with_endpoint(echo, body)


def test_an_operator_of_another_protocol_gets_no_json_to_act_on() -> None:
    async def body(endpoint: OperatorServer) -> None:
        reader, writer = await asyncio.open_connection("127.0.0.1", endpoint.port)
        writer.write(b"GET /v1/pool HTTP/1.1\r\n\r\n")
        answer = await reader.read()
        writer.close()
        assert answer.startswith(b"HTTP/1.1 426 ") and answer.endswith(b"upgrade the operator\n")

    with_endpoint(echo, body)


def test_an_answer_is_not_waited_for_without_end() -> None:
    async def run() -> None:
        loop = asyncio.get_running_loop()
        endpoint = OperatorServer(lambda _: loop.create_future())
        await endpoint.start("127.0.0.1", 0)
        reader, writer = await asyncio.open_connection("127.0.0.1", endpoint.port)
        began = loop.time()
        writer.write(b"GET /v1/pool HTTP/1.1\r\n%b\r\n" % PROTOCOL)
        with contextlib.suppress(ConnectionError):
            assert await reader.read() == b""
        assert 45 <= loop.time() - began < 47
        writer.close()
        await endpoint.stop()

    virtual_hosts.run(run())


def test_who_hangs_up_is_not_waited_for() -> None:
    asked, ended = asyncio.Event(), asyncio.Event()

    async def waits(_: OperatorRequest) -> Members:
        asked.set()
        try:
            await asyncio.Event().wait()
        finally:
            ended.set()
        return {}

    async def body(endpoint: OperatorServer) -> None:
        _, writer = await asyncio.open_connection("127.0.0.1", endpoint.port)
        writer.write(b"GET /v1/asks?wait=30 HTTP/1.1\r\n%b\r\n" % PROTOCOL)
        await asked.wait()
        writer.close()
        await ended.wait()

    with_endpoint(waits, body)


def test_a_server_that_closes_gives_up_what_waits() -> None:
    asked = asyncio.Event()

    async def waits(_: OperatorRequest) -> Members:
        asked.set()
        return await asyncio.get_running_loop().create_future()

    async def body(endpoint: OperatorServer) -> None:
        reader, writer = await asyncio.open_connection("127.0.0.1", endpoint.port)
        writer.write(b"GET /v1/asks?wait=30 HTTP/1.1\r\n%b\r\n" % PROTOCOL)
        await asked.wait()
        await endpoint.stop()
        assert await reader.read() == b""
        writer.close()

    with_endpoint(waits, body)


def test_more_connections_than_there_may_be_are_closed() -> None:
    async def body(endpoint: OperatorServer) -> None:
        silent = [
            await asyncio.open_connection("127.0.0.1", endpoint.port)
            for _ in range(LIMITS.connections_max)
        ]
        with pytest.raises((OSError, IndexError)):
            await send(endpoint.port, b"GET /v1/pool HTTP/1.1\r\n\r\n")
        for _, writer in silent:
            writer.close()

    with_endpoint(echo, body)


def test_who_has_a_certificate_for_another_pool_is_told_no(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    own = Authority(tmp_path, "own")
    files = laid(tmp_path, "supervisor", own, dns="db.ours.svc", peer_name="db.ours.svc")
    stranger = laid(tmp_path, "stranger", own, dns="db.other.svc")

    async def run() -> None:
        endpoint = OperatorServer(echo, tls=for_listening(files))
        await endpoint.start("127.0.0.1", 0)
        try:
            asked = b"GET /v1/pool HTTP/1.1\r\n\r\n"
            status, _ = await send(endpoint.port, asked, for_connecting(files))
            assert status == 200
            for _ in range(2):
                status, body = await send(endpoint.port, asked, for_connecting(stranger))
                assert (status, "db.other.svc" in str(body)) == (403, True)
        finally:
            await endpoint.stop()

    asyncio.run(run())
    assert len([line for line in caplog.messages if "db.other.svc" in line]) == 1


@pytest.mark.long
def test_only_who_has_a_certificate_of_the_authority_is_heard(tmp_path: Path) -> None:
    own, other = Authority(tmp_path, "own"), Authority(tmp_path, "other")
    files, stranger = laid(tmp_path, "supervisor", own), laid(tmp_path, "stranger", other)
    operator = laid(tmp_path, "operator", own)

    async def run() -> None:
        endpoint = OperatorServer(echo, tls=for_listening(files))
        await endpoint.start("127.0.0.1", 0)
        try:
            asked = b"GET /v1/pool HTTP/1.1\r\n\r\n"
            status, _ = await send(endpoint.port, asked, for_connecting(operator))
            assert status == 200
            with pytest.raises((OSError, IndexError)):
                await send(endpoint.port, asked, for_connecting(stranger))
            with pytest.raises((OSError, IndexError)):
                await send(endpoint.port, asked)

            renewed = for_listening(stranger)
            assert renewed is not None
            await endpoint.renew(renewed)
            status, _ = await send(endpoint.port, asked, for_connecting(stranger))
            assert status == 200
        finally:
            await endpoint.stop()

    asyncio.run(run())
