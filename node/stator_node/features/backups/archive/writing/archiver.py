"""Reads one partition's feed at its leader, and writes it to the store: bundles, then segments.

New changes go into the process' next bundle. They stay in the feed until a segment has them too,
which is written when they fill one or when the archive manager asks. Each term and each new range
of hashes begins with a segment. A partition that fills a third of one in each round skips the
bundles.

A segment is named by the cursor, and created only if it is absent. It holds only committed changes,
so it is right even if a deposed leader wrote it. An archiver that finds the name taken continues
from that segment's end. If the segment's changes differ from the feed's, the data was put back from
a copy, and the timeline is given up. Invariant: the cursor never passes a change that segments
lack.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions import archive_spans
from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.bundles import Part
from stator_core.features.backups.archive.schedule import OBJECT_BYTES, PART_BYTES, SEGMENT_BYTES
from stator_core.model.formats import change_format
from stator_core.model.formats.change_format import ChangeDamaged, stamp_of
from stator_core.model.formats.object_format import Entry, NotRestorable
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.batch_memory import BatchMemory
from stator_node.engine.feeds.portions import Limit
from stator_node.engine.object_store.bucket import ObjectDamaged, Objects
from stator_node.engine.object_store.hedging import hedged
from stator_node.features.backups.archive.partitions import Checkpoint, CheckpointRequest, Progress
from stator_node.features.backups.archive.problems import Problems
from stator_node.features.backups.archive.writing.packing import packed_in_steps
from stator_node.features.backups.archive.writing.segment_memory import SegmentMemory
from stator_node.features.backups.archive.writing.timeline_feed import TimelineFeed
from stator_node.interfaces import Clock, StorageDamaged, StorageFailed

logger = logging.getLogger(__name__)

LOOK_SECONDS = 0.05
LATE_SECONDS = 10.0  # An archiver that is this late counts the bytes that wait.
WAITING_SECONDS_MAX = 3 * 86_400.0
RETRIED_PART_BYTES = 256 << 10  # More is not read again at every try while the store fails.

# Adds a part, if any, to the next bundle and waits until that is stored. The flag is `has_changes`.
Join = Callable[[Part | None, bool], Awaitable[None]]


class Archiver:
    """Archives one partition under one leadership.

    `hurry` starts the process' next round now.
    """

    def __init__(
        self,
        feed: TimelineFeed,
        archive: Objects,
        clock: Clock,
        problems: Problems,
        memory: SegmentMemory,
        hurry: Callable[[], None],
    ) -> None:
        self.feed = feed
        self.work = f"archiving partition {feed.partition_id} to {feed.timeline}"
        self.is_busy = False
        self.waiting_bytes = 0
        self._counted = 0  # the timestamp up to which `waiting_bytes` are counted
        self._archive = archive
        self._clock = clock
        self._problems = problems
        self._memory = memory
        self._hurry = hurry
        self._watermark = self._desired = 0  # the watermark that segments have, and should have
        self._watermark_for: tuple[int, int, int] | None = None
        self._owed = 0  # the timestamp of a change that segments should have
        self._bundled = self._bundled_bytes = 0  # last timestamp bundled; bytes since a segment
        self._known_oldest = 0  # It is asked for often, and later writes cannot change it.
        self._turn_bytes = 0  # of the changes that were new in the last turn
        self._latest = self._moved = self._segments = self._size = 0
        self._caught_up_at = clock.monotonic()
        self.is_lost = False  # Its changes can never be archived on this timeline.

    def has_work(self) -> bool:
        try:
            if self._oldest():
                return True
        except StorageFailed:
            return True  # `take_turn` meets the failure too, and reports it.
        self._caught_up_at = self._clock.monotonic()
        return self._needs_segment() or self.work in self._problems.present

    def awaits_bundle(self) -> bool:
        """Return whether changes wait only for the next round. Raises StorageFailed."""
        return not (self.is_busy or self.work in self._problems.present) and bool(self._oldest())

    async def take_turn(self, join: Join) -> None:
        """Archive all changes so far. Failures are recorded as problems, and not raised."""
        with self._problems.noted(self.work) as attempt:
            try:
                stored = self._stored()
                await self._catch_up(join)
                attempt.was_idle = self._stored() == stored
            except (ChangeDamaged, StorageDamaged) as error:
                attempt.was_idle = True
                logger.error("%s: %s", self.work, error)
                self.is_lost = not self.feed.source.repair(error)
        self._known_oldest = 0  # A failed sync may have taken that change back.

    def progress(self, request: CheckpointRequest, *, is_too_large: bool) -> Progress:
        """Note the archive manager's request, and report how far we are. Raises StorageFailed."""
        feed, problem = self.feed, self._problems.present.get(self.work)
        self._desired = max(self._desired, *request)
        watermark, oldest = self._watermark_now(), self._oldest()
        if watermark < request.at_once and not (self.is_busy or problem):
            self._hurry()
        # With nothing to store and no transaction open, the archive is as new as the present.
        if not (oldest or feed.source.commit.open.locks or problem):
            self._latest = feed.now()
        if oldest and not problem:  # Its siblings need not wait until it is stored.
            self._moved = feed.now()
        latest = max(self._latest, watermark or feed.cursor())
        waited = self._clock.monotonic() - self._caught_up_at if problem and oldest else 0
        gives_up = self.is_lost or is_too_large or waited > WAITING_SECONDS_MAX
        written, self._segments, self._size = (self._segments, self._size), 0, 0
        start, end, _ = feed.held()
        stamps, lag = (watermark, latest, self._moved), self._age_seconds(oldest)
        return Progress(feed.timeline, start, end - 1, *stamps, *written, lag, gives_up, problem)

    async def idle_cover(self, above: int) -> Cover | None:
        """Pass a checkpoint, and return the cover from the last change up to it.

        Returns None if the partition is frozen, has lost its timeline, or has not written the first
        segment of this term and range. Raises NotLeading, StorageFailed, and the errors of a write.
        """
        checkpoint = await self.feed.checkpoint(above)
        if not (checkpoint.watermark and self._watermark_now()) or self.is_lost:
            return None
        start, end, _ = self.feed.held()
        return Cover(start, end, self._last_change(checkpoint.stamp), *checkpoint)

    async def settled_cover(self) -> Cover | None:
        """Return an `idle_cover` once segments have all changes before it; None if they fail."""
        if (cover := await self.idle_cover(0)) is not None:
            self._owe(cover.after)
            while self.feed.cursor() < cover.after:
                if self.work in self._problems.present:
                    return None
                await asyncio.sleep(LOOK_SECONDS)
        return cover

    async def until_stored(self, stamp: int) -> bool:
        """Wait until the store has the change with this timestamp.

        Return False if archiving fails.
        """
        while self._stored() < stamp:
            if self.work in self._problems.present:
                return False
            if not self.is_busy:
                self._hurry()
            await asyncio.sleep(LOOK_SECONDS)
        return True

    def write_until(self, stamp: int) -> None:
        """Ask for segments with all changes up to this timestamp, without waiting for them."""
        if max(self.feed.cursor(), self._owed) < stamp:
            with suppress(StorageFailed):  # `take_turn` meets the failure too, and reports it.
                self._owe(self._last_change(stamp))

    def lag_seconds(self) -> float:
        """Return the age of the oldest change that the store lacks. Raises StorageFailed."""
        return self._age_seconds(self._oldest())

    def _owe(self, stamp: int) -> None:
        self._owed = max(self._owed, stamp)
        if self.feed.cursor() < self._owed:
            self._hurry()

    def _age_seconds(self, stamp: int) -> float:
        return milliseconds_of(max(0, self.feed.now() - stamp)) / 1000 if stamp else 0.0

    def _watermark_now(self) -> int:
        return self._watermark if self._watermark_for == self.feed.held() else 0

    def _lacks_watermark(self) -> bool:
        return self._watermark_now() < max(self._desired, 1)

    def _needs_segment(self) -> bool:
        return self._lacks_watermark() or self.feed.cursor() < self._owed

    def _expected_bytes(self) -> int:
        """Estimate a segment's size after one more turn, with as much again to spare."""
        return self._bundled_bytes + 2 * self._turn_bytes

    def _stored(self) -> int:
        return max(self.feed.cursor(), self._bundled)

    def _oldest(self) -> int:
        """Return the timestamp of the oldest change that the store lacks, or 0."""
        if self._known_oldest <= (stored := self._stored()):
            self._known_oldest = self.feed.reader.first_stamp(stored)
        return self._known_oldest

    def _last_change(self, until: int) -> int:
        """Return the timestamp of the last change up to `until`, or the cursor if that is later.

        The result is at most `until`.
        """
        return min(self.feed.reader.last_stamp(self.feed.cursor(), until), until)

    async def _read(self, after: int, until: int, limit: Limit) -> tuple[list[Entry], int, bool]:
        """Return verified records, their values' size, and whether they reach `until`."""
        feed, cursor = self.feed, self.feed.cursor()
        changes = await feed.reader.changes(after, limit, until)
        if feed.cursor() != cursor:  # The feed may have been trimmed while the read waited.
            raise NotLeading
        records, size = await changes.take_all(change_format.checked_size)
        return records, size, changes.is_all

    async def _catch_up(self, join: Join) -> None:
        feed, began = self.feed, self._clock.monotonic()
        await self._count_waiting()
        held = feed.held()
        checkpoint = await feed.checkpoint(self._desired)
        # A new leader reports a move too: the siblings may not know what its predecessor stored.
        has_update = bool(self._oldest()) or not self._watermark_now()
        stored = self._stored()
        part_bytes = RETRIED_PART_BYTES if self.work in self._problems.present else PART_BYTES
        skips_bundle = self._lacks_watermark() or self._turn_bytes > part_bytes
        if skips_bundle or not (checkpoint.watermark and await self._bundle(checkpoint, join)):
            self._turn_bytes = await self._write_segments(checkpoint, held, join)
        elif self._needs_segment() or self._expected_bytes() > SEGMENT_BYTES:
            # The new changes went ahead in a bundle, because a full segment takes a while.
            await self._write_segments(checkpoint, held, None if self._stored() > stored else join)
        if has_update:
            self._moved = max(self._moved, checkpoint.stamp)
        self._caught_up_at, self.waiting_bytes = began, 0
        if feed.cursor() < self._owed:
            self._hurry()

    async def _bundle(self, checkpoint: Checkpoint, join: Join) -> bool:
        """Put the new changes into a bundle. Return False if they need a segment instead."""
        feed, after = self.feed, self._stored()
        start, end, _ = feed.held()
        memory = feed.reader.memory = BatchMemory()
        try:
            records, size, is_all = await self._read(
                after, checkpoint.stamp, Limit(size=PART_BYTES)
            )
            self._turn_bytes = size
            if records and is_all:
                cover = Cover(start, end, after, *checkpoint)
                part = Part(feed.timeline, cover, feed.partition_id, feed.cursor(), records)
                await join(part, True)
                self._bundled = stamp_of(records[-1][0])
                self._bundled_bytes += size + sum(len(key) for key, _ in records)
                self._latest = max(self._latest, checkpoint.watermark)
        finally:
            memory.hold(0)
            feed.reader.memory = None
        return is_all

    async def _write_segments(
        self, checkpoint: Checkpoint, held: tuple[int, int, int], join: Join | None
    ) -> int:
        """Write segments up to the checkpoint, and return their bytes that no bundle had.

        `join` is None if this turn has been in a bundle already.
        """
        feed = self.feed
        has_changes = self._last_change(checkpoint.stamp) > feed.cursor()

        def is_due() -> bool:
            is_news = has_changes or checkpoint.watermark > self._watermark_now()
            return is_news and feed.cursor() < checkpoint.stamp

        if join is not None and is_due():
            # A bundle goes first, because its name reveals whether this data directory is a copy.
            await join(None, has_changes)
        written = 0
        while is_due():
            async with self._memory.reserved(min(self._expected_bytes(), SEGMENT_BYTES)) as room:
                await self._count_waiting()
                try:
                    size, is_whole = await self._write_segment(checkpoint, min(room, SEGMENT_BYTES))
                except NotRestorable, ObjectDamaged:
                    self.is_lost = True
                    raise
            written += size
            if is_whole and checkpoint.watermark:
                self._watermark, self._watermark_for = checkpoint.watermark, held
        new_bytes, self._bundled_bytes = max(0, written - self._bundled_bytes), 0
        return new_bytes

    async def _write_segment(self, checkpoint: Checkpoint, bytes_max: int) -> tuple[int, bool]:
        """Write the next segment and move the cursor.

        Return the size of its changes, and whether it reaches the checkpoint.
        """
        feed = self.feed
        after, owed = feed.cursor(), feed.source.owed_spans()
        records, size, is_all = await self._read(after, checkpoint.stamp, Limit(size=bytes_max))
        # A segment that stops short has no watermark: later changes may have earlier commit times.
        until, watermark = checkpoint if is_all else (stamp_of(records[-1][0]), 0)
        name = objects.segment_name(feed.timeline, feed.partition_id, after)
        content = objects.encode_segment(
            name,
            archive_spans.covers(owed, after, until, watermark),
            packed=await packed_in_steps(records),
        )
        create = partial(self._archive.create, name, content)
        if after < until and not await hedged(create, len(content)):
            # An earlier try or another leader wrote it, perhaps up to another timestamp.
            stored = await self._archive.get(name)
            covers, found = objects.read_segment(name, stored)
            until, is_all = max(each.until for each in covers), is_all and stored == content
            size = await self._compare(name, list(found), after, until)
        await feed.advance(until)
        self._segments += 1
        self._size += size
        self.waiting_bytes = self.waiting_bytes - size if until < self._counted else 0
        return size, is_all

    async def _compare(self, name: str, found: list[Entry], after: int, until: int) -> int:
        """Check an existing segment against the feed, and return the size of its changes.

        Raises NotRestorable if they differ, since a copy of the data must have written it.
        """
        # The checkpoint fails at a deposed leader, whose feed may just be behind the segment.
        _, watermark = await self.feed.checkpoint(until)
        own, _, _ = await self._read(after, until, Limit(len(found) + 1))
        if own != found:
            if not watermark or self.feed.cursor() != after:
                raise NotLeading
            raise NotRestorable(f"{name} has other changes than the table has had")
        return sum(len(value) for _, value in found)

    async def _count_waiting(self) -> None:
        if self._clock.monotonic() - self._caught_up_at < LATE_SECONDS:
            return
        is_all, now = False, self.feed.now()
        while not is_all:
            after = max(self._counted, self._stored())
            records, size, is_all = await self._read(after, now, Limit(size=OBJECT_BYTES))
            if records:
                self.waiting_bytes += size
                self._counted = stamp_of(records[-1][0])
