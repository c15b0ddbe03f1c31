"""The server that accepts calls from other Regions.

Invariants: under TLS a sender is the Region that its certificate names; what is under way is
bounded for each sender and kind of call, so batches never crowd out messages.
"""

from __future__ import annotations

import asyncio
import logging
import ssl
from collections import Counter
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from typing import Final

import orjson

from stator_core.errors import DynamoDBError, ValidationException
from stator_core.json_types import Members
from stator_node import periodic
from stator_node.engine.cluster_client.partition_call import refusal
from stator_node.engine.transport.compression import LinkCompression
from stator_node.engine.transport.connection import FrameConnection
from stator_node.engine.transport.frame_format import FrameRefused, Hello, Status
from stator_node.engine.transport.server import FrameServer, Request
from stator_node.engine.transport.tls_files import TlsRefused, dns_names, for_listening
from stator_node.engine.transport.tls_renewal import LOOK_SECONDS, Renewal
from stator_node.features.global_tables.links import protocol
from stator_node.features.global_tables.links.protocol import Call
from stator_node.pending import Tasks
from stator_node.printing import host_and_port
from stator_node.roles.role import CannotStart, Role
from stator_node.roles.settings import RegionSettings

logger = logging.getLogger(__name__)

# Both are given the sender's Region first, and raise DynamoDBError.
Take = Callable[[str, bytes], Awaitable[bytes]]
Receive = Callable[[str, Members], Awaitable[Members]]

UNDER_WAY_BYTES_MAX: Final = 64 << 20
CALL_BYTES_MIN: Final = 256 << 10  # what a small call counts for: so there are at most 256


class _Server(FrameServer):
    def greet(self, connection: FrameConnection, hello: Hello) -> None:
        own, name = self.hello.sender_id, protocol.certified_name(hello.sender_id)
        if hello.receiver_id != own or hello.sender_id == own:
            raise FrameRefused(f"{protocol.WRONG_REGION} {own}")
        if isinstance(connection.tls, ssl.SSLObject) and name not in dns_names(connection.tls):
            raise FrameRefused(f"the caller's certificate lacks the DNS name {name}")
        if hello.format_level != self.hello.format_level:
            levels = [f"{it.sender_id} is at level {it.format_level}" for it in (self.hello, hello)]
            raise FrameRefused(f"{protocol.OTHER_LEVEL}: {', '.join(levels)}. {protocol.UPGRADE}")
        super().greet(connection, hello)


class RegionServer:
    """A Region's port. `take` gets batches, `receive` messages, and `serve` clients' requests."""

    def __init__(
        self, region: str, take: Take, receive: Receive, serve: Take | None = None
    ) -> None:
        self.compression: LinkCompression | None = None
        self._region = region
        self._receive = receive
        self._handlers: dict[int, Take | None] = {
            Call.BATCH: lambda sender, body: take(sender, protocol.without_checksum(body)),
            Call.MESSAGE: self._message,
            Call.CLIENT: serve,
        }
        self._under_way: Counter[tuple[str, int]] = Counter()
        self._tasks = Tasks()
        self._server: FrameServer | None = None

    async def start(self, host: str, port: int, tls: Path | None = None) -> int:
        """Begin to listen, and return the port. Raises OSError and TlsRefused."""
        files = protocol.tls_files(tls) if tls else None
        server = _Server(protocol.hello_of(self._region), self, tls=for_listening(files))
        server.compression = self.compression
        renewal = Renewal(files, None, server) if files else None
        await server.start(host, port)
        self._server = server
        if renewal is not None:
            self._tasks.start(periodic.restarting(renewal.run))
        return server.port

    async def stop(self) -> None:
        self._tasks.cancel()
        server, self._server = self._server, None
        if server is not None:
            await server.stop()

    def raft_received(self, sender: Hello, partition_id: int, message: bytes) -> None:
        """Ignore the message, because no partition's Raft group spans Regions."""

    def request_received(self, sender: Hello, request: Request) -> None:
        share, size = (sender.sender_id, request.operation), max(len(request.body), CALL_BYTES_MIN)
        # One call may exceed the bound by itself, or it would never be taken.
        if self._under_way[share] and self._under_way[share] + size > UNDER_WAY_BYTES_MAX:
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


async def listen(
    role: Role, port: RegionServer, settings: RegionSettings, *, waits_for_files: bool
) -> None:
    """Open a gateway's port, at once or when its certificates can be read. Raises CannotStart.

    A pod `waits_for_files`, and serves its own clients meanwhile.
    """
    role.at_stop(port.stop)
    try:
        await _start(port, settings)
    except TlsRefused as error:
        if not waits_for_files:
            raise CannotStart(f"--region-tls: {error}") from error
        role.run(partial(_start_later, port, settings))


async def _start(port: RegionServer, settings: RegionSettings) -> None:
    assert settings.listens is not None
    address = settings.listens.host, settings.listens.port
    try:
        await port.start(*address, settings.tls)
    except OSError as error:
        where = host_and_port(*address)
        raise CannotStart(f"cannot listen for other Regions on {where}: {error}") from error


async def _start_later(port: RegionServer, settings: RegionSettings) -> None:
    assert settings.tls is not None
    files, tried = protocol.tls_files(settings.tls), None
    while True:
        if (signature := files.signature()) != tried:
            tried = signature
            try:
                return await _start(port, settings)
            except (TlsRefused, CannotStart) as error:
                logger.error("other Regions are not heard until --region-tls changes: %s", error)
        await asyncio.sleep(LOOK_SECONDS)
