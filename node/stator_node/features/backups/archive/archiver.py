"""Reads one partition's feed at its leader, and writes it to the object store in segments.

A segment is named by the cursor, and created only if it is absent. It holds only what is committed,
so it is right whoever wrote it: who finds the name taken goes on from that segment's end.
If its changes are not the feed's, the data was put back from a copy, and the timeline is given up.
Invariants: the cursor passes nothing that the store lacks, and is at most one segment behind.
"""

from __future__ import annotations

import asyncio
import logging
from typing import Protocol

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions import archive_spans
from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.engine.partitions.archive_spans import Spans
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import NotRestorable
from stator_core.model.formats import change_format
from stator_core.model.formats.change_format import ChangeDamaged, stamp_of
from stator_node.engine.commit.group_commit import Commit
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.object_store.bucket import ObjectDamaged, Objects
from stator_node.features.backups.archive import copying
from stator_node.features.backups.archive.partitions import Checkpoint, CheckpointRequest, Progress
from stator_node.features.backups.archive.problems import Problems
from stator_node.interfaces import Clock, Cursor, StorageDamaged
from stator_node.pending import rest

logger = logging.getLogger(__name__)

SEGMENT_SECONDS = 2.0
# Idle partitions checkpoint this often if no archive manager reports their siblings' progress.
ALONE_SECONDS = 60.0
LATE_SECONDS = 10.0  # from then on, what waits is counted
WAITING_SECONDS_MAX = 3 * 86_400.0


class Feed(Protocol):
    """One partition's changes for one timeline. The others raise NotLeading unless `is_led`."""

    line: str
    partition_id: int
    commit: Commit

    def is_led(self) -> bool: ...

    def held(self) -> tuple[int, int, int]:
        """Its hashes [start, end), and the epoch of that range."""

    def cursor(self) -> int: ...

    def spans(self) -> Spans: ...

    def now(self) -> int:
        """The stamp of the present."""

    async def checkpoint(self, above: int) -> Checkpoint: ...

    async def advance(self, cursor: int) -> None: ...

    def repair(self) -> bool:
        """It is damaged. False: there is no other copy."""


def idle_covers(feed: Feed, checkpoint: Checkpoint) -> list[Cover]:
    """Of the segment up to a checkpoint, if that would be empty. Raises NotLeading."""
    after = feed.cursor()
    bounds = change_format.feed_bounds(feed.partition_id, after, checkpoint.stamp + 1)
    if not checkpoint.vouched or after >= checkpoint.stamp:
        return []
    if feed.commit.store.cursor("changes", *bounds).take(1):
        return []
    return archive_spans.covers(feed.spans(), after, *checkpoint)


