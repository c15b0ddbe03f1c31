"""One partition's feed as the archive sees it: for one timeline, under one leadership."""

from __future__ import annotations

import asyncio

from stator_core.clock import stamp_at
from stator_core.engine.partitions.feed_position import Pace
from stator_core.engine.partitions.state import FeedCursor, archive_consumer
from stator_core.features.backups.archive.schedule import INTERVAL_SECONDS_MAX
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.portions import FeedReader
from stator_node.engine.feeds.sources import Source
from stator_node.features.backups.archive.partitions import Checkpoint
from stator_node.features.backups.archive.writing.checkpoints import take_checkpoint
from stator_node.interfaces import Clock

LOOK_SECONDS = 0.02
TURN_ENTRIES = 1_024  # Only their checksums are computed.


class TimelineFeed:
    """A partition's feed for one timeline.

    Methods that need the partition's state raise NotLeading once its leadership has ended.
    """

    def __init__(self, source: Source, timeline: str, clock: Clock) -> None:
        self.source = source
        self.timeline = timeline
        self.partition_id = source.partition_id
        self.reader = FeedReader(source, TURN_ENTRIES)
        self.reader.pace = Pace(INTERVAL_SECONDS_MAX + 1)
        self._name = archive_consumer(timeline)
        self._clock = clock

    def is_led(self) -> bool:
        return self.source.is_led() and self.source.cursor(self._name) is not None

    def held(self) -> tuple[int, int, int]:
        """Return the partition's hashes [start, end), and the epoch of that range."""
        self.cursor()
        return *self.source.held(), self.source.range_epoch()

    def cursor(self) -> int:
        """Return the stored cursor. Segments have all changes up to it."""
        if (saved := self.source.cursor(self._name)) is None:
            raise NotLeading
        return saved.delivered

    def now(self) -> int:
        """Return the timestamp of the present."""
        return max(self.source.stamps.last, stamp_at(int(self._clock.now() * 1000)))

    async def checkpoint(self, above: int) -> Checkpoint:
        source, held = self.source, self.held()
        if source.is_frozen():
            # A partition that is frozen for a merge takes no writes, so it needs no barrier and
            # passes none. The partition that takes it over will advance the watermark.
            return Checkpoint(self.reader.last_stamp(self.cursor()), 0)
        taken = take_checkpoint(source.commit, source.stamps, self._clock, above)
        checkpoint = await taken
        if self.held() != held:  # A merge may have brought locks that the checkpoint has not seen.
            raise NotLeading
        return checkpoint

    async def advance(self, cursor: int) -> None:
        """Move the cursor, and wait until it is stored, because it names the next segment."""
        if self.cursor() < cursor:
            self.source.save_cursor(FeedCursor(self._name, cursor))
        while self.cursor() < cursor:  # noqa: ASYNC110  # No event signals this.
            await asyncio.sleep(LOOK_SECONDS)
