"""Tracks for how long, without a break, some partition has lacked a good copy.

The metric, the status and the console show the seconds. The start is recorded once it is a few
seconds old, so the next supervisor counts on from it, and an election or a split costs no write.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from stator_core.exposition import Family, one
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.interfaces import Clock, ItemStore, StorageFailed

RECORDED_AFTER_SECONDS = 5.0


class LackingCopies:
    def __init__(self, record: SupervisorRecord, store: ItemStore, clock: Clock) -> None:
        self._record = record
        self._store = store
        self._clock = clock
        self._since = record.lacking_since

    @property
    def seconds(self) -> float | None:
        """None while every partition has its copies."""
        return None if self._since is None else round(max(0, self._clock.now() - self._since), 1)

    def note(self, *, is_lacking: bool) -> None:
        if not is_lacking:
            self._since = None
        elif self._since is None:
            self._since = self._clock.now()

    def save(self) -> None:
        """Update the record. A failed write is ignored, because repairs must go on."""
        since = self._since if (self.seconds or 0) >= RECORDED_AFTER_SECONDS else None
        if since != self._record.lacking_since:
            self._record.lacking_since = since  # The record's next write takes it along.
            with suppress(StorageFailed):
                self._record.write(self._store)

    def families(self) -> Iterator[Family]:
        said = "for how long some partition has lacked a good copy; 0 while none has"
        yield Family("stator_under_replicated_seconds", "gauge", said, one(self.seconds or 0))
