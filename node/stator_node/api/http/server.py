"""The HTTP server: DynamoDB's JSON protocol on a port.

It is given an `Executor` and a `SignatureVerifier`. Each client gets an
`HttpConnection`; one sweep a second keeps all their time limits and the Date header. Invariants:
never more than `connections_max` connections; `held_bytes` is the sum over the connections.
"""

from __future__ import annotations

import asyncio
import os
import ssl
from collections.abc import Callable, Mapping
from functools import partial

from stator_node import open_files
from stator_node.api.http.admission import Admission
from stator_node.api.http.connection import HttpConnection
from stator_node.api.http.cors import Cors
from stator_node.api.http.limits import HttpLimits
from stator_node.api.http.read_batch import ReadBatch
from stator_node.api.http.request import ExtraEndpoint, RequestReader, noting_invocations
from stator_node.api.http.response import Answers
from stator_node.api.http.services.dispatcher import ServiceDispatcher
from stator_node.api.request_ids import RequestIds
from stator_node.api.sigv4 import SignatureVerifier
from stator_node.api.trace_context import Sample, noting_traces
from stator_node.api.unauthenticated_limit import UnauthenticatedLimit
from stator_node.interfaces import CachePort, Clock, Executor, RefusalCallback, ignore_refusal
from stator_node.listening import Listener

BACKLOG = 1_024  # connections that the kernel has accepted and the loop has not seen


class HttpServer:
    """Serves `executor` over HTTP. `region` is named in the health text."""

    def __init__(
        self,
        executor: Executor,
        verifier: SignatureVerifier,
        clock: Clock,
        *,
        region: str = "us-east-1",
        limits: HttpLimits | None = None,
        extra_endpoints: Mapping[bytes, ExtraEndpoint] | None = None,
        random_bytes: Callable[[int], bytes] = os.urandom,
        deduplicate_retries: bool = False,
        sample: Sample | None = None,
        turned_away: RefusalCallback = ignore_refusal,
        cache: CachePort = "",
        cors: Cors | None = None,
    ) -> None:
        self.cache = cache
        self.cors = cors or Cors()
        self.limits = limits or HttpLimits()
        self.admission = Admission()
        self.executor = executor
        self.turned_away = turned_away
        self.answers = Answers(RequestIds(random_bytes).next)
        verify = noting_invocations(verifier.verify) if deduplicate_retries else verifier.verify
        verify = verify if sample is None else noting_traces(verify, sample)
        strangers = UnauthenticatedLimit(clock.monotonic)
        services = ServiceDispatcher(
            executor, verifier, self.answers.new_request_id, strangers, region
        )
        self.reader = RequestReader(
            executor.operations, verify, region, self.limits, extra_endpoints, services.take
        )
        self.batch = ReadBatch()
        self.held_bytes = 0
        self.tick = clock.monotonic()
        self.port = 0  # that is listened on, once started
        self._clock = clock
        self._connections: set[HttpConnection] = set()
        self._server: Listener | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._all_gone = asyncio.Event()
        self.answers.set_date(clock.now())

    @property
    def connections(self) -> int:
        """How many clients are connected."""
        return len(self._connections)

    async def start(
        self,
        host: str,
        port: int,
        *,
        tls: ssl.SSLContext | None = None,
        reuse_port: bool = False,
    ) -> None:
        """Listen; port 0 takes any free one. Raises OSError."""
        loop = asyncio.get_running_loop()
        serve = partial(
            loop.create_server,
            lambda: HttpConnection(self),
            ssl=open_files.with_capacity_check(tls),
            reuse_port=reuse_port,
            backlog=BACKLOG,
        )
        self._server = await Listener.open(serve, host, port)
        self.port = self._server.port
        self._timer = loop.call_later(self.limits.sweep_seconds, self._sweep_again)

    async def stop(self, grace_seconds: float) -> None:
        """Stop listening, let running requests finish for so long, then drop the rest."""
        assert self._server is not None
        self._server.close()
        for connection in tuple(self._connections):
            connection.stop()
        if self._connections:
            self._all_gone.clear()
            try:
                async with asyncio.timeout(grace_seconds):
                    await self._all_gone.wait()
            except TimeoutError:
                for connection in tuple(self._connections):
                    connection.abort()
        if self._timer is not None:
            self._timer.cancel()
        await self._server.wait_closed()

    def sweep(self) -> None:
        """Date the answers, and end what has waited too long on any connection."""
        self.tick = self._clock.monotonic()
        self.answers.set_date(self._clock.now())
        for connection in tuple(self._connections):
            connection.sweep(self.tick)

    def admit(self, connection: HttpConnection) -> bool:
        """Count a new connection in, unless there are too many."""
        if len(self._connections) >= self.limits.connections_max or not open_files.has_capacity():
            return False
        self._connections.add(connection)
        return True

    def forget(self, connection: HttpConnection) -> None:
        """Count a lost connection out."""
        self._connections.discard(connection)
        if not self._connections:
            self._all_gone.set()

    def make_room(self) -> None:
        """All connections hold too much together: the one that holds most gives way."""
        max(self._connections, key=lambda connection: connection.held_bytes).give_way()

    def _sweep_again(self) -> None:
        self.sweep()
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(self.limits.sweep_seconds, self._sweep_again)
