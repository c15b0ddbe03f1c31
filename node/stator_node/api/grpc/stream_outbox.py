"""The answers that a stream has not sent yet, and the memory that all streams hold together.

`stream.py` adds answers, and `streams.py` takes them out as messages. Invariant: an answer counts
as held until gRPC has written it, since gRPC cannot be made to drop a message that nobody reads.
"""

from __future__ import annotations

import asyncio
from collections import OrderedDict, deque
from collections.abc import Callable
from typing import Final

from stator_core.limits import PAGE_BYTES_MAX
from stator_node.api.grpc.stream_wire import answer_head

# Unless it is one answer. Most clients take no message of over 4 MB by default.
MESSAGE_BYTES_MAX: Final = 1_048_576
UNSENT_BYTES_MAX: Final = 2 * MESSAGE_BYTES_MAX  # With more, a stream reads and begins nothing.
ANSWER_BYTES: Final = 128  # what an answer holds beside its body, in memory or in a message


class Budget:
    """The bytes that the streams of one server hold, and the room for their pages and batches.

    Such a call is in one of three states: behind others of its lane, in the line, or with its room
    reserved. A lane with nothing under way puts its next call in the line. Any other goes on only
    while the line is empty, and only within `bytes_max`.

    The line has twice that, and its calls get room in the order of their arrival. The first leaves
    as much room as it takes. While it waits for earlier calls, later ones may use that room. So a
    call waits only for those before it, and batches that are stuck shut out no smaller call.
    """

    def __init__(self, bytes_max: int) -> None:
        self.held_bytes = 0  # of open calls, and of unsent answers
        self.reserved_bytes = 0  # for the pages and batches that are under way
        self._bytes_max = bytes_max
        # By call: the size of its largest answer, and what begins it.
        self._line: OrderedDict[object, tuple[int, Callable[[], None]]] = OrderedDict()
        self._passed: dict[object, int] = {}  # the sizes of those under way that passed the first
        self._will_serve = False

    def is_spent(self) -> bool:
        return self.held_bytes >= self._bytes_max

    def has_room_for_more(self) -> bool:
        """Return whether a lane may add a call to those that it has under way."""
        return not self._line and self.held_bytes + self.reserved_bytes < self._bytes_max

    def has_room_at_once(self, answer_bytes: int) -> bool:
        return not self._line and self._fits(answer_bytes)

    def is_in_line(self, call: object) -> bool:
        return call in self._line

    def line_up(self, call: object, answer_bytes: int, begin: Callable[[], None]) -> None:
        """Have `begin` called in the call's turn. It must add to `reserved_bytes`."""
        self._line[call] = answer_bytes, begin
        self.serve_soon()

    def forget(self, call: object) -> None:
        """Note that a call has ended, in whichever state."""
        if self._line:
            self._passed.pop(call, None)
            if call in self._line:
                self._leave(call)
            self.serve_soon()

    def serve_soon(self) -> None:
        if self._line and not self._will_serve:
            self._will_serve = True
            asyncio.get_running_loop().call_soon(self._serve)

    def _serve(self) -> None:
        self._will_serve = False
        for call in list(self._line):
            if call not in self._line:  # One that has begun has ended it.
                continue
            size, begin = self._line[call]
            if self._fits(size) and (self._is_first(call) or self._may_pass(size)):
                if not self._is_first(call):
                    self._passed[call] = size
                self._leave(call)
                begin()
            elif size <= PAGE_BYTES_MAX:  # Those behind it are hardly smaller.
                return

    def _fits(self, answer_bytes: int) -> bool:
        wanted = self.reserved_bytes + 2 * answer_bytes if self.reserved_bytes else 0
        return self.held_bytes + wanted <= 2 * self._bytes_max

    def _is_first(self, call: object) -> bool:
        return call is next(iter(self._line))

    def _may_pass(self, answer_bytes: int) -> bool:
        first_bytes, _ = next(iter(self._line.values()))
        passed_bytes = sum(self._passed.values())
        return passed_bytes < self.reserved_bytes and passed_bytes + answer_bytes < first_bytes

    def _leave(self, call: object) -> None:
        if self._is_first(call):
            self._passed.clear()
        del self._line[call]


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
        if size < 0:
            self._budget.serve_soon()
