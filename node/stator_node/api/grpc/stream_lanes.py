"""How many calls of one stream may be under way: as many as there is room for their answers.

A client may stop reading at any moment, and then every answer that is under way stays in memory.
So a call reserves the largest answer that it can get. Calls of unlike size wait in separate lanes,
so that a get or a write does not stand behind a thousand scans. Used by `stream.py`.

A bound on the number of calls would not do, because a thousand answers can have 16 GB. Nor is an
answer dropped and read again, because that would be billed and audited twice.
"""

from __future__ import annotations

from typing import Final

from stator_core import limits
from stator_node.api import weights

# The lanes. Only the last two count toward what all streams may hold together. `Admission` lets
# so few calls be under way that their single items fit.
SMALL: Final = 0
ITEMS: Final = 1
PAGES: Final = 2
BATCHES: Final = 3
LANE_COUNT: Final = 4

_READS: Final = {
    "GetItem": ITEMS,
    **dict.fromkeys(weights.READ_PAGES, PAGES),
    **dict.fromkeys(weights.READ_BATCHES, BATCHES),
}
# These return items only if they are asked to, as a result or in an error.
_WRITES: Final = {
    "DeleteItem": ITEMS,
    "PutItem": ITEMS,
    "UpdateItem": ITEMS,
    "TransactWriteItems": BATCHES,
}


def lane_of(operation: str, request: bytes) -> int:
    """Return the lane of a call, whose JSON is not parsed yet."""
    if operation in _WRITES and b'"ReturnValues' in request:
        return _WRITES[operation]
    return _READS.get(operation, SMALL)


def answer_bytes_max(lane: int, operation: str, request: bytes) -> int:
    """Return the most bytes of items, as DynamoDB counts them, that a call's answer can have."""
    if lane == SMALL:
        return 0
    if lane == ITEMS:
        return limits.ITEM_SIZE_BYTES_MAX
    if operation in _WRITES:
        items = request.count(b"{") // 2
        return min(limits.TRANSACTION_BYTES_MAX, items * limits.ITEM_SIZE_BYTES_MAX)
    return weights.answer_bytes_max(operation, weights.entries_in_json(operation, request))
