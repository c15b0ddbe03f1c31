"""Notices when a gateway serves only one client, which asks for one item right after the other.

Such a client is limited by latency alone, and compression would add to every round trip. So its
requests, their answers and their appends go uncompressed. The first overlap or pause ends that.
"""

from __future__ import annotations

import math
from typing import Final

from stator_node.engine.cluster_client.operation_codes import OperationCode

PAUSE_SECONDS_MAX: Final = 0.001  # Beside a longer pause, a client hardly notices compression.
CALLS_MIN = 24  # Requests at random moments almost never follow each other like that.
_OF_ONE_ITEM: Final[frozenset[int]] = frozenset(
    (
        *(OperationCode.PLAIN_PUT, OperationCode.PUT_ITEM, OperationCode.UPDATE_ITEM),
        *(OperationCode.PLAIN_GET, OperationCode.GET_ITEM, OperationCode.DELETE_ITEM),
    )
)


class LoneClient:
    def __init__(self) -> None:
        self.calls = 0  # also the number of the latest one
        self._in_a_row = 0
        self._answered_at = -math.inf  # of the latest call

    def note_call(self, operation: int, now: float) -> bool:
        """Return whether the call that begins is a lone client's."""
        follows = now - self._answered_at < PAUSE_SECONDS_MAX and operation in _OF_ONE_ITEM
        self._in_a_row = self._in_a_row + 1 if follows else 0
        self._answered_at = -math.inf
        self.calls += 1
        return self._in_a_row >= CALLS_MIN

    def note_answer(self, number: int, now: float) -> None:
        if number == self.calls:
            self._answered_at = now
