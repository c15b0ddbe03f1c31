"""What a request weighs: the memory that it may take from its beginning to its answer.

`admission.py` lets a request begin only while `Load` has room for it. A weight is known before the
request is parsed. Most requests are light, and only their number is bounded.

A request over 4 KiB weighs three times its length, plus 130 bytes for each bracket and comma. A
read of a page or a batch also weighs as much as its largest answer.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from stator_core import limits
from stator_node.api.long_body import LongBody

LIGHT_BODY_BYTES_MAX: Final = 4_096
BODY_COPIES: Final = 3  # as it came, parsed, and as it goes to the storage nodes
MARK_BYTES: Final = 130  # of Python's objects, for each bracket or comma that begins a value
# Heavier requests have a limit of their own, so that they never keep a page or a put waiting.
MEDIUM_BYTES_MAX: Final = 2 * 1_048_576

READ_PAGES: Final = frozenset({"ExecuteStatement", "GetRecords", "Query", "Scan", "SearchVectors"})
READ_BATCHES: Final = frozenset(
    {"BatchExecuteStatement", "BatchGetItem", "ExecuteTransaction", "TransactGetItems"}
)
_READ_MANY: Final = READ_PAGES | READ_BATCHES


class Weight:
    """The bytes that a request holds, and those that its answer may have."""

    def __init__(self, held_bytes: int, answer_bytes: int = 0) -> None:
        self.held_bytes = held_bytes
        self.answer_bytes = answer_bytes
        self.bytes = held_bytes + answer_bytes
        self.is_heavy = self.bytes > MEDIUM_BYTES_MAX


LIGHT: Final = Weight(0)
PAGE: Final = Weight(0, limits.PAGE_BYTES_MAX)
COMPRESSED: Final = Weight(0)  # until it is inflated. It may turn out to be of either kind.


class Load:
    """The sum of the weights at a gateway. Each limit is passed by the one that reaches it."""

    def __init__(self, bytes_max: int) -> None:
        self.medium_bytes = 0
        self.heavy_bytes = 0
        self.stuck_bytes = 0  # of the heavy ones: answers that an outage holds up
        self.idle_pages: Callable[[], int] = _none  # that wait for an index, and are not sent yet
        self._bytes_max = bytes_max

    def has_room(self, weight: Weight, is_first: bool = False) -> bool:
        """The first of a table and operation has twice the room, so that no other can block it."""
        if weight is LIGHT:
            return True
        most = 2 * self._bytes_max if is_first else self._bytes_max
        if weight.is_heavy or weight is COMPRESSED:
            if self.heavy_bytes - (self.stuck_bytes if is_first else 0) >= most:
                return False
        taken = 0 if weight.is_heavy else self.medium_bytes
        return taken < most or taken - self.idle_pages() * PAGE.bytes < most

    def add(self, weight: Weight, times: int = 1) -> None:
        if weight.is_heavy:
            self.heavy_bytes += times * weight.bytes
        else:
            self.medium_bytes += times * weight.bytes

    def remove(self, weight: Weight) -> None:
        self.add(weight, -1)


def weigh_json(operation: str, body: bytes | bytearray) -> Weight:
    if len(body) <= LIGHT_BODY_BYTES_MAX:
        if operation not in _READ_MANY:
            return LIGHT
        if operation in READ_PAGES:
            return PAGE
    marks = body.marks if isinstance(body, LongBody) else body.count(b"{") + body.count(b",")
    answer_bytes = answer_bytes_max(operation, entries_in_json(operation, body))
    return Weight(BODY_COPIES * len(body) + MARK_BYTES * marks, answer_bytes)


def weigh_message(operation: str, message: bytes) -> Weight:
    """Weigh a unary call's request by the tags of its first two fields, which begin every value."""
    if len(message) <= LIGHT_BODY_BYTES_MAX // 2:  # It is half as long as its JSON.
        if operation not in _READ_MANY:
            return LIGHT
        if operation in READ_PAGES:
            return PAGE
    firsts, seconds = message.count(b"\x0a"), message.count(b"\x12")
    held_bytes = (BODY_COPIES + 1) * len(message) + MARK_BYTES * (firsts + seconds)
    return Weight(held_bytes, answer_bytes_max(operation, max(1, firsts // 2)))


def entries_in_json(operation: str, body: bytes | bytearray) -> int:
    """Return the most entries of a batch of reads: a statement is one object, and a key is two."""
    if operation not in READ_BATCHES:
        return 0
    return body.count(b"{") // (1 if "Execute" in operation else 2)


def answer_bytes_max(operation: str, entries: int) -> int:
    """Return the most bytes of items, as DynamoDB counts them, that a read of many can get."""
    if operation in READ_PAGES:
        return limits.PAGE_BYTES_MAX
    if operation not in READ_BATCHES:
        return 0
    is_transaction = "Transact" in operation
    most = limits.TRANSACTION_BYTES_MAX if is_transaction else limits.BATCH_GET_ANSWER_BYTES_MAX
    return min(most, entries * limits.ITEM_SIZE_BYTES_MAX)


def _none() -> int:
    return 0
