"""POSTs to servers on loopback that answer in every bad way."""

from __future__ import annotations

import asyncio
import gzip
import socket
import ssl

import pytest
import uvloop

from stator_core.features.triggers.outcomes import Outcome
from stator_node.features.triggers.targets import binding
from support.machine.certificates import Authority
from support.triggers import made_up_protocol
from support.triggers.scripted_targets import (
    Reply,
    answer,
    cut_off,
    outcomes,
    serving,
)


async def close(writer: asyncio.StreamWriter) -> None:
    writer.close()


async def hang(_: asyncio.StreamWriter) -> None:
    """It goes on reading, and answers nothing."""


def endless(piece: bytes, pause: float) -> Reply:
    async def reply(writer: asyncio.StreamWriter) -> None:
        writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
        while not writer.is_closing():
            writer.write(piece)
            await writer.drain()
            await asyncio.sleep(pause)

    return reply


BAD: dict[str, tuple[Reply, str, bool]] = {
    "error": (answer(200, b'{"errorMessage":"no"}', "x-amz-function-error: U"), "no", False),
    "the emulator's timeout": (answer(200, b"Task timed out after 3.00"), "no JSON: Task", False),
    "the emulator's exit": (answer(502, b'{"errorMessage":"exited"}'), "502: exited", False),
    "denied": (answer(401, b'{"message":"hush is wrong"}'), "401", False),
    "throttled": (answer(429), "429", True),
    "unavailable": (answer(503, b"<html>"), "503", True),
    "redirect": (answer(307, b"", "Location: /other"), "no redirect", False),
    "compressed": (answer(200, gzip.compress(b"{}"), "Content-Encoding: gzip"), "no JSON", False),
    "no HTTP": (b"SSH-2.0\r\n\r\n", "no HTTP", False),
    "huge header": (answer(200, b"", "A: " + "a" * 100_000), "no HTTP", False),
    "cut off": (cut_off, "cut off", False),
    "closed": (close, "closed the connection", False),
    "huge": (endless(b" " * 2**20, 0), "over 6291556 bytes", False),
}


@pytest.mark.parametrize("kind", BAD)
def test_a_bad_answer_is_one_failed_call(kind: str) -> None:
    reply, problem, is_away = BAD[kind]

    (found,), server = outcomes(reply)

    assert problem in str(found.problem)
    assert (found.done, found.is_away, len(server.requests)) == (0, is_away, 1)


@pytest.mark.parametrize("reply", [hang, endless(b" ", 0.01)])
def test_a_call_ends_at_its_timeout(reply: Reply) -> None:
    found, _ = outcomes(reply, timeout_seconds=0.05)

    assert found == [Outcome(0, "The call has not ended within 0.05 seconds")]


def test_a_kept_connection_that_closes_uses_no_retry_but_a_new_one_does() -> None:
    found, _ = outcomes(answer(200), close, count=3)

    assert [(it.done, it.is_away) for it in found] == [(3, False), (0, True), (0, False)]


def test_what_never_reaches_the_function_is_away() -> None:
    async def run() -> list[Outcome]:
        with socket.socket() as unheard:
            unheard.bind(("127.0.0.1", 0))
            async with serving(answer(200)) as server:
                return [
                    await server.call(url=f"http://me:hush@127.0.0.1:{unheard.getsockname()[1]}"),
                    await server.call(url=server.target.url.replace("http", "https")),
                    await server.call(url="http://me:hush@127.0.0.1:port"),
                    await server.call(headers={"X-Key": "hush\n"}),
                ]

    found = uvloop.run(run())

    assert [it.is_away for it in found] == [True] * 4
    assert "hush" not in str(found)


def test_a_private_authority_is_trusted_only_by_the_target_that_names_it(monkeypatch, tmp_path):
    made_up_protocol.install(monkeypatch)
    own, other = Authority(tmp_path, "own"), Authority(tmp_path, "other")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*own.sign("server"))

    async def run() -> list[int]:
        async with serving(answer(200), tls=tls) as server:
            url, done = server.target.url.replace("http", "made-up+https"), []
            for query in (f"&ca={own.certificate}", f"&ca={other.certificate}", ""):
                server.target = binding.of_flag(url + query, None)
                done.append((await server.call()).done)
            return done

    assert uvloop.run(run()) == [3, 0, 0]
