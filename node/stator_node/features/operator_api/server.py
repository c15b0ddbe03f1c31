"""The supervisor's server for the operator API: JSON over HTTP, one request a connection.

In: connections from the operator's pod; where pods speak by TLS, both sides show a certificate of
the cluster's authority, as with frames. Out: requests for `requests.py`, and its answers.
`wiring.py` opens it. Invariants: what one request may take is bounded (bytes, time, connections); a
request that waits is given up when its asker hangs up.
"""

from __future__ import annotations

import asyncio
import logging
import ssl
from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial
from http import HTTPStatus

from stator_core.json_types import Members
from stator_node import open_files
from stator_node.engine.transport.peer_warnings import PeerWarnings, log_failed_handshakes
from stator_node.engine.transport.tls_files import name_mismatch
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    Refused,
    answer_bytes,
    malformed,
    parse_body,
    parse_head,
    refusal_bytes,
)
from stator_node.listening import Listener, Serve, one_request

logger = logging.getLogger(__name__)

HEAD_BYTES_MAX = 8_192
READ_SECONDS_MAX = 5.0
ANSWER_SECONDS_MAX = 45.0  # longer than any wait that may be asked for
HANDSHAKE_SECONDS_MAX = 5.0
CONNECTIONS_MAX = 64

Answering = Callable[[OperatorRequest], Awaitable[Members]]
_BUSY = Refused(
    HTTPStatus.SERVICE_UNAVAILABLE, "Busy", "too many requests at one time: ask again later"
)
_FAILED = Refused(HTTPStatus.INTERNAL_SERVER_ERROR, "Failed", "the supervisor's log says why")


class OperatorServer:
    """Listens for the operator. `answering` answers a request, or raises Refused."""

    def __init__(self, answering: Answering, *, tls: ssl.SSLContext | None = None) -> None:
        self._answering = answering
        self._tls = tls
        self._complaints = PeerWarnings()
        if tls is not None:
            log_failed_handshakes(tls, self._complaints)
        self._server: Listener | None = None
        self._open: set[asyncio.Task[None]] = set()

    @property
    def port(self) -> int:
        assert self._server is not None
        return self._server.port

    async def start(self, host: str, port: int) -> None:
        """Listen. Raises OSError."""
        self._server = await Listener.open(self._serving(), host, port)

    async def renew(self, tls: ssl.SSLContext) -> None:
        """Take connections under this context from now on. Raises OSError."""
        assert self._server is not None
        log_failed_handshakes(tls, self._complaints)
        self._tls = tls
        await self._server.hand_over(self._serving())

    async def stop(self) -> None:
        """Stop listening, and give up what is waited for."""
        if self._server is None:
            return
        self._server.close()
        waiting = tuple(self._open)
        for task in waiting:
            task.cancel()
        await asyncio.gather(*waiting, return_exceptions=True)

    def _serving(self) -> Serve:
        return partial(
            asyncio.start_server,
            self._begin,
            limit=HEAD_BYTES_MAX,
            ssl=open_files.with_capacity_check(self._tls),
            ssl_handshake_timeout=None if self._tls is None else HANDSHAKE_SECONDS_MAX,
        )

    def _begin(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.get_running_loop().create_task(self._serve(reader, writer))
        self._open.add(task)
        task.add_done_callback(self._open.discard)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Answer the one request of a connection."""
        async with one_request(writer):
            strange = name_mismatch(writer.get_extra_info("ssl_object"))
            if strange is None:
                answer = await self._answer(reader)
            else:
                self._complaints.say("somebody", f"refused: {strange}")
                answer = refusal_bytes(Refused(HTTPStatus.FORBIDDEN, "Forbidden", strange))
            if answer is not None:
                async with asyncio.timeout(READ_SECONDS_MAX):
                    writer.write(answer)
                    await writer.drain()

    async def _answer(self, reader: asyncio.StreamReader) -> bytes | None:
        """Return the answer to the connection's request, or None if it is to get none."""
        if len(self._open) > 2 * CONNECTIONS_MAX or not open_files.has_capacity():
            return None  # The request is not even read.
        try:
            async with asyncio.timeout(READ_SECONDS_MAX):
                request = await _read(reader)
        except Refused as refused:
            return refusal_bytes(refused)
        if len(self._open) > CONNECTIONS_MAX:
            return refusal_bytes(_BUSY)
        answering = asyncio.ensure_future(self._answered(request))
        gone = asyncio.ensure_future(reader.read(1))
        try:
            await asyncio.wait(
                (answering, gone),
                timeout=ANSWER_SECONDS_MAX,
                return_when=asyncio.FIRST_COMPLETED,
            )
            return answering.result() if answering.done() else None
        finally:
            for each in (answering, gone):
                each.cancel()
            await asyncio.gather(answering, gone, return_exceptions=True)

    async def _answered(self, request: OperatorRequest) -> bytes:
        try:
            return answer_bytes(HTTPStatus.OK, await self._answering(request))
        except Refused as refused:
            return refusal_bytes(refused)
        except Exception:
            # A bug in one handler must not stop the others.
            logger.exception("%s /v1/%s failed", request.method, "/".join(request.path))
            return refusal_bytes(_FAILED)


async def _read(reader: asyncio.StreamReader) -> OperatorRequest:
    """Read a request.

    Raises Refused, and OSError or IncompleteReadError if the client goes away.
    """
    try:
        request, body_bytes = parse_head(await reader.readuntil(b"\r\n\r\n"))
    except asyncio.LimitOverrunError as error:
        raise malformed(f"the head of a request has at most {HEAD_BYTES_MAX} bytes") from error
    return replace(request, members=parse_body(await reader.readexactly(body_bytes)))