class Archiver:
    """`slots` limits how many segments the process holds at once."""

    def __init__(
        self,
        feed: Feed,
        archive: Objects,
        clock: Clock,
        problems: Problems,
        slots: asyncio.Semaphore,
    ) -> None:
        self.feed = feed
        self.hurry = asyncio.Event()
        self.waiting_bytes = 0
        self._counted = 0  # the stamp up to which those are counted
        self._archive = archive
        self._clock = clock
        self._problems = problems
        self._slots = slots
        self._work = f"archiving partition {feed.partition_id} to {feed.line}"
        self._watermark = self._desired = self._moved = self._segments = self._size = 0
        self._watermark_for: tuple[int, int, int] | None = None
        self._asked_at = self._caught_up_at = self._checkpoint_at = clock.monotonic()
        self._is_lost = False
        self._update_at: float | None = None

    async def run(self) -> None:
        """For as long as the feed is led here."""
        loop = asyncio.get_running_loop()
        try:
            while self.feed.is_led():
                due = loop.time() + SEGMENT_SECONDS
                with self._problems.noted(self._work):
                    await self._try()
                if self._work in self._problems.present:
                    await asyncio.sleep(SEGMENT_SECONDS)
                await rest(self.hurry, due - loop.time())
        finally:
            self._problems.present.pop(self._work, None)

    def progress(self, request: CheckpointRequest, *, is_too_large: bool) -> Progress:
        """Take the archive manager's request, and answer. Raises StorageFailed."""
        feed, problem = self.feed, self._problems.present.get(self._work)
        self._asked_at = self._clock.monotonic()
        self._desired = max(self._desired, *request)
        watermark = self._watermark_now()
        has_rested = self._asked_at - self._checkpoint_at >= SEGMENT_SECONDS
        if watermark < (self._desired if has_rested else request.at_once):
            self.hurry.set()
        oldest = self._oldest()
        is_idle = not (oldest or feed.commit.open.locks or problem)
        latest = feed.now() if is_idle else watermark or feed.cursor()
        waited = self._asked_at - self._caught_up_at if problem and oldest else 0
        gives_up = self._is_lost or is_too_large or waited > WAITING_SECONDS_MAX
        written, self._segments, self._size = (self._segments, self._size), 0, 0
        start, end, _ = feed.held()
        stamps, lag = (watermark, latest, self._moved), self._age_seconds(oldest)
        return Progress(feed.line, start, end - 1, *stamps, *written, lag, gives_up, problem)

    def lag_seconds(self) -> float:
        """The age of the oldest change that the store lacks. Raises StorageFailed."""
        return self._age_seconds(self._oldest())

    def _age_seconds(self, stamp: int) -> float:
        return milliseconds_of(max(0, self.feed.now() - stamp)) / 1000 if stamp else 0.0

    def _watermark_now(self) -> int:
        return self._watermark if self._watermark_for == self.feed.held() else 0

    def _oldest(self) -> int:
        found = self._changes(self.feed.cursor()).take(1)
        return stamp_of(found[0][0]) if found else 0

    def _changes(self, after: int, until: int = 2**64) -> Cursor:
        bounds = change_format.feed_bounds(self.feed.partition_id, after, until + 1)
        return self.feed.commit.store.cursor("changes", *bounds)

    async def _try(self) -> None:
        try:
            await self._catch_up()
        except (ChangeDamaged, StorageDamaged) as error:
            logger.error("%s: %s", self._work, error)
            self._is_lost = not self.feed.repair()
        except (NotRestorable, ObjectDamaged):
            self._is_lost = True
            raise

    async def _catch_up(self) -> None:
        feed, began = self.feed, self._clock.monotonic()
        if began - self._asked_at >= ALONE_SECONDS:
            self._asked_at, self._desired = began, max(self._desired, feed.now())
        # People name whole seconds: one more checkpoint takes in the second of the last change.
        rounds_off = self._update_at is not None and began - self._update_at >= 1
        if (
            rounds_off
            or self._oldest()
            or self._watermark_now() < max(self._desired, self._moved, 1)
        ):
            held, self._checkpoint_at = feed.held(), began
            checkpoint = await feed.checkpoint(self._desired)
            # What a predecessor stored last may be unknown to the siblings, too.
            has_update = bool(self._oldest()) or not self._watermark
            while feed.cursor() < checkpoint.stamp and (
                has_update or checkpoint.vouched > self._watermark_now()
            ):
                async with self._slots:
                    await self._count_waiting()
                    if await self._write_segment(checkpoint) and checkpoint.vouched:
                        self._watermark, self._watermark_for = checkpoint.vouched, held
            if has_update or rounds_off:
                self._moved, self._update_at = checkpoint.stamp, began if has_update else None
        self._caught_up_at = began

    async def _write_segment(self, checkpoint: Checkpoint) -> bool:
        """True: it reaches the checkpoint, and advances the watermark."""
        feed = self.feed
        after, owed = feed.cursor(), feed.spans()
        changes = self._changes(after, checkpoint.stamp)
        records, size, is_all = await copying.portion(changes, change_format.checked_size)
        until, watermark = checkpoint if is_all else (stamp_of(records[-1][0]), 0)
        name = objects.segment_name(feed.line, feed.partition_id, after)
        content = objects.encode_segment(
            name, archive_spans.covers(owed, after, until, watermark), records
        )
        if after < until and not await self._archive.create(name, content):
            stored = await self._archive.get(name)
            covers, found = objects.read_segment(name, stored)
            until, is_all = max(each.until for each in covers), is_all and stored == content
            size = await self._compare(name, list(found), after, until)
        await feed.advance(until)
        self._segments += 1
        self._size += size
        self.waiting_bytes = self.waiting_bytes - size if until < self._counted else 0
        return is_all

    async def _compare(self, name: str, found: list[objects.Entry], after: int, until: int) -> int:
        """The size of a segment that was there already. Raises NotRestorable if it is another's."""
        _, watermark = await self.feed.checkpoint(
            until
        )  # A deposed leader's feed would prove nothing.
        if self._changes(after, until).take(len(found) + 1) != found:
            if not watermark or self.feed.cursor() != after:
                raise NotLeading
            raise NotRestorable(f"{name} has other changes than the table has had")
        return sum(len(value) for _, value in found)

    async def _count_waiting(self) -> None:
        if self._clock.monotonic() - self._caught_up_at < LATE_SECONDS:
            return
        is_all, now = False, self.feed.now()
        while not is_all:
            changes = self._changes(max(self._counted, self.feed.cursor()), now)
            records, size, is_all = await copying.portion(changes, lambda _, value: len(value))
            if records:
                self.waiting_bytes += size
                self._counted = stamp_of(records[-1][0])
