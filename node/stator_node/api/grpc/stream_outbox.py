"""The answers that a stream has not sent yet, and the memory that all streams hold together.

`stream.py` adds answers, and `streams.py` takes them out as messages. Invariant: an answer counts
as held until gRPC has written it, since gRPC cannot be made to drop a message that nobody reads.
"""

from __future__ import annotations

import asyncio
from collections import deque
from typing import Final

from stator_node.api.grpc.stream_wire import answer_head

# Unless it is one answer. Most clients take no message of over 4 MB by default.
MESSAGE_BYTES_MAX: Final = 1_048_576
UNSENT_BYTES_MAX: Final = 2 * MESSAGE_BYTES_MAX  # With more, a stream reads and begins nothing.
ANSWER_BYTES: Final = 128  # what an answer holds beside its body, in memory or in a message


class Budget:
    """The bytes that the streams of one server hold, and those that they expect."""

    def __init__(self, bytes_max: int) -> None:
        self.held_bytes = 0  # of open calls, and of unsent answers
        self.reserved_bytes = 0  # for the pages and batches that are under way
        self._bytes_max = bytes_max

    def has_room_to_reserve(self) -> bool:
        return self.held_bytes + self.reserved_bytes < self._bytes_max

    def is_spent(self) -> bool:
        return self.held_bytes >= self._bytes_max

    def is_overdrawn(self, answer_bytes: int) -> bool:
        """Return whether even a stream that has nothing under way must wait for such an answer.

        A call leaves as much room as it takes, so batches that are stuck shut out no page.
        """
        wanted = self.reserved_bytes + 2 * answer_bytes if self.reserved_bytes else 0
        return self.held_bytes + wanted > 2 * self._bytes_max


class Outbox:
    """The unsent answers of one stream. `has_news` is set when one is added."""

    def __init__(self, budget: Budget) -> None:
        self.has_news = asyncio.Event()
        self.unsent_bytes = 0
        self._budget = budget
        self._answers: deque[tuple[bytes, bytes]] = deque()  # heads and bodies
        self._taken_bytes = 0  # of the message that is being written

    def is_empty(self) -> bool:
        return not self._answers

    def is_full(self) -> bool:
        return self.unsent_bytes >= UNSENT_BYTES_MAX

    def add(self, call_id: int, body: bytes, is_error: bool, request_id: bytes | None) -> None:
        if not self._answers:
            self.has_news.set()
        self._answers.append((answer_head(call_id, len(body), is_error, request_id), body))
        self._hold(len(body) + ANSWER_BYTES)

    def take_message(self) -> bytes:
        """Return an AnswerBatch of the oldest answers, if any. Call `written` after it."""
        answers, size = self._answers, 0
        pieces: list[bytes] = []
        while answers:
            head, body = answers[0]
            if pieces and size + len(body) + ANSWER_BYTES > MESSAGE_BYTES_MAX:
                break
            answers.popleft()
            pieces.append(head)
            pieces.append(body)
            size += len(body) + ANSWER_BYTES
        self._taken_bytes = size
        return b"".join(pieces)

    def written(self) -> None:
        """Note that gRPC no longer holds the last message."""
        self._hold(-self._taken_bytes)
        self._taken_bytes = 0

    def close(self) -> None:
        """Drop the answers that gRPC does not have yet."""
        self._answers.clear()
        self._hold(self._taken_bytes - self.unsent_bytes)

    def _hold(self, size: int) -> None:
        self.unsent_bytes += size
        self._budget.held_bytes += size
