"""What the servers of HTTP, DAX and side ports share: they listen, count connections, and stop.

One sweep a second keeps the time limits of all connections. Invariants: there are never more than
`connections_max` connections; `held_bytes` is the sum over them.
"""

from __future__ import annotations

import asyncio
import socket
import ssl
from abc import ABC, abstractmethod
from functools import partial
from typing import Any, NamedTuple, Protocol

from stator_node import open_files, periodic
from stator_node.api.http.limits import ServerLimits
from stator_node.api.http.read_batch import ReadBatch
from stator_node.api.http.tls_stream import TlsStream
from stator_node.interfaces import Clock
from stator_node.listening import Listener
from stator_node.pending import wait_until_set

BACKLOG = 1_024  # connections that the kernel has accepted and the loop has not seen


class Connection(Protocol):
    def stop(self) -> None: ...
    def abort(self) -> None: ...
    def sweep(self, tick: float) -> None: ...


class Sockets(NamedTuple):
    """Duplicates of a server's sockets. Their clients wait when it stops, until another starts."""

    listening: list[socket.socket]
    connected: list[socket.socket]


class ConnectionServer[C: Connection](ABC):
    _listener: Listener
    _timer: asyncio.TimerHandle
    listens_at_loopback = False  # besides its host

    def __init__(self, limits: ServerLimits, clock: Clock) -> None:
        self.limits = limits
        self.batch = ReadBatch()
        self.held_bytes = 0
        self.tick = clock.monotonic()
        self.port = 0  # that is listened on, once started
        self._clock = clock
        self._tls: ssl.SSLContext | None = None
        self._connections: dict[C, None] = {}  # in the order of their arrival
        self._all_gone = asyncio.Event()

    @property
    def connections(self) -> int:
        """How many clients are connected."""
        return len(self._connections)

    async def start(
        self,
        host: str,
        port: int,
        tls: ssl.SSLContext | None = None,
        earlier: Sockets | None = None,
    ) -> None:
        """Listen, or go on where an `earlier` server has. Port 0 is a free one. Raises OSError."""
        if tls is not None:
            self.use_tls(tls)
        loop = asyncio.get_running_loop()
        serve = partial(loop.create_server, self._accept, backlog=BACKLOG)
        if earlier is None:
            self._listener = await Listener.open(
                serve, host, port, with_loopback=self.listens_at_loopback
            )
        else:
            self._listener = await Listener.on(serve, earlier.listening)
            for each in earlier.connected:
                await loop.connect_accepted_socket(self._accept, each)
        self.port = self._listener.port
        self._sweep_again()

    def use_tls(self, context: ssl.SSLContext) -> None:
        """Take further connections under this context."""
        self._tls = open_files.with_capacity_check(context)

    async def stop(self, grace_seconds: float) -> None:
        """Stop listening, let running requests finish for so long, then drop the rest."""
        self._listener.close()
        for connection in tuple(self._connections):
            connection.stop()
        if self._connections:
            self._all_gone.clear()
            await wait_until_set(self._all_gone, grace_seconds)
        for connection in tuple(self._connections):
            connection.abort()
        self._timer.cancel()
        await self._listener.wait_closed()

    def sweep(self) -> None:
        """End what has waited too long on any connection."""
        self.tick = self._clock.monotonic()
        for connection in tuple(self._connections):
            connection.sweep(self.tick)

    def admit(self, connection: C) -> bool:
        """Count a new connection in, unless there are too many."""
        if self.is_full() or not self.has_capacity():
            return False
        self._connections[connection] = None
        return True

    def is_full(self) -> bool:
        return len(self._connections) >= self.limits.connections_max

    def has_capacity(self) -> bool:
        return open_files.has_capacity()

    def forget(self, connection: C) -> None:
        """Count a lost connection out."""
        self._connections.pop(connection, None)
        if not self._connections:
            self._all_gone.set()

    @abstractmethod
    def _connection(self) -> Any:
        """Make the connection for a new client: a `C` that is also an `asyncio.Protocol`."""

    def _accept(self) -> Any:
        if self._tls is None:
            return self._connection()
        return TlsStream(self._tls, self._connection(), self.limits.handshake_seconds_max)

    def _sweep_again(self) -> None:
        loop = asyncio.get_running_loop()
        seconds = periodic.seconds_to_tick(self.limits.sweep_seconds)
        self._timer = loop.call_later(seconds, self._sweep_again)
        self.sweep()
