"""Tells when one group's changes are due as an object, for a target that is an object store.

The changes wait in the feed, not in memory. They are read once to be measured, and again when they
are due. So a partition that waits for minutes holds nothing, and its successor lacks nothing.

Each group makes its own objects, because the cursors of a shared one would wait for each other.
"""

from __future__ import annotations

import asyncio
import math
from collections import Counter
from dataclasses import replace
from typing import Final

from stator_core.clock import milliseconds_of
from stator_core.features.triggers import s3
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import Definition
from stator_core.model.feeds.stream import STAMPS
from stator_node.features.triggers.delivery.reading import GroupReader
from stator_node.interfaces import Clock

READ_SECONDS: Final = 10.0  # Changes and existing items take turns, so neither is read for longer.


class Buffer:
    """Measures the changes after the timestamp `after`. Make a new one when they are sent.

    Its `definition` is without the mapping's windows, because the target has its own age.
    """

    def __init__(
        self, group: GroupReader, definition: Definition, clock: Clock, after: int
    ) -> None:
        assert definition.target is not None
        settings = replace(
            definition.settings, batching_window_seconds=0, tumbling_window_seconds=0
        )
        self.definition = replace(definition, settings=settings)
        self.passed = after  # No change up to this timestamp makes a record.
        self.has_unread = True
        self._destination = s3.destination_of(definition.target.url)
        self._group = group
        self._clock = clock
        self._now = asyncio.get_running_loop().time
        self._tally = s3.Tally(self._destination)
        self._measured = after
        self._found_at = math.inf  # when the first record was

    def new_batch(self) -> s3.ObjectBatch:
        return s3.ObjectBatch(self._destination)

    def seconds_left(self) -> float:
        """Return the seconds until an object is due.

        Neither an election nor a clock that is set back delays it.
        """
        if not self._tally.records:
            return math.inf
        written = milliseconds_of(self._tally.records[0].stamp) / 1000
        age = max(self._clock.now() - written, self._now() - self._found_at)
        left = self._destination.seconds_under(self.definition.settings) - age
        return 0.0 if self._tally.is_full else max(0.0, left)

    async def measure(self, counts: Counter[str]) -> None:
        """Read the new changes until an object is due, or to their end, or for `READ_SECONDS`."""
        tally, definition = self._tally, self.definition
        self.has_unread, ends_at = True, self._now() + READ_SECONDS
        while self.has_unread and self.seconds_left() and self._now() < ends_at:
            filtered = Counter[str]()
            read = await self._group.changes(tally, definition, STAMPS, filtered, self._measured)
            self._measured, self.has_unread = read.until, not read.is_all
            if tally.records:
                self._found_at = min(self._found_at, self._now())
            else:  # These are not read again, so they count now.
                self.passed = read.until
                counts.update(filtered)

    async def items(self, start: bytes, after: int) -> tuple[list[Record], bytes | None]:
        """Return one object's items from the key `start`, and the key to go on from, or None.

        They may leave before older changes, because each line says where it belongs among those.
        """
        batch, ends_at = self.new_batch(), self._now() + READ_SECONDS
        while True:
            known = len(batch.records)
            following, last = await self._group.items(batch, self.definition, start, after)
            batch.records[known:] = [s3.read_at(each, last) for each in batch.records[known:]]
            if following is None or batch.is_full or self._now() >= ends_at:
                return batch.records, following
            start = following
