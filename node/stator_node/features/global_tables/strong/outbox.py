"""The outbox of one member for one other Region. Messages that cannot be delivered are dropped."""

from __future__ import annotations

from collections import deque
from collections.abc import Awaitable, Callable

from stator_core.errors import DynamoDBError
from stator_core.features.global_tables.strong import messages
from stator_core.features.global_tables.strong.messages import Note
from stator_node.pending import Tasks

UNDER_WAY_MAX = 8
MESSAGE_BYTES = 1 << 20  # one note more may follow
WAITING_BYTES_MAX = 32 << 20


class Outbox:
    """The messages for one Region.

    `trouble` says why the last one failed. `has_lost` is set when some were dropped, and the member
    resets it.
    """

    def __init__(self, carry: Callable[[list[bytes]], Awaitable[object]], tasks: Tasks) -> None:
        self.trouble: str | None = None
        self.has_lost = False
        self._carry = carry
        self._tasks = tasks
        self._waiting: deque[bytes] = deque()
        self._waiting_bytes = 0
        self._under_way = 0

    def send(self, note: Note) -> None:
        if self._waiting_bytes > WAITING_BYTES_MAX:
            self._drop()
        self._waiting.append(messages.note_bytes(note))
        self._waiting_bytes += len(self._waiting[-1])
        if self._under_way < UNDER_WAY_MAX:
            self._under_way += 1
            self._tasks.start(self._deliver())

    async def _deliver(self) -> None:
        try:
            while self._waiting:
                notes, left = [], max(0, self._waiting_bytes - MESSAGE_BYTES)
                while self._waiting_bytes > left:
                    notes.append(self._waiting.popleft())
                    self._waiting_bytes -= len(notes[-1])
                await self._carry(notes)
                self.trouble = None
        except DynamoDBError as error:
            self.trouble = error.message or error.name()
            self._drop()
        finally:
            self._under_way -= 1

    def _drop(self) -> None:
        self._waiting.clear()
        self._waiting_bytes, self.has_lost = 0, True
