"""Small servers on loopback that answer a trigger's calls as a test says."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from typing import Any

import orjson
import uvloop

from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import Definition, Settings, Target
from stator_node.features.triggers.targets.calls import TargetCalls

Reply = bytes | Callable[[asyncio.StreamWriter], Awaitable[object]]
STREAM = "arn:aws:dynamodb:us-east-1:111122223333:table/T/stream/2026-01-01T00:00:00.000"
SHOWN = {
    "eventName": "INSERT",
    "eventSourceARN": STREAM,
    "dynamodb": {"ApproximateCreationDateTime": 86400},
}
EVENT = Event([Record(n, "s", str(n), f"id{n}", orjson.dumps(SHOWN)) for n in (1, 2, 3)])


def answer(status: int, body: bytes = b"", *headers: str) -> bytes:
    lines = f"HTTP/1.1 {status} X", f"Content-Length: {len(body)}", *headers, "", ""
    return "\r\n".join(lines).encode() + body


async def cut_off(writer: asyncio.StreamWriter) -> None:
    writer.write(answer(200, b"null")[:-2])
    writer.close()


class Server:
    """Gives its replies in turn, and the last one ever after."""

    target: Target

    def __init__(self, replies: tuple[Reply, ...]) -> None:
        self.calls = TargetCalls()
        self.requests: list[tuple[dict[str, str], bytes]] = []
        self._replies = replies

    async def call(self, event: Event = EVENT, **changes: Any) -> Outcome:
        target = replace(self.target, **changes)
        return await self.calls.call(Definition("u", "f", Settings(), target), event)

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            with suppress(asyncio.IncompleteReadError, ConnectionError):
                while await reader.readexactly(1) == b"P":
                    lines = (await reader.readuntil(b"\r\n\r\n")).decode().splitlines()[1:-1]
                    headers = dict(line.split(": ", 1) for line in lines)
                    body = await reader.readexactly(int(headers["Content-Length"]))
                    reply = self._replies[min(len(self.requests), len(self._replies) - 1)]
                    self.requests.append((headers, body))
                    if isinstance(reply, bytes):
                        writer.write(reply)
                    else:
                        await reply(writer)
        finally:
            writer.close()


@asynccontextmanager
async def serving(*replies: Reply, tls: ssl.SSLContext | None = None) -> AsyncIterator[Server]:
    server = Server(replies)
    async with await asyncio.start_server(server.serve, "127.0.0.1", 0, ssl=tls) as listener:
        url = f"http://me:hush@127.0.0.1:{listener.sockets[0].getsockname()[1]}/?key=hush"
        server.target = Target(url, headers={"X-Key": "hush"})
        try:
            yield server
        finally:
            await server.calls.close()


def outcomes(*replies: Reply, count: int = 1, **changes: Any) -> tuple[list[Outcome], Server]:
    async def run() -> tuple[list[Outcome], Server]:
        async with serving(*replies) as server:
            return [await server.call(**changes) for _ in range(count)], server

    found, server = uvloop.run(run())
    assert "hush" not in str(found)
    return found, server
