"""Maintains one timeline in the store: takes bases, completes retained points, removes old data.

`archive_manager.py` passes in the partitions' progress. Invariants: a window is shortened in the
record and in the store before any of its objects is removed; aging never moves its beginning past
the segments' watermark.
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from stator_core.clock import stamp_at
from stator_core.engine.partitions.archive_coverage import Cover, reach
from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.archive import objects, retention, unsure_times
from stator_core.features.backups.archive.objects import Slice
from stator_core.features.backups.archive.schedule import days_between_bases
from stator_core.features.backups.archive.timelines import Timeline, horizon_of, owner_of
from stator_core.features.backups.evidence import outside_windows
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_node import maintenance, periodic
from stator_node.engine.object_store.bucket import Objects
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.backups.archive.management import removal
from stator_node.features.backups.archive.management.finding import compare_timeline, stored_end
from stator_node.features.backups.archive.management.interval import Interval
from stator_node.features.backups.archive.management.missing_segments import write_missing_segments
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
from stator_node.features.backups.archive.management.retained_points import RetainedPoints
from stator_node.features.backups.archive.partitions import CheckpointRequest, Partitions, Progress
from stator_node.features.backups.archive.problems import Problems
from stator_node.features.backups.archive.reading.bundle_index import BundleIndex
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.interfaces import Clock

logger = logging.getLogger(__name__)

DAY = stamp_at(86_400_000)
RETRY_SECONDS = 2.0
PROVISIONAL_SECONDS = 0.25
SILENT_SECONDS = 10.0  # After this long without all reports, the window is read from the store.
REFUSING_SECONDS = SILENT_SECONDS + 2  # By then a store of usual speed has been read.
TIDY_SECONDS = 3600.0
STORED_SECONDS = 3.0  # A store that works has every change this long after its interval.
# Removal follows a clock that has jumped, or a long stop, only this much faster than time passes.
AGING_RATE_MAX = 1.1
REQUESTS_AT_ONCE = 4
CUT_OFF = "its table was purged or replaced before the archive had all of it: "


@dataclass
class TimelineContext:
    """What all timelines share. Setting `news` has the archive manager poll partitions at once."""

    record: ArchiveRecord
    catalog: Catalog
    partitions: Partitions
    archive: Objects
    retained_points: RetainedPoints
    claims: removal.Claims
    clock: Clock
    interval: Interval = field(default_factory=Interval)
    problems: Problems = field(default_factory=Problems)
    news: asyncio.Event = field(default_factory=asyncio.Event)
    slicing: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(REQUESTS_AT_ONCE))
    tidying: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(REQUESTS_AT_ONCE))
    is_provisional: Callable[[], bool] = bool  # Until the pool serves, it writes nothing.
    _bundles: dict[str, BundleIndex] = field(default_factory=dict)  # by owner

    async def until_serving(self) -> None:
        while self.is_provisional():  # noqa: ASYNC110  # It is a member of the HELLO.
            await asyncio.sleep(PROVISIONAL_SECONDS)

    def bundles(self, timeline: str) -> BundleIndex:
        if (owner := owner_of(timeline)) not in self._bundles:
            self._bundles[owner] = BundleIndex(self.archive, owner)
        return self._bundles[owner]

    def fed_tables(self) -> list[Table]:
        """Return the tables that feed a timeline. A kept one does until it has its last backup."""
        tables = *self.catalog.tables.values(), *self.catalog.deleted.values()
        return [each for each in tables if each.archive_timeline is not None]

    def present(self, table: Table) -> Table | None:
        """Return the catalog's description of a table that has its name, or is kept."""
        named = self.catalog.tables.get(table.name)
        if named is not None and named.identifier == table.identifier:
            return named
        deleted = self.catalog.deleted.get(table.identifier)
        return deleted if deleted and deleted.is_kept else None

    def save(self, table: Table) -> None:
        (self.catalog.save_deleted if table.status == DELETED else self.catalog.save)(table)

    def is_of_kept(self, timeline: str) -> bool:
        """Return whether a window is that of a deleted table that has or awaits its last backup."""
        recorded = self.record.timelines.get(timeline)
        is_fed = any(each.archive_timeline == timeline for each in self.catalog.kept())
        return is_fed or (recorded is not None and recorded.ends_with_table)

    def forget_bundles(self) -> None:
        self._bundles.clear()

    def now(self) -> int:
        return stamp_at(int(self.clock.now() * 1000))


