"""The server that accepts calls from other Regions.

Invariants: under TLS a sender is the Region that its certificate names; what is under way is
bounded for each sender and kind of call, so batches never crowd out messages.
"""

from __future__ import annotations

import logging
import ssl
from collections import Counter
from collections.abc import Awaitable, Callable
from pathlib import Path

import orjson

from stator_core.errors import DynamoDBError, ValidationException
from stator_node.engine.cluster_client.partition_call import refusal
from stator_node.engine.transport.connection import FrameConnection
from stator_node.engine.transport.frame_format import FrameRefused, Hello, Status
from stator_node.engine.transport.server import FrameServer, Request
from stator_node.engine.transport.tls_files import dns_names, for_listening
from stator_node.engine.transport.tls_renewal import Renewal
from stator_node.features.global_tables.links import protocol
from stator_node.features.global_tables.links.protocol import Call, Members
from stator_node.pending import Tasks

logger = logging.getLogger(__name__)

# Both are given the sender's Region first, and raise DynamoDBError.
Take = Callable[[str, bytes], Awaitable[bytes]]
Receive = Callable[[str, Members], Awaitable[Members]]

UNDER_WAY_BYTES_MAX = 64 << 20
CALL_BYTES_MIN = 256 << 10  # what a small call counts for: so there are at most 256


class _Server(FrameServer):
    def greet(self, connection: FrameConnection, hello: Hello) -> None:
        own, name = self.hello.sender_id, protocol.certified_name(hello.sender_id)
        if hello.receiver_id != own or hello.sender_id == own:
            raise FrameRefused(f"{protocol.WRONG_REGION} {own}")
        if isinstance(connection.tls, ssl.SSLObject) and name not in dns_names(connection.tls):
            raise FrameRefused(f"the caller's certificate lacks the DNS name {name}")
        super().greet(connection, hello)


class RegionServer:
    """`take` gets batches, `receive` messages, and `serve` forwarded client requests."""

    def __init__(
        self, region: str, take: Take, receive: Receive, serve: Take | None = None
    ) -> None:
        self._region = region
        self._receive = receive
        self._handlers: dict[int, Take | None] = {
            Call.BATCH: take,
            Call.MESSAGE: self._message,
            Call.CLIENT: serve,
        }
        self._under_way: Counter[tuple[str, int]] = Counter()
        self._tasks = Tasks()
        self._server: FrameServer | None = None

    async def start(self, host: str, port: int, tls: Path | None = None) -> int:
        """Returns the port. Raises OSError, TlsRefused."""
        files = protocol.tls_files(tls) if tls else None
        server = _Server(protocol.hello_of(self._region), self, tls=for_listening(files))
        renewal = Renewal(files, None, server) if files else None
        await server.start(host, port)
        self._server = server
        if renewal is not None:
            self._tasks.start(renewal.run())
        return server.port

    async def stop(self) -> None:
        self._tasks.cancel()
        server, self._server = self._server, None
        if server is not None:
            await server.stop()

    def raft_received(self, sender: Hello, partition_id: int, message: bytes) -> None:
        """No group spans Regions."""

    def request_received(self, sender: Hello, request: Request) -> None:
        share, size = (sender.sender_id, request.operation), max(len(request.body), CALL_BYTES_MIN)
        if self._under_way[share] + size > UNDER_WAY_BYTES_MAX:
            request.answer(Status.UNAVAILABLE, b"")
            return
        self._under_way[share] += size
        self._tasks.start(self._answer(sender.sender_id, request, size))

    async def _answer(self, sender: str, request: Request, size: int) -> None:
        try:
            handler = self._handlers.get(request.operation)
            if handler is None:
                raise ValidationException(f"{self._region} knows no call {request.operation}")
            request.answer(Status.RESULT, await handler(sender, request.body))
        except DynamoDBError as error:
            request.answer(Status.REFUSED, refusal(error))
        except Exception:
            logger.exception("a call of Region %s failed", sender)
            request.answer(Status.UNKNOWN, b"")
        finally:
            self._under_way[sender, request.operation] -= size

    async def _message(self, sender: str, body: bytes) -> bytes:
        members = protocol.members_of(body)
        if members is None:
            raise ValidationException("A message must be a JSON object")
        return orjson.dumps(await self._receive(sender, members))
