"""The HTTP server of a side port, such as a pod's probes or the operator's API.

It has the main server's parser, TLS and count of connections, and nothing of DynamoDB's protocol.
A connection serves one request. aiohttp would cost every pod 10 MB and a fifth of a second at its
start, and bounds neither connections nor a client's time.
"""

from __future__ import annotations

import asyncio
import logging
from abc import abstractmethod
from dataclasses import dataclass, replace
from http import HTTPStatus
from typing import ClassVar, cast

from stator_node import machine
from stator_node.api.http.connection_server import ConnectionServer
from stator_node.api.http.limits import PARSE_SLICE_BYTES, HttpLimits
from stator_node.api.http.parser import Refused, RequestParser
from stator_node.api.http.response import CONTINUE, Answer, Answers
from stator_node.api.sigv4_claim import Body, Headers
from stator_node.interfaces import Clock
from stator_node.web_pages import page_of

logger = logging.getLogger(__name__)

NO_PAGES = "no web page is served; in a browser, open this port by its IP address"


@dataclass(frozen=True, slots=True)
class SideRequest:
    method: str
    url: str
    headers: Headers
    body: bytes
    transport: asyncio.Transport  # knows the client's address and certificate


class SideServer(ConnectionServer["_Connection"]):
    """`limits.body_seconds_max` bounds the reading of a request, and again that of its answer."""

    limits: HttpLimits
    # Whether a client that has ended its side of the connection still gets its answer.
    answers_after_eof: ClassVar[bool]

    def __init__(self, limits: HttpLimits) -> None:
        super().__init__(limits, machine.clock())
        self._answers = Answers(lambda: b"-")

    @abstractmethod
    async def answer(self, request: SideRequest) -> Answer:
        """Answer a request. This is cancelled when its connection ends."""

    @abstractmethod
    def refusal(self, status: HTTPStatus, message: str) -> Answer:
        """Return the answer to a request that `answer` did not get, or has failed on."""

    async def stop(self, grace_seconds: float = 0.0) -> None:
        if self.port:
            await super().stop(grace_seconds)

    def write(self, answer: Answer) -> bytes:
        self._answers.set_date(self._clock.now())
        return self._answers.write(replace(answer, close=True))

    def _connection(self) -> _Connection:
        return _Connection(self, self._clock)


class _Connection(asyncio.Protocol):
    def __init__(self, server: SideServer, clock: Clock) -> None:
        self._server, self._clock = server, clock
        self._parser = RequestParser(self, server.limits)
        self._answering: asyncio.Task[None] | None = None
        self._since = clock.monotonic()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        if not self._server.admit(self):
            self.abort()

    def connection_lost(self, error: Exception | None) -> None:
        self._server.forget(self)
        self._parser.close()
        if self._answering is not None:
            self._answering.cancel()
        del self._parser  # It refers back here, as a cancelled task does.
        self._answering = None

    def data_received(self, data: bytes) -> None:
        for start in range(0, len(data), PARSE_SLICE_BYTES):
            if self._answering is not None or self._transport.is_closing():
                return
            try:
                self._parser.feed(data[start : start + PARSE_SLICE_BYTES])
            except Refused as refused:
                if self._answering is None:
                    status = HTTPStatus(refused.answer.status)
                    self._send(self._server.refusal(status, "this is no HTTP, or too much of it"))

    def eof_received(self) -> bool:
        return self._answering is not None and self._server.answers_after_eof

    def request_received(
        self, method: bytes, url: bytes, headers: Headers, body: Body, keep_alive: bool
    ) -> None:
        if self._answering is not None or self._transport.is_closing():
            return
        if page_of(method, headers) is not None:
            self._send(self._server.refusal(HTTPStatus.FORBIDDEN, NO_PAGES))
        else:
            target = url.decode("latin-1")
            request = SideRequest(method.decode(), target, headers, bytes(body), self._transport)
            self._answering = asyncio.ensure_future(self._answer(request))

    def continue_expected(self) -> None:
        if not self._transport.is_closing():
            self._transport.write(CONTINUE)

    def sweep(self, tick: float) -> None:
        is_clients_turn = self._answering is None or self._answering.done()
        if is_clients_turn and tick - self._since > self._server.limits.body_seconds_max:
            self.abort()

    def abort(self) -> None:
        self._transport.abort()
        if self._answering is not None:
            self._answering.cancel()

    def stop(self) -> None:
        self.abort()

    async def _answer(self, request: SideRequest) -> None:
        try:
            answer = await self._server.answer(request)
        except Exception:
            # A bug in one handler must not stop the others.
            logger.exception("%s %s failed", request.method, request.url.partition("?")[0])
            answer = self._server.refusal(HTTPStatus.INTERNAL_SERVER_ERROR, "the log says why")
        self._send(answer)

    def _send(self, answer: Answer) -> None:
        if not self._transport.is_closing():
            self._since = self._clock.monotonic()
            self._transport.write(self._server.write(answer))
            self._transport.close()
