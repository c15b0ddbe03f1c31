"""The gRPC server: it listens, and hands each call to `services.py`.

That module and protobuf take a twentieth of a start. So they are loaded by the first call, unless
the process asks for them sooner.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING

import grpc
import grpc.aio

from stator_node import listening
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.printing import host_and_port

if TYPE_CHECKING:
    from stator_node.api.grpc.services import GrpcServices

# For answers that have left our hands and not yet the machine, when the server stops.
FLUSH_SECONDS = 0.2
LEAVING_SECONDS = 3_600.0  # so long that gRPC's own grace is never the one that ends


class GrpcServer(grpc.GenericRpcHandler):  # type: ignore[misc]  # grpc has no types.
    """The gRPC port. Call `start`, then `stop`. `make_services` gets the address listened on."""

    def __init__(
        self,
        make_services: Callable[[str], GrpcServices],
        limits: GrpcLimits | None = None,
        credentials: grpc.ServerCredentials | None = None,
    ) -> None:
        self._make_services = make_services
        self._limits = limits or GrpcLimits()
        self._credentials = credentials
        self._address = ""
        self._services: GrpcServices | None = None
        self._announcing: asyncio.Task[None] | None = None
        self._server: grpc.aio.Server | None = None
        self._is_stopping = False

    async def start(self, host: str, port: int) -> int:
        """Listen, and return the port. Port 0 takes a free one. Raises OSError if it is taken."""
        assert self._server is None
        server = grpc.aio.server(options=self._limits.options())
        server.add_generic_rpc_handlers((self,))
        first, *others = listening.hosts_of(host)
        bound = self._listen(server, host_and_port(first, port))
        # gRPC itself takes every address to be those of both families.
        for other in others if first != listening.EVERY_ADDRESS else ():
            try:
                self._listen(server, host_and_port(other, bound))
            except OSError as error:
                listening.warn_unserved(other, bound, error)
        self._address = host_and_port(host, bound)
        await server.start()
        self._server = server
        return bound

    def load_services(self) -> GrpcServices:
        """Return the services, which are made at the first use. Call it only after `start`."""
        if self._services is None:
            self._services = self._make_services(self._address)
            if self._is_stopping:
                self._services.stop()
            # It ends before a first call's handler begins, because that must await its request.
            self._announcing = asyncio.create_task(self._services.announce())
        return self._services

    def service(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler | None:
        """Return the handler of a call. gRPC asks this for each one."""
        return (self._services or self.load_services()).handler_of(details)

    async def stop(self, grace_seconds: float) -> None:
        """Begin nothing new, let what is under way finish for so long, then break off the rest."""
        server, self._server = self._server, None
        if server is None:
            return
        self._is_stopping = True
        loop, services = asyncio.get_running_loop(), self._services
        grace_ends = loop.time() + grace_seconds
        if services is not None:
            await services.drain()
            services.stop()
            # Calls that gRPC has not handed over yet get a refusal now, but CANCELLED after this.
            await services.calls.finish(min(grace_seconds, FLUSH_SECONDS))
        # This sends GOAWAY, so clients take their next calls elsewhere while the old ones end.
        leaving = asyncio.create_task(server.stop(grace_seconds + LEAVING_SECONDS))
        if services is not None:
            await services.calls.finish(grace_ends - loop.time())
            await services.streams.finish(grace_ends - loop.time())
        await asyncio.wait([leaving], timeout=FLUSH_SECONDS)
        # gRPC's own grace would also wait for health watchers, whose streams never end by
        # themselves; and two calls of its stop() at once crash the process (grpcio 1.85).
        leaving.cancel()
        await asyncio.wait([leaving])
        await server.stop(0)

    def _listen(self, server: grpc.aio.Server, address: str) -> int:
        try:
            if self._credentials is None:
                bound = server.add_insecure_port(address)
            else:
                bound = server.add_secure_port(address, self._credentials)
        except RuntimeError as error:
            raise OSError(str(error)) from error
        if bound == 0:
            raise OSError("the address cannot be bound")
        return int(bound)
