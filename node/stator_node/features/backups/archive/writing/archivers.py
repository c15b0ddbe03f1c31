"""Runs the archivers of one process in rounds, each of which writes one bundle if there is work.

It also limits the backlog that their feeds may hold.

An archiver shares the `Source` and the reader of `feeds/consumer.py`, but it is no `Consumer`:

- A consumer's position runs ahead of its stored cursor. An archiver must wait for the stored
  cursor, because that names the next segment, for its successor too.
- A consumer reads when a write wakes it, and retries at its own pace. Archivers all read just
  before the bundle is written. One that read earlier would leave its newest changes to the next
  bundle, and each try costs a checkpoint in the log.

Changes for bundles share the memory of all feed consumers. While stalled consumers use that up, a
busy partition writes a segment in each round.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.errors import DynamoDBError
from stator_core.exposition import Family, one
from stator_core.features.backups.archive.bundles import Part
from stator_core.features.backups.archive.schedule import COVER_WAIT_SECONDS, INTERVAL_SECONDS
from stator_node import periodic
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.sources import Source
from stator_node.engine.object_store.bucket import Objects, StoreFailed
from stator_node.features.backups.archive.partitions import (
    CONFIRM_SECONDS,
    CheckpointRequest,
    CoversByTimeline,
    Progress,
)
from stator_node.features.backups.archive.problems import Problems
from stator_node.features.backups.archive.writing.archiver import Archiver
from stator_node.features.backups.archive.writing.bundle_writer import BundleWriter, Save
from stator_node.features.backups.archive.writing.segment_memory import SegmentMemory
from stator_node.features.backups.archive.writing.timeline_feed import TimelineFeed
from stator_node.interfaces import Clock, ItemStore, StorageFailed
from stator_node.pending import Tasks, rest, wait_until_set

RETRY_SECONDS = 2.0  # Work that a round has left does not wait for a longer interval.
CHECKPOINT_SECONDS = 0.5  # The bundle does not wait longer for a slow partition.
SLOW_CHECKPOINT_SECONDS = 2.0  # A confirmation is useless without its slowest partition.
SETTLE_SECONDS = 100.0
# Idle partitions checkpoint this often if no archive manager asks them.
ALONE_SECONDS = 60.0
# The first bundle waits at most this long to hear that no other node is a copy.
BEGIN_SECONDS = 10.0
WORK = "writing a bundle"


class Archivers:
    """The archivers of one process.

    When the waiting changes exceed the disk's free space, the largest backlog is given up.
    """

    def __init__(
        self,
        archive: Objects,
        store: ItemStore,
        save: Save,
        clock: Clock,
        free_bytes: Callable[[], int],
    ) -> None:
        self.archive = archive
        self.problems = Problems()
        self.tasks = Tasks()
        self.interval_seconds: float = INTERVAL_SECONDS
        self._clock = clock
        self._free_bytes = free_bytes
        self._writer = BundleWriter(archive, store, save, self._timelines)
        self._memory = SegmentMemory()
        self._hurry = asyncio.Event()
        self._running: dict[int, Archiver] = {}
        self._requested: Collection[str] = ()
        self._is_started = False
        self._asked_at = clock.monotonic()
        self._begins_at = math.inf
        self._last_turns: list[Archiver] = []  # those that had a turn in the last round
        self._due_at = math.inf  # by the loop's time: idle partitions need the next round by then

    @property
    def is_original(self) -> bool:
        """Whether the check for a copy's bundles is done, and has left no timeline lost."""
        return self._writer.is_checked and not self._writer.lost

    def wake(self, source: Source) -> None:
        """Have a led partition archived, if its table has a timeline."""
        running = self._running.get(source.partition_id)
        if running is not None and running.feed.is_led():
            if awaited := source.awaited_stamp():
                running.write_until(awaited)
        elif (timeline := source.table().archive_timeline) is not None:
            if (feed := TimelineFeed(source, timeline, self._clock)).is_led():
                self._start(feed)

    def _start(self, feed: TimelineFeed) -> None:
        self._forget(feed.partition_id)
        parts = self.archive, self._clock, self.problems, self._memory, self._hurry.set
        self._running[feed.partition_id] = Archiver(feed, *parts)
        self._begin_within(BEGIN_SECONDS)
        self._hurry.set()

    def progress(
        self, requests: Mapping[str, CheckpointRequest], *, may_begin: bool = True
    ) -> list[Progress]:
        """Report on each archiver. `may_begin` says that `is_original` is true on all nodes."""
        if requests and not self._requested:
            self._hurry.set()
        self._asked_at, self._requested = self._clock.monotonic(), requests.keys()
        self._begin_within(0 if may_begin else BEGIN_SECONDS)
        led = self._led()
        reports = [Progress.of_lost(timeline) for timeline in self._writer.lost]
        # A deleted table ignores `gives_up`, which may only mean that the store is unavailable.
        reports += [Progress.of_lost(each.feed.timeline) for each in led if each.is_lost]
        waiting = [each.waiting_bytes for each in led]
        too_large = max(waiting) if sum(waiting) > self._free_bytes() else None
        for each in led:
            request = requests.get(each.feed.timeline, CheckpointRequest())
            with suppress(StorageFailed):  # The archiver meets it too, and says so.
                reports.append(each.progress(request, is_too_large=each.waiting_bytes == too_large))
        return reports

    def follow_records(self, records_until: Callable[[], int]) -> None:
        """Have each bundle say how far the pool's records are complete."""
        self._writer.records_until = records_until

    def is_about_to_write(self) -> bool:
        return any(each.has_work() for each in self._led())

    async def idle_covers(
        self, timelines: Collection[str], above: int
    ) -> tuple[CoversByTimeline, list[str]]:
        """Return the idle covers of the partitions led here, and the timelines to ask again.

        A timeline must be asked again if a partition has failed, or its watermark is below `above`.
        So must one with a partition that is not idle. That passes no checkpoint here, because the
        next bundle gets a later one with its changes.
        """
        changed: set[str] = set()

        async def ask(archiver: Archiver) -> Cover | None:
            if archiver.awaits_bundle():
                changed.add(archiver.feed.timeline)
                if archiver not in self._last_turns:
                    self._limit_wait()
                return None
            return await archiver.idle_cover(above)

        covers, failed = await self._covers(timelines, ask, CHECKPOINT_SECONDS)
        locked = (
            timeline for timeline, its in covers.items() if any(it.watermark < above for it in its)
        )
        return covers, [*failed, *locked, *sorted(changed)]

    async def settled_covers(self, timelines: Collection[str]) -> CoversByTimeline:
        """Return idle covers once segments have all changes before them. Some may be missing."""
        return (await self._covers(timelines, Archiver.settled_cover, SETTLE_SECONDS))[0]

    async def stored_covers(self, timelines: Collection[str], above: int) -> CoversByTimeline:
        """Return idle covers once the store has them and all earlier changes. Some may be missing.

        All checkpoints are passed before a cover is queued, so that the covers share one bundle.
        """
        taken: dict[Archiver, Cover | None] = {}

        async def take(archiver: Archiver) -> None:
            taken[archiver] = await archiver.idle_cover(above)

        async def store(archiver: Archiver) -> Cover | None:
            if (cover := taken.get(archiver)) is None:
                return None
            timeline = archiver.feed.timeline
            self._hurry.set()
            await self._writer.add(timeline, Part(timeline, cover), has_changes=False)
            return cover if await archiver.until_stored(cover.after) else None

        await self._covers(timelines, take, SLOW_CHECKPOINT_SECONDS)
        return (await self._covers(timelines, store, CONFIRM_SECONDS - SLOW_CHECKPOINT_SECONDS))[0]

    def relay(self, covers: Mapping[str, Sequence[Cover]]) -> None:
        """Put these covers into the next bundle. They may be of other nodes' partitions."""
        self._writer.add_covers(
            Part(timeline, each) for timeline, its in covers.items() for each in its
        )
        if covers:
            self._limit_wait()

    def families(self) -> Iterator[Family]:
        led = self._led()
        with suppress(StorageFailed):
            lag = max((each.lag_seconds() for each in led), default=0)
            said = "age of the oldest change that the archive lacks"
            yield Family("stator_archive_lag_seconds", "gauge", said, one(lag))
        waiting = sum(each.waiting_bytes for each in led)
        said = "changes that are kept for an archive which is late"
        yield Family("stator_archive_waiting_bytes", "gauge", said, one(waiting))
        yield self.problems.family()

    def _led(self) -> list[Archiver]:
        return [each for each in self._running.values() if each.feed.is_led()]

    def _timelines(self) -> list[str]:
        return list(
            dict.fromkeys([*self._requested, *(each.feed.timeline for each in self._led())])
        )

    def _forget(self, partition_id: int) -> None:
        if (ended := self._running.pop(partition_id, None)) is not None:
            self.problems.forget(ended.work)

    def _limit_wait(self) -> None:
        """Have the next round begin before the last cover of an idle partition is too old."""
        self._due_at = min(self._due_at, asyncio.get_running_loop().time() + COVER_WAIT_SECONDS)

    def _begin_within(self, seconds: float) -> None:
        now = self._clock.monotonic()
        if now + seconds < self._begins_at and now < self._begins_at:
            self._begins_at = now + seconds
            self._hurry.set()
        if not self._is_started:
            self._is_started = True
            self.tasks.start(periodic.restarting(self._run))

    async def _run(self) -> None:
        loop = asyncio.get_running_loop()
        while True:
            began, skips_some = loop.time(), any(each.is_busy for each in self._running.values())
            self._hurry.clear()
            with self.problems.noted(WORK) as attempt:
                attempt.was_idle = not await self._round()
            if WORK in self.problems.present:
                await asyncio.sleep(min(RETRY_SECONDS, self.interval_seconds))
            elif self._running or not self.is_original:
                await self._until_next_round(began, has_skipped=skips_some)
            else:
                await rest(self._hurry, ALONE_SECONDS)

    async def _until_next_round(self, began: float, *, has_skipped: bool) -> None:
        """Wait until the next round is due.

        `has_skipped` says that an archiver got no turn, because its last turn had not ended.
        """
        now = asyncio.get_running_loop().time
        await wait_until_set(self._hurry, began + min(RETRY_SECONDS, self.interval_seconds) - now())
        has_work_left = self._writer.is_awaited or any(
            each.work in self.problems.present for each in self._running.values()
        )
        if not (has_skipped or has_work_left) and self.interval_seconds > RETRY_SECONDS:
            # Any `_due_at` that is set from now on lies after the end of the interval.
            due_at = min(began + self.interval_seconds, self._due_at)
            await wait_until_set(self._hurry, due_at - now())

    async def _round(self) -> bool:
        """Give each archiver with work a turn, and return whether a bundle was written."""
        for partition_id, each in tuple(self._running.items()):
            if not (each.is_busy or each.feed.is_led()):
                self._forget(partition_id)
        if self._clock.monotonic() - self._asked_at >= ALONE_SECONDS:
            self._asked_at = self._clock.monotonic()
            self.relay((await self.idle_covers(set(self._timelines()), 0))[0])
        self._due_at = math.inf
        self._last_turns = [
            each
            for each in self._led()
            if not each.is_busy and each.feed.timeline not in self._writer.lost and each.has_work()
        ]
        if turns := [self._start_turn(each) for each in self._last_turns]:
            await asyncio.wait(turns, timeout=CHECKPOINT_SECONDS)
        return await self._writer.flush(may_write=self._clock.monotonic() >= self._begins_at)

    def _start_turn(self, archiver: Archiver) -> asyncio.Future[None]:
        """Start a turn. The future is done once the archiver has joined the bundle, or ended."""
        ready: asyncio.Future[None] = asyncio.get_running_loop().create_future()

        async def join(part: Part | None, has_changes: bool) -> None:
            stored = self._writer.add(archiver.feed.timeline, part, has_changes=has_changes)
            ready.set_result(None)
            await stored

        def ended(_: object) -> None:
            archiver.is_busy = False
            if not ready.done():
                ready.set_result(None)
            if not archiver.feed.is_led():
                self.problems.forget(archiver.work)

        archiver.is_busy = True
        self.tasks.start(archiver.take_turn(join)).listen(ended)
        return ready

    async def _covers(
        self,
        timelines: Collection[str],
        ask: Callable[[Archiver], Awaitable[Cover | None]],
        seconds: float,
    ) -> tuple[CoversByTimeline, list[str]]:
        """Ask these timelines' archivers for covers. Also return the timelines where one failed."""
        found: CoversByTimeline = {}
        failed: list[str] = []

        async def of(archiver: Archiver) -> None:
            try:
                async with asyncio.timeout(seconds):
                    if (cover := await ask(archiver)) is not None:
                        found.setdefault(archiver.feed.timeline, []).append(cover)
            except NotLeading, DynamoDBError, StorageFailed, StoreFailed, TimeoutError:
                failed.append(archiver.feed.timeline)

        lost = self._writer.lost
        asked = [
            it
            for it in self._led()
            if it.feed.timeline in timelines and it.feed.timeline not in lost
        ]
        await asyncio.gather(*map(of, asked))
        return found, failed