@dataclass
class GrowingBase:
    began: int
    ended: int
    weight: int  # of the changes that segments had when it began
    slices: list[Slice] = field(default_factory=list)


class TimelineMaintenance:
    def __init__(self, name: str, shared: TimelineContext) -> None:
        self.name = name
        self.latest = 0  # up to here this cluster can restore it, with the help of its partitions
        self.confirmed = 0  # up to here the store alone can: see `stored_windows.py`
        self.confirmed_at = -math.inf  # when the last successful confirmation began
        self.is_overdue = False  # A request has waited in vain for the next one.
        self.has_all_reports = False
        self.newest = 0  # the greatest timestamp that any of its partitions has reported
        self.watermark = 0  # of its segments
        self.moved = 0  # the timestamp up to which all its partitions should be archived
        self.moved_at = -math.inf
        self.asked_at = self.covered_at = -math.inf  # when idle covers were asked for, and given
        self.partitions = 0
        self.lag_seconds = 0.0
        self.news = asyncio.Event()
        self.is_untidy = True
        self._shared = shared
        self._record = shared.record
        # Once there was a base, an earlier process may have shown times that this one lacks.
        self.is_latest_known = not self.kept.whole_from
        self._weight = self.kept.weight
        self._base: GrowingBase | None = None
        self._proved = 0  # Its segments must reach here, for a base or a confirmation.
        self._base_due = asyncio.Event()
        self._copied: Timeline | None = None
        self._received_at = self._started_at = shared.clock.monotonic()
        self._aged_at = maintenance.now(shared.clock)
        self._clock_watch = unsure_times.ClockWatch(shared.now(), self._started_at)
        self._unsure_at = self._started_at  # when a span without a beginning was last added
        self._has_read_window = False
        self._emptied_at: float | None = None
        self._followed: tuple[Table, TimelineRecord] | None = None

    @property
    def kept(self) -> TimelineRecord:
        return self._record.timelines[self.name]

    def table(self) -> Table | None:
        """Return the table, or None if it no longer feeds this timeline."""
        catalog, last = self._shared.catalog, self.kept.table
        for table in (catalog.tables.get(last.name), catalog.deleted.get(last.identifier)):
            if table is not None and table.archive_timeline == self.name:
                return table
        if last.deletion is None or self.kept.ended:
            return None
        # It may have been undeleted under another name before it had its last backup.
        return next(
            (it for it in catalog.tables.values() if it.archive_timeline == self.name), None
        )

    def has_recovery(self) -> bool:
        table = self.table() if self.name in self._record.timelines else None
        return table is not None and table.recovery_days > 0

    def has_recovery_by_name(self) -> bool:
        """Return whether it has the window of a table that a restore of the pool would bring."""
        table = self.table()
        return table is not None and table.status != DELETED and self.kept.days > 0

    def is_latest_expected(self) -> bool:
        """Return whether the latest restorable time is unknown, but should be known in seconds.

        An outage of the store may last, and so may the backlog that a slow store has to take.
        """
        is_early = self._shared.clock.monotonic() - self._started_at < REFUSING_SECONDS
        return is_early and not (self.is_latest_known or self._shared.problems.outage.is_set())

    def has_beginning(self) -> bool:
        """Return whether the store alone can restore the first moment of the window."""
        kept, is_listed = self.kept, self._copied is not None and self._copied.days > 0
        has_base = kept.whole_from > 0 and not kept.is_broken
        return is_listed and has_base and self.watermark >= max(kept.whole_from, kept.earliest)

    def has_finished_bases(self) -> bool:
        """Return whether there is a base, and no other is being written."""
        return self.kept.based > 0 and self._base is None

    def confirm(self, watermark: int, began: float = -math.inf) -> None:
        """Note that the store has everything up to a checkpoint that was asked for at `began`."""
        if watermark:
            self.confirmed = max(self.confirmed, watermark)
            self.confirmed_at = max(self.confirmed_at, began)
            self.is_latest_known, self.is_overdue = True, False

    def confirm_covers(self, covers: Iterable[Cover], began: float = -math.inf) -> None:
        """Confirm the end of stored idle covers, unless the cover of some hashes is missing."""
        self.confirm(reach([each._replace(after=0) for each in covers], 0).watermark, began)

    @property
    def stored(self) -> int:
        """The timestamp up to which the store is known to have all changes."""
        return max(self.confirmed, self.watermark)

    def ask_for_segments(self, watermark: int) -> None:
        self._proved = max(self._proved, watermark)
        self._shared.news.set()

    def follow(self, table: Table) -> None:
        """Record the table's description, unless nothing has changed. Raises StorageFailed."""
        if self._followed != (table, self.kept):
            self._record.change_timeline(
                self.name,
                table=table.unarchived(),
                days=table.recovery_days,
                ended=0,
                ends_with_table=False,
            )
        self._followed = table, self.kept

    def checkpoint(self, *, by_segments: bool = False) -> CheckpointRequest:
        """Return the watermark that the partitions' segments should reach.

        With `by_segments`, idle partitions keep up with busy ones by writing empty segments.
        """
        retained = [
            each.moment.stamp for each in self._shared.retained_points.waiting_on(self.name)
        ]
        at_once = max([self.kept.based, self.kept.earliest, self._proved, *retained])
        return CheckpointRequest(self.moved if by_segments else 0, at_once)

    def is_awaited(self) -> bool:
        """Return whether something waits for a higher watermark, and the partitions keep up."""
        keep_up = self.lag_seconds < self._shared.interval.seconds + RETRY_SECONDS
        return self.watermark < self.checkpoint().at_once and keep_up

    def receive(self, reports: list[Progress]) -> None:
        """Take in the partitions' reports, of which some may be missing. Raises StorageFailed."""
        kept, now = self.kept, self._shared.clock.monotonic()
        latest, watermark = reach(
            [Cover(p.first, p.last + 1, 0, p.latest, p.watermark) for p in reports], 0
        )
        self.watermark = max(self.watermark, watermark)
        self.has_all_reports = latest > 0
        if latest:
            self._received_at, self._has_read_window = now, False
        if kept.whole_from:
            self.latest = max(self.latest, latest)
        self.lag_seconds = max([now - self._received_at, *(each.lag_seconds for each in reports)])
        self.partitions = len(reports)
        self._watch_clock(reports)
        if (moved := max((each.moved for each in reports), default=0)) > self.moved:
            self.moved, self.moved_at = moved, now
        self._weight += sum(each.size for each in reports)
        if any(each.size for each in reports):
            self._record.change_timeline(self.name, has_changed=True)
        if not kept.based or self._is_base_outdated():
            self._base_due.set()
        self.news.set()

    def _is_base_outdated(self) -> bool:
        kept = self.kept
        if not (kept.days and kept.has_changed):
            return False
        age_days = max(self.latest - kept.based, 1) / DAY
        return age_days > days_between_bases(kept.base_bytes, self._weight / age_days, kept.days)

    @property
    def unsure(self) -> unsure_times.Spans:
        return self._record.unsure_of(self.name)

    def _watch_clock(self, reports: list[Progress]) -> None:
        """Record the times that timestamps from the future make unsure. Raises StorageFailed."""
        shared, now = self._shared, self._shared.clock.monotonic()
        stamps = (max(each.latest, each.moved) for each in reports)
        self.newest = max(self.newest, self.kept.earliest, *stamps)
        spans = self._clock_watch.look(self.unsure, self.newest, shared.now(), now)
        if len(spans) > len(self.unsure):
            logger.warning(
                "a clock is or was wrong: table %s cannot be restored to times among the writes "
                "that it has misdated",
                self.kept.table.name,
            )
        is_held_up = any(each.trouble for each in reports)
        if is_held_up or sum(not s.since for s in spans) > sum(not s.since for s in self.unsure):
            self._unsure_at = now
        self._record.change_timeline(
            self.name, unsure=unsure_times.joined(spans, self.kept.earliest)
        )

    async def _find_beginnings(self) -> None:
        """Find where new unsure spans begin. Until then, restores to all earlier times fail too."""
        lacking = tuple(each for each in self.unsure if not each.since)
        stored_at = self._unsure_at + self._shared.interval.seconds + STORED_SECONDS
        if lacking and self._shared.clock.monotonic() >= stored_at:
            found = await Reader(self._shared.archive).with_beginnings(self.name, lacking)
            since = {each.noticed: each.since for each in found}
            spans = (s._replace(since=s.since or since.get(s.noticed, 0)) for s in self.unsure)
            self._record.change_timeline(
                self.name, unsure=unsure_times.joined(spans, self.kept.earliest)
            )

    async def begin(self, table: Table) -> None:
        """Record from which timestamp all partitions feed it.

        Raises DynamoDBError, StorageFailed.
        """
        if not self.kept.began:
            stamp, _ = await self._shared.partitions.checkpoint(table, 0)
            if not self.kept.began:
                self._record.change_timeline(self.name, began=stamp, earliest=stamp)

    async def keep(self) -> None:
        """Maintain the timeline until it is removed from the record."""
        problems, work = self._shared.problems, f"keeping {self.name}"
        bases = periodic.start(self._take_bases)
        try:
            while self.name in self._record.timelines:
                if self.table() is None:
                    bases.cancel()
                with problems.noted(work):
                    await self._step()
                if work in problems.present:
                    await asyncio.sleep(RETRY_SECONDS)
                elif self.name in self._record.timelines:
                    await maintenance.rest(self.news, TIDY_SECONDS)
        finally:
            bases.cancel()

    async def _step(self) -> None:
        shared = self._shared
        await shared.until_serving()
        while self._record.is_lost:  # noqa: ASYNC110  # The manager reads it from the store.
            await asyncio.sleep(RETRY_SECONDS)
        if self._copied is None and self.kept.based and self.table() is not None:
            await compare_timeline(self._record, shared.archive, self.name)
        if self.kept.is_broken and self.table() is not None:
            return
        if maintenance.now(shared.clock) - self._aged_at >= TIDY_SECONDS:
            self._age()
        await self._copy()
        is_unknown = self.kept.days and not self.is_latest_known
        heard_at = self._started_at if is_unknown else self._received_at
        if self.table() is not None and shared.clock.monotonic() - heard_at > SILENT_SECONDS:
            await self._read_window()
        for point in shared.retained_points.waiting_on(self.name):
            first = self.kept.whole_from
            is_stored = first and self.watermark >= max(first, point.moment.stamp)
            if is_stored or self.table() is None:
                if not is_stored and self.kept.days:
                    await write_missing_segments(
                        shared.archive, shared.bundles(self.name), self.name
                    )
                if not await shared.retained_points.verify(point, "" if is_stored else CUT_OFF):
                    self._base_due.set()  # A new base frees later moments from the damaged object.
                shared.news.set()
        if self.is_untidy or self._emptied_at is not None:
            try:
                self.is_untidy = False
                async with shared.tidying:
                    await self._tidy()
            except Exception:
                self.is_untidy = True
                raise
        await self._find_beginnings()

    async def _read_window(self) -> None:
        if self._copied is not None and not self._has_read_window:
            archive = self._shared.archive
            await write_missing_segments(archive, self._shared.bundles(self.name), self.name)
            window = await Reader(archive, by_watermarks=False).window(self._copied)
            self.watermark = max(self.watermark, window.latest if window else 0)
            self.is_latest_known = True
            if self._shared.clock.monotonic() - self._received_at > SILENT_SECONDS:
                self.latest, self._has_read_window = self.watermark, True

    def _age(self) -> None:
        """Move the window's beginning forward, and close an ended timeline's expired window."""
        kept, now = self.kept, maintenance.now(self._shared.clock)
        passed, self._aged_at = now - self._aged_at, now
        if not kept.days:
            return
        aged = min(self._shared.now(), kept.aged + stamp_at(int(passed * AGING_RATE_MAX * 1000)))
        is_spared = self._record.wary_seconds or owner_of(self.name) in self._record.spared_owners
        horizon = 0 if is_spared else horizon_of(aged, kept.days)
        earliest = max(kept.earliest, min(horizon, self.watermark))
        days = 0 if 0 < kept.ended < horizon else kept.days
        change = {"aged": aged, "earliest": earliest, "days": days, "weight": self._weight}
        self._record.change_timeline(self.name, **change)
        self.is_untidy |= (earliest, days) != (kept.earliest, kept.days)

    async def _copy(self) -> None:
        """Write the timeline's object to the store, if it has changed."""
        left = self._copied.left if self._copied else 0
        if self._copied is None and self.kept.days and self.table() is None:
            left = await stored_end(self._shared.archive, self.name)
        kept = self.kept
        timeline = Timeline(self.name, kept.table, kept.earliest, kept.days, self.unsure, left)
        if kept.began and timeline != self._copied:
            shared, name = self._shared, objects.TIMELINES + self.name
            async with shared.tidying:
                if self.table() is None and not await shared.claims.is_alone():
                    await shared.archive.create(name, objects.encode_timeline(timeline))
                    return  # Another manager may still feed it, so its object is not overwritten.
                await shared.archive.put(name, objects.encode_timeline(timeline))
            self._copied = timeline

    async def _tidy(self) -> None:
        shared = self._shared
        if not await shared.retained_points.sweep(shared.now()):
            self.is_untidy = True
            return
        kept, is_fed = self.kept, self.table() is not None
        needed = [
            (point.since, point.whole_at or retention.FOREVER)
            for point in self._record.retained_points.values()
            if point.moment.timeline == self.name
        ]
        if kept.days or is_fed:
            needed.append((self._copied.earliest if self._copied else 0, retention.FOREVER))
        if (evidence := outside_windows(self._record, self.name, needed)) is None:
            self.is_untidy = True
            return
        if needed:
            taken_from = kept.based if is_fed else retention.FOREVER - 1
            await removal.remove_unneeded(shared.archive, evidence, taken_from)
            return
        await removal.remove_timeline(shared.archive, evidence)
        # Remove it again later: a partition that has not heard of the end may still write.
        now = asyncio.get_running_loop().time()
        if self._emptied_at is None:
            self._emptied_at = now
        elif now - self._emptied_at > TIDY_SECONDS / 2:
            self._record.remove_timeline(self.name)

    async def _take_bases(self) -> None:
        shared, work = self._shared, f"taking a base of {self.name}"
        try:
            while await self._base_due.wait() and (table := self.table()) is not None:
                with shared.problems.noted(work):
                    try:
                        await self._take_base(table)
                    except NotRestorable as error:
                        for point in (
                            () if self.kept.based else shared.retained_points.waiting_on(self.name)
                        ):
                            shared.retained_points.fail(point, str(error))
                        raise
                    self._base_due.clear()
                    shared.news.set()
                await asyncio.sleep(RETRY_SECONDS)
        finally:
            shared.problems.forget(work)

    async def _take_base(self, table: Table) -> None:
        """Take a base, resuming after the slices that an earlier try has written."""
        shared = self._shared
        if self._base is None:
            await self.begin(table)
            began, weight = self.kept.began, self._weight
            if self.kept.based:
                began, _ = await shared.partitions.checkpoint(table, self.kept.based)
            self._base = GrowingBase(began, began, weight)
        base = self._base
        first, end = (place_key(table.identifier, each) for each in (0, HASH_SPACE))
        while (start := base.slices[-1].end if base.slices else first) < end:
            async with shared.slicing:
                written, stamp = await shared.partitions.write_slice(table, base.began, start)
            base.slices.append(written)
            base.ended = max(base.ended, stamp)
        if self.kept.based and not await shared.claims.is_alone():
            # Only its own segments prove that the timeline has not gone on with another's changes.
            self._proved = max(self._proved, base.ended)
            while self.watermark < base.ended:  # noqa: ASYNC110  # The partitions do it.
                await asyncio.sleep(RETRY_SECONDS)
        if self.table() is None:  # A deletion may have removed items while the slices were read.
            return
        name = objects.base_name(self.name, base.began, base.ended)
        await shared.archive.put(name, objects.encode_base(name, base.slices))
        self._record.change_timeline(
            self.name,
            whole_from=self.kept.whole_from or base.ended,
            based=base.ended,
            base_bytes=sum(each.size for each in base.slices),
            weight=0,
            # A segment that was written meanwhile stays with this base, and may have deleted items.
            has_changed=self.moved > base.began or self._weight > base.weight,
        )
        self._base, self._weight = None, self._weight - base.weight
        maintenance.count("archive_base")
