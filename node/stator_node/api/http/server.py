"""The HTTP server: DynamoDB's JSON protocol on a port.

It is given an `Executor` and a `SignatureVerifier`. Each client gets an `HttpConnection`. The
sweep of `connection_server.py` also renews the Date header.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Mapping
from typing import Final

from stator_node.api.admission import Admission
from stator_node.api.http.connection import HttpConnection
from stator_node.api.http.connection_server import ConnectionServer, Sockets
from stator_node.api.http.cors import Cors
from stator_node.api.http.limits import HttpLimits
from stator_node.api.http.request import ExtraEndpoint, RequestReader, noting_invocations
from stator_node.api.http.response import Answers
from stator_node.api.http.services.dispatcher import ServiceDispatcher
from stator_node.api.request_ids import RequestIds
from stator_node.api.sigv4 import SignatureVerifier
from stator_node.api.trace_context import Sample, noting_traces
from stator_node.api.unauthenticated_limit import UnauthenticatedLimit
from stator_node.interfaces import CachePort, Clock, Executor, RefusalCallback, ignore_refusal

HAND_OVER_LOOK_SECONDS: Final = 0.01


class HttpServer(ConnectionServer[HttpConnection]):
    """Serves `executor` over HTTP. `region` is named in the health text."""

    limits: HttpLimits

    def __init__(
        self,
        executor: Executor,
        verifier: SignatureVerifier,
        clock: Clock,
        *,
        region: str = "us-east-1",
        limits: HttpLimits | None = None,
        extra_endpoints: Mapping[bytes, ExtraEndpoint] | None = None,
        deduplicate_retries: bool = False,
        sample: Sample | None = None,
        turned_away: RefusalCallback = ignore_refusal,
        cache: CachePort = "",
        cors: Cors | None = None,
        admission: Admission | None = None,
    ) -> None:
        super().__init__(limits or HttpLimits(), clock)
        self._ages = self.limits.connection_ages()
        self.cache = cache
        self.cors = cors or Cors()
        self.admission = admission or Admission()
        self.executor = executor
        self.turned_away = turned_away
        self.answers = Answers(RequestIds(os.urandom).next)
        verify = noting_invocations(verifier.verify) if deduplicate_retries else verifier.verify
        verify = verify if sample is None else noting_traces(verify, sample)
        strangers = UnauthenticatedLimit(clock.monotonic)
        services = ServiceDispatcher(
            executor, verifier, self.answers.new_request_id, strangers, region
        )
        self.reader = RequestReader(
            executor.operations, verify, region, self.limits, extra_endpoints, services.take
        )
        self.answers.set_date(clock.now())

    def _connection(self) -> HttpConnection:
        return HttpConnection(self, next(self._ages))

    def admit(self, connection: HttpConnection) -> bool:
        """If there are too many, one that waits makes way. So a flood shuts nobody out."""
        if self.is_full():
            self.admission.refuse_oldest("http")
        return super().admit(connection)

    def sweep(self) -> None:
        self.answers.set_date(self._clock.now())
        super().sweep()

    async def hand_over(self, grace_seconds: float) -> Sockets:
        """Give up the sockets to a server that follows, each between two requests.

        A connection that is still in a request after so long stays. Raises OSError.
        """
        sockets = Sockets(self._listener.duplicates(), [])
        self._listener.close()
        for _ in range(int(grace_seconds / HAND_OVER_LOOK_SECONDS)):
            sockets.connected.extend(filter(None, [it.hand_over() for it in self._connections]))
            await asyncio.sleep(HAND_OVER_LOOK_SECONDS)  # One just accepted is not counted yet.
            if not self._connections:
                break
        return sockets

    def make_room(self) -> None:
        """Make the connection that holds most give way, because all together hold too much."""
        max(self._connections, key=lambda connection: connection.held_bytes).give_way()
