"""The server of DAX's protocol on a port. One sweep a second keeps all time limits.

Invariants: never more than `connections_max` connections; `held_bytes` is the sum over them.
"""

from __future__ import annotations

import asyncio
import ssl
from contextlib import suppress
from functools import partial

from stator_node import open_files
from stator_node.api.http.read_batch import ReadBatch
from stator_node.api.http.server import BACKLOG
from stator_node.api.sigv4 import SignatureVerifier
from stator_node.api.unauthenticated_limit import UnauthenticatedLimit
from stator_node.features.cache.dax.connection import DaxConnection
from stator_node.features.cache.dax.context import DaxContext
from stator_node.features.cache.dax.limits import DaxLimits
from stator_node.features.cache.dax.methods import Methods
from stator_node.features.cache.dax.signatures import SERVICE
from stator_node.listening import Listener


class DaxServer:
    """A `connection.ConnectionOwner`. Make it once its gateway is assembled."""

    _listener: Listener
    _timer: asyncio.TimerHandle

    def __init__(self, context: DaxContext, limits: DaxLimits | None = None) -> None:
        role, account = context.role, context.role.settings.account
        self.limits = limits or DaxLimits()
        self.methods = Methods(context, self.limits)
        self.counters = context.counters
        self.batch = ReadBatch()
        self.verifier = SignatureVerifier(
            context.keys, role.clock, account=account, service=SERVICE
        )
        self.strangers = UnauthenticatedLimit(role.clock.monotonic)
        self.turned_away = role.turned_away
        self.held_bytes = self.generation = self.last_answered = 0
        self.tick = role.clock.monotonic()
        self.port = 0  # that is listened on, once started
        self._clock = role.clock
        self._connections: set[DaxConnection] = set()
        self._all_gone = asyncio.Event()
        context.keys.watch(self._verify_again)

    async def start(self, host: str, port: int, tls: ssl.SSLContext | None = None) -> None:
        """Listen; port 0 takes any free one. Raises OSError."""
        serve = partial(
            asyncio.get_running_loop().create_server,
            lambda: DaxConnection(self),
            ssl=open_files.with_capacity_check(tls),
            backlog=BACKLOG,
        )
        self._listener = await Listener.open(serve, host, port)
        self.port = self._listener.port
        self._sweep_again()

    async def stop(self, grace_seconds: float) -> None:
        """Stop listening, let running requests finish for so long, then drop the rest."""
        self._listener.close()
        self._all_gone.clear()
        for connection in tuple(self._connections):
            connection.stop()
        if self._connections:
            with suppress(TimeoutError):
                await asyncio.wait_for(self._all_gone.wait(), grace_seconds)
        for connection in tuple(self._connections):
            connection.abort()
        self._timer.cancel()
        self.methods.close()
        await self._listener.wait_closed()

    def sweep(self) -> None:
        """End what has waited too long, and have each signature verified before its next use."""
        self.tick = self._clock.monotonic()
        self._verify_again()
        for connection in tuple(self._connections):
            connection.sweep(self.tick)

    def admit(self, connection: DaxConnection) -> bool:
        """Count a new connection in, unless there are too many."""
        if len(self._connections) >= self.limits.connections_max or not open_files.has_capacity():
            return False
        self._connections.add(connection)
        self.counters.connections = len(self._connections)
        return True

    def forget(self, connection: DaxConnection) -> None:
        self._connections.discard(connection)
        self.counters.connections = len(self._connections)
        if not self._connections:
            self._all_gone.set()

    def make_room(self) -> None:
        """All hold too much together: the one that holds most is ended.

        Never one whose request is under way, since its client would send that again.
        """
        others = (each for each in self._connections if each.held_bytes and not each.is_busy)
        if (largest := max(others, key=lambda each: each.held_bytes, default=None)) is not None:
            largest.abort()

    def _verify_again(self) -> None:
        self.generation += 1

    def _sweep_again(self) -> None:
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(self.limits.sweep_seconds, self._sweep_again)
        self.sweep()
