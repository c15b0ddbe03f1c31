"""Bounds what unary calls hold: requests that arrive or are being read, and answers not yet sent.

gRPC tells no request's size before all of it is there, and cannot take an answer back. So only a
few requests of a connection are received at a time, and a connection that holds much is not read.

Unread answers stay in memory until their deadline, or the end of their connection.
"""

from __future__ import annotations

import asyncio
from typing import Any, Final

from stator_node.api.grpc.limits import GrpcLimits

OWN_BYTES: Final = 256 * 1024  # that a connection may always hold, as in HTTP's write buffer
RECEIVING_MAX: Final = 8  # The rest of a connection's requests wait in the client's flow control.
CONVERTING_MAX: Final = 4  # of its long answers, which would otherwise all end at the same moment

GAVE_WAY: Final = "The request took too long to arrive. Nothing was done: try again."


class Connection:
    """What the calls of one client's connection hold."""

    def __init__(self, peer: str) -> None:
        self.peer = peer
        self.calls = 0
        self.held_bytes = 0
        self.has_let_go = asyncio.Event()
        self.receiving = asyncio.Semaphore(RECEIVING_MAX)
        self.converting = asyncio.Semaphore(CONVERTING_MAX)


class HeldBytes:
    """The connections of one server that have calls."""

    def __init__(self, limits: GrpcLimits) -> None:
        self.total = 0
        self._limits = limits
        self._connections: dict[str, Connection] = {}
        self._stalled: dict[asyncio.Task[Any], asyncio.TimerHandle] = {}  # the oldest first

    def enter(self, peer: str) -> Connection:
        """Count a call in. `peer` is gRPC's name of the other end."""
        connection = self._connections.get(peer)
        if connection is None:
            connection = self._connections[peer] = Connection(peer)
        connection.calls += 1
        return connection

    def leave(self, connection: Connection, size: int) -> None:
        """Count a call out, with the bytes that it held."""
        self.add(connection, -size)
        connection.calls -= 1
        if not connection.calls:
            del self._connections[connection.peer]

    def add(self, connection: Connection, size: int) -> None:
        connection.held_bytes += size
        self.total += size
        if size < 0:
            connection.has_let_go.set()

    def has_room(self, connection: Connection) -> bool:
        """A connection may hold as much as is still free. So one takes at most half, and so on."""
        return connection.held_bytes < max(OWN_BYTES, self._limits.held_bytes_max - self.total)

    def is_overdrawn(self) -> bool:
        """Return whether many connections have each gone past their own bytes, and far."""
        return self.total > 2 * self._limits.held_bytes_max

    async def wait_for_room(self, connection: Connection) -> None:
        while not self.has_room(connection):
            connection.has_let_go.clear()
            await connection.has_let_go.wait()

    def note_stalled(self, task: asyncio.Task[Any]) -> None:
        """Count a request that is slow to arrive as one of the largest.

        Its task is cancelled with GAVE_WAY if it is the oldest of too many, or takes too long.
        """
        limits, loop = self._limits, asyncio.get_running_loop()
        self._stalled[task] = loop.call_later(limits.wait_seconds_max, task.cancel, GAVE_WAY)
        if len(self._stalled) * limits.request_bytes_max > limits.held_bytes_max:
            oldest = next(iter(self._stalled))
            self.note_received(oldest)
            oldest.cancel(GAVE_WAY)

    def note_received(self, task: asyncio.Task[Any]) -> None:
        if (timer := self._stalled.pop(task, None)) is not None:
            timer.cancel()
