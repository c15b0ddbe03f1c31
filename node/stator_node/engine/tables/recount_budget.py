"""Limits how much is read to keep the counts of one table or partition up to date.

Any write outdates a sample, and a new sample reads up to a thousand entries of each index. A table
with one write a second would spend many times more on being counted than on its writes. So the
reading is paid for by writes and by time. A burst of writes is counted at once, and a trickle
within half a minute. DynamoDB takes six hours.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from stator_node.engine.tables.range_count import WALK_BYTES_PER_ENTRY, Sample

ENTRIES_PER_WRITE: Final = 5
ENTRIES_PER_SECOND: Final = 20
SAVED_ENTRIES_MAX: Final = 10_000
WAIT_SECONDS_MAX: Final = 30


@dataclass(slots=True)
class RecountBudget:
    """A token bucket of entries. One recount may overdraw it."""

    _entries: float = SAVED_ENTRIES_MAX
    _asked_at: float = 0.0
    _writes: int = 0

    def allows(self, now: float, writes: int) -> bool:
        """`now` is monotonic, and `writes` counts all writes so far."""
        self._entries += ENTRIES_PER_SECOND * max(0.0, now - self._asked_at)
        self._entries += ENTRIES_PER_WRITE * max(0, writes - self._writes)
        self._entries = min(self._entries, SAVED_ENTRIES_MAX)
        self._asked_at, self._writes = now, writes
        return self._entries >= 0

    def charge(self, samples: Iterable[Sample]) -> None:
        read = sum(each.seen.entries + each.seen.size / WALK_BYTES_PER_ENTRY for each in samples)
        self._entries = max(self._entries - read, -ENTRIES_PER_SECOND * WAIT_SECONDS_MAX)
