"""Lets a unary call for a page or a batch begin only when there is room for its largest answer.

Such an answer is read far faster than it is converted, and waits in memory meanwhile. The room is
shared out by table, because a proxy may open a connection for each call. Used by `calls.py`.

Invariant: a call waits only while its table, or the server, has no room.
"""

from __future__ import annotations

import asyncio
from collections import deque

from stator_node.api.grpc.limits import GrpcLimits


class Reservation:
    """The room for one answer."""

    def __init__(self, table: bytes, size: int) -> None:
        self.table = table
        self.size = size
        self.granted: asyncio.Future[None] = asyncio.get_running_loop().create_future()


class AnswerRoom:
    """The bytes that the unary calls of one server have reserved."""

    def __init__(self, limits: GrpcLimits) -> None:
        self._limits = limits
        self._total = 0
        self._by_table: dict[bytes, int] = {}
        self._waiting: dict[bytes, deque[Reservation]] = {}  # the table whose turn it is first

    def reserve(self, table: bytes, size: int) -> Reservation:
        """Ask for room. Await `granted`, and call `release` in any case."""
        reservation = Reservation(table, size)
        if self._has_room(table):
            self._grant(reservation)
        else:
            self._waiting.setdefault(table, deque()).append(reservation)
        return reservation

    def release(self, reservation: Reservation) -> None:
        reservation.granted.cancel()  # does nothing if it was granted
        if reservation.granted.cancelled():
            return
        self._add(reservation.table, -reservation.size)
        while (table := self._next_table()) is not None:
            waiting = self._waiting.pop(table)
            oldest = waiting.popleft()
            if waiting:
                self._waiting[table] = waiting
            if not oldest.granted.cancelled():
                self._grant(oldest)

    def _next_table(self) -> bytes | None:
        for table in self._waiting:
            if self._has_room(table):
                return table
        return None

    def _has_room(self, table: bytes) -> bool:
        limits, reserved = self._limits, self._by_table.get(table, 0)
        return reserved < limits.lane_bytes_max and self._total < limits.held_bytes_max

    def _grant(self, reservation: Reservation) -> None:
        self._add(reservation.table, reservation.size)
        reservation.granted.set_result(None)

    def _add(self, table: bytes, size: int) -> None:
        self._total += size
        reserved = self._by_table.pop(table, 0) + size
        if reserved:
            self._by_table[table] = reserved
