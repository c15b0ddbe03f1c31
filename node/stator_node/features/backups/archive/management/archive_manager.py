"""The archive manager: opens and ends timelines, and retains points in time on them.

A table's descriptor names the timeline that the table *feeds*. Each round collects the partitions'
progress and tells them how far to checkpoint. `timeline_maintenance.py` does the work on the store.
Invariants: a timeline is recorded before a descriptor names it; a timeline is fed as long as
recovery is on or a retained point waits for it, unless its feed must be given up.
"""

from __future__ import annotations

import asyncio
import logging
from collections import defaultdict
from collections.abc import AsyncIterator, Iterable, Iterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any

from stator_core.clock import stamp_at
from stator_core.errors import ContinuousBackupsUnavailableException, ServiceUnavailable
from stator_core.exposition import Family
from stator_core.features.backups.archive import unsure_times
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint, Window, horizon_of
from stator_core.features.backups.evidence import PointEvidence, point_of_job
from stator_core.features.backups.requests import wholeness
from stator_core.model.tables import status as table_status
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_node import machine, maintenance, periodic
from stator_node.engine.object_store.bucket import Objects
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.backups.archive.management.compaction import Compaction
from stator_node.features.backups.archive.management.health import ArchiveHealth
from stator_node.features.backups.archive.management.inheritance import WORK, Inheritance
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
from stator_node.features.backups.archive.management.removal import CLAIM_SECONDS, Claims
from stator_node.features.backups.archive.management.retained_points import RetainedPoints
from stator_node.features.backups.archive.management.store_changes import StoreChanges
from stator_node.features.backups.archive.management.stored_windows import StoredWindows
from stator_node.features.backups.archive.management.timeline_maintenance import (
    RETRY_SECONDS,
    TimelineContext,
    TimelineMaintenance,
)
from stator_node.features.backups.archive.partitions import Partitions, Progress
from stator_node.features.backups.archive.problems import NoArchive
from stator_node.features.backups.archive.writing.pool_watermark import PoolWatermark
from stator_node.interfaces import Clock, ItemStore
from stator_node.pending import Tasks

logger = logging.getLogger(__name__)

ROUND_SECONDS = 1.0
HURRIED_SECONDS = 0.05
IDLE_SECONDS = 60.0
ANSWER_SECONDS = 3.5
# DynamoDB's latest restorable time stays at the moment of switching on for this long.
FIRST_MOMENT_AGE_MAX = stamp_at(300_000)
NO_ANSWER = "Not all partitions of the table have answered: try again."
BEING_FOUND = "The record of backups is being read from the archive: try again."
NO_BASE = "the object store does not have the table's first full copy yet"
UNCONFIRMED = "not all partitions have confirmed it since the server or supervisor started"
GIVEN_UP = "the table's changes could not be kept for the archive without a gap"


class ArchiveManager:
    """The archive as the control role sees it. Whatever a call has confirmed is durable.

    Only `until_whole` waits for the store. The others raise DynamoDBError within a few seconds
    where partitions do not answer. Times are timestamps.
    """

    def __init__(
        self,
        store: ItemStore,
        catalog: Catalog,
        partitions: Partitions,
        archive: Objects,
        clock: Clock,
        *,
        probes: bool = False,
    ) -> None:
        """Load the record. With `probes`, the manager tests the store even if no table needs it.

        Raises ValueError or Damaged if its record cannot be trusted.
        """
        self._record = record = ArchiveRecord(store)
        claims = Claims(record, archive, clock)
        self._points = RetainedPoints(record, archive, claims)
        shared = TimelineContext(record, catalog, partitions, archive, self._points, claims, clock)
        self.shared = shared
        self._catalog = catalog
        self._partitions = partitions
        self.health = ArchiveHealth(shared, probes=probes)
        self._tasks = Tasks()
        self._works: dict[str, TimelineMaintenance] = {}
        self.watermark = PoolWatermark(shared, self._works)
        self.compaction = Compaction(shared, self._works)
        self.store_changes = StoreChanges(shared, self._works)
        self._stored_windows = StoredWindows(shared, self.compaction, self._tasks)
        self._held: list[str] = []  # timelines that a request uses, which must not end
        self._inheritance = Inheritance(shared)
        self._passes_on = False  # an extra round tells partitions that a sibling has moved

    # What backups, restores and exports ask.

    @property
    def retained_points(self) -> Mapping[str, RetainedPoint]:
        """This cluster's retained points, by name. The store has a copy of each whole one."""
        return self._record.retained_points

    @property
    def known_owner(self) -> str:
        """The owner under which this cluster writes. Empty if it has written nothing."""
        return self._record.owner

    def window(self, table: Table) -> Window | None:
        """Return the times to which this cluster can restore the table; None if recovery is off.

        Call `check_latest_known` before relying on its end. Clients are shown `stored_window`.
        """
        present = self.shared.present(table)
        if present is None or present.archive_timeline is None or not present.recovery_days:
            return None
        timeline, days, now = present.archive_timeline, present.recovery_days, self.shared.now()
        kept, work = self._record.timelines.get(timeline), self._works.get(timeline)
        if kept is None or not kept.began:
            return Window(timeline, now, now, days)
        latest = max(kept.earliest, work.latest if work else 0)
        if work and kept.whole_from:
            latest = max(latest, work.stored)
        # The clock may have been set back since the last round.
        unsure = unsure_times.with_future(kept.unsure, latest, now)
        if work and any(each.is_open for each in unsure):
            latest = max(latest, work.newest)  # The least would leave out writes of others.
        earliest = min(max(kept.earliest, horizon_of(now, days)), latest)
        return Window(timeline, earliest, latest, days, unsure, now if latest > now else 0)

    def stored_window(self, table: Table) -> Window | None:
        """Return the part of the window that any cluster can restore, or None if none is known."""
        window = self.window(table)
        work = self._works.get(window.timeline) if window else None
        if not (window and work and work.is_latest_known and work.has_beginning()):
            return None
        return window._replace(earliest=min(window.earliest, work.stored), latest=work.stored)

    async def refresh_windows(self, tables: Iterable[Table], *, may_reuse: bool = True) -> None:
        """Bring these tables' windows up to the present, if that takes only a few seconds."""
        present = filter(None, map(self.shared.present, tables))
        timelines = (each.archive_timeline or "" for each in present if each.recovery_days)
        works = [self._work(each) for each in timelines if each in self._record.timelines]
        await self._stored_windows.refresh(works, may_reuse=may_reuse)

    def is_latest_forgotten(self, window: Window) -> bool:
        """Return whether an earlier process may have shown a later time than this window has."""
        work = self._works.get(window.timeline)
        return work is None or not work.is_latest_known

    def is_latest_expected(self, window: Window) -> bool:
        work = self._works.get(window.timeline)
        return work.is_latest_expected() if work else not self.shared.problems.outage.is_set()

    def why_not_stored(self, table: Table, window: Window) -> str:
        """Explain why a table with this window has no `stored_window`."""
        cause = UNCONFIRMED if self.is_latest_forgotten(window) else NO_BASE
        more = f" ({trouble['message']})" if (trouble := self.health.trouble()) else ""
        return f"The latest restorable time of table '{table.name}' is not known: {cause}{more}."

    def check_latest_known(self, table: Table, window: Window) -> None:
        """Raise ServiceUnavailable if the window's end would pass an old state for the latest."""
        is_old = self.shared.now() - window.latest > FIRST_MOMENT_AGE_MAX
        if self.is_latest_forgotten(window) or (is_old and self.stored_window(table) is None):
            raise ServiceUnavailable(f"{self.why_not_stored(table, window)} Try again.")

    async def set_recovery(self, table: Table, days: int) -> None:
        """Set the window's length; 0 switches recovery off. `window` shows the change on return."""
        if days and not self._existing(table).recovery_days:
            async with self._fed(table) as (fed, timeline):
                stamp = await self._moment(fed)
                if not self._existing(table).recovery_days:
                    now = self.shared.now()
                    self._record.change_timeline(timeline, days=days, earliest=stamp, aged=now)
        present = self._existing(table)
        if present.recovery_days != days:
            deletion = present.deletion
            if days and deletion is not None:  # It has begun meanwhile. An undeletion reads this.
                deletion = replace(deletion, recovery_days=days)
            self.shared.save(present.changed(recovery_days=days, deletion=deletion))
            self.shared.news.set()

    async def retain_now(self, name: str, table: Table, note: dict[str, Any]) -> RetainedPoint:
        """Retain the table with all writes answered before this call, and none begun after it.

        Recovery may be off, and the table deleted. If the name exists, return that point.
        """
        if name in self.retained_points:
            return self.retained_points[name]
        async with self._fed(table) as (fed, timeline):
            moment = Moment(timeline, await self._moment(fed))
            wholeness.check_now(self._existing(table), ContinuousBackupsUnavailableException)
            return self.retain(name, table, moment, note)

    def retain(
        self, name: str, table: Table, moment: Moment, note: dict[str, Any], since: int = 0
    ) -> RetainedPoint:
        """Retain a moment in the window, and with `since` every moment back to that timestamp."""
        if name not in self.retained_points:
            self.check_found()
            if (kept := self._record.timelines.get(moment.timeline)) and not kept.began:
                raise ServiceUnavailable(NO_ANSWER)  # It will begin after this moment.
            self._points.add(
                RetainedPoint(name, moment, since or moment.stamp, table.unarchived(), note)
            )
            self._take_on(self.retained_points[name])
        return self.retained_points[name]

    async def until_whole(self, name: str) -> RetainedPoint:
        """Wait until the store alone can restore the point. Raises NotRestorable if it fails."""
        return await self._points.until_whole(name)

    def failure_of(self, name: str) -> str | None:
        """Return why a retained point will never be whole, or None if it has not failed."""
        return self._points.failure_of(name)

    def fail(self, point: RetainedPoint, why: str) -> None:
        """Mark a waiting point as failed, so that `until_whole` raises with this reason."""
        self._points.fail(point, why)
        self._tidy(point.moment.timeline)

    def release(self, name: str) -> None:
        """Stop retaining a point that a job has read. An unknown name or a backup's is ignored."""
        if (point := self.retained_points.get(name)) and (evidence := point_of_job(point)):
            self.drop_point(evidence)

    def drop_point(self, evidence: PointEvidence) -> None:
        timeline = self.retained_points[evidence.point_name].moment.timeline
        self._points.remove(evidence.point_name)
        self._tidy(timeline)

    def newest_stamp(self) -> int:
        """Return the greatest timestamp that an archived partition has reported."""
        return max((each.newest for each in self._works.values()), default=0)

    def tables_with_windows(self) -> list[Table]:
        """Return the table of each window of this cluster, including those that have ended."""
        return [each.table for each in self._record.timelines.values() if each.days]

    def keep_access(self, table: Table) -> None:
        """Give a table's last policies and tags to its windows, because they may outlive it."""
        if table.archive_timeline in self._record.timelines:
            self._work(table.archive_timeline).follow(table)
        for each in list(self._record.timelines.values()):
            if each.days and each.table.table_id == table.table_id:
                last = each.table.changed(
                    policies=table.policies, tags=table.tags, revision=table.revision
                )
                self._record.change_timeline(each.name, table=last)

    def follow_owner(self, table: Table) -> None:
        """Give a table's new owner its windows, and those of its backups that have no owner."""
        for line in list(self._record.timelines.values()):
            if line.table.table_id == table.table_id:
                self._record.change_timeline(line.name, table=line.table.changed(owner=table.owner))
        if table.owner is None:
            return
        for point in list(self._record.retained_points.values()):
            if point.table.table_id == table.table_id and point.table.owner is None:
                self._points.give(point.name, table.owner)
                self._tidy(point.moment.timeline)

    def is_awaited(self, timeline: str) -> bool:
        """Return whether a backup or job still needs more of a timeline."""
        return timeline in self._held or bool(self._points.waiting_on(timeline))

    def end_feed(self, kept: Table) -> bool:
        """End the timeline of a kept table with its last backup, unless anything waits for it.

        Returns whether it has ended. The window stays for as long as the table is kept.
        """
        timeline = kept.archive_timeline
        if timeline is None or self.is_awaited(timeline):
            return False
        if timeline in self._record.timelines:
            self._record.change_timeline(timeline, ended=self.shared.now(), ends_with_table=True)
        self.shared.save(kept.unarchived())
        self.compaction.news.set()
        self._tidy(timeline)
        return True

    def end_windows(self) -> None:
        """Close the windows that stayed only for a kept table.

        That of a table which has gone without its last backup stays for its days instead.
        """
        if self._record.is_lost or not self._record.timelines:
            return
        fed = {each.archive_timeline for each in self.shared.fed_tables()}
        kept = {each.table_id for each in self._catalog.kept()}
        for name, timeline in list(self._record.timelines.items()):
            if name not in fed and self._points.waiting_on(name):
                self._tidy(name)  # They are whole by now, or will never be.
            if name in fed or not timeline.days:
                continue
            if not timeline.ended:
                self._record.change_timeline(name, ended=self.shared.now())
                self._tidy(name)
            elif timeline.ends_with_table and timeline.table.table_id not in kept:
                self._record.change_timeline(name, days=0)
                self._tidy(name)

    def status(self) -> dict[str, Any]:
        """Return {"trouble": null or {"reason", "message"}, "tables": {NAME: {"lag_seconds"}}}.

        "awaited" says what has not answered yet. The archive is known to work only if both it and
        "trouble" are null.
        """
        return {
            "trouble": self.health.trouble(),
            "awaited": self.health.awaited_evidence(),
            "tables": {
                table.name: {"lag_seconds": round(work.lag_seconds, 3)}
                for table in self._catalog.tables.values()
                if (work := self._works.get(table.archive_timeline or ""))
            },
        }

    def families(self) -> Iterator[Family]:
        yield self.shared.problems.family()

    # Timelines.

    def _existing(self, table: Table) -> Table:
        present = self.shared.present(table)
        if present is None:
            raise table_status.not_found(table.name)
        return present

    def _is_lost(self) -> bool:
        """Return whether the record was lost, and is not yet rebuilt from the store.

        A loss shows when tables or storage nodes know an owner and the record has none.
        """
        if not self._record.owner:
            timelines = (each.archive_timeline for each in self.shared.fed_tables())
            named = next(filter(None, timelines), "").partition("/")[0]
            if owner := named or self._partitions.known_owner():
                self._record.save_owner(owner, is_lost=True)
        return self._record.is_lost

    def check_found(self) -> None:
        """Raise ServiceUnavailable while retained points are being read back from the store."""
        if self._is_lost():
            self.shared.news.set()
            raise ServiceUnavailable(BEING_FOUND)

    @asynccontextmanager
    async def _fed(self, table: Table) -> AsyncIterator[tuple[Table, str]]:
        """Yield the table and a timeline that all its partitions feed, opening one if needed.

        The timeline does not end during the block. Raises ServiceUnavailable after
        `ANSWER_SECONDS`.
        """
        self.check_found()
        timeline = self._existing(table).archive_timeline
        if timeline is None or timeline not in self._record.timelines:
            self._partitions.check_able()
            timeline = self._open(self._existing(table))
        fed = self._existing(table)
        self._held.append(timeline)
        try:
            async with asyncio.timeout(ANSWER_SECONDS):
                await self._work(timeline).begin(fed)
                yield fed, timeline
        except TimeoutError:
            raise ServiceUnavailable(NO_ANSWER) from None
        finally:
            self._held.remove(timeline)
            self.shared.news.set()

    async def _moment(self, table: Table) -> int:
        """Return a timestamp above every answered write, and below every write that begins later.

        An answered transaction may still be a lock here, with a commit time from another table's
        clock. So the locks that are open now must end first.
        """
        checkpoint = self._partitions.checkpoint
        asked_at, _ = await checkpoint(table, 0)
        while (settled := await checkpoint(table, asked_at)).watermark < asked_at:  # noqa: ASYNC110
            await asyncio.sleep(HURRIED_SECONDS)
        # Otherwise a partition with a slower clock could timestamp a later write below the result.
        await checkpoint(table, settled.stamp)
        return settled.stamp

    def owner(self) -> str:
        """Return the owner, picking a random one at the first call.

        Raises ServiceUnavailable while storage nodes may know an earlier one.
        """
        self.check_found()
        if not self._record.owner:
            self._partitions.check_able()
            self._record.save_owner(machine.new_uuid().hex)
            self.shared.news.set()
        return self._record.owner

    def with_recovery(self, table: Table, days: int) -> Table:
        """Return an unsaved table on a new timeline, so that one write makes both durable."""
        self.shared.news.set()
        return table.changed(archive_timeline=self._new_timeline(table), recovery_days=days)

    def _new_timeline(self, table: Table) -> str:
        name = f"{self._record.owner or self.owner()}/{machine.new_uuid().hex}"
        self._record.save_timeline(TimelineRecord(name, table.unarchived(), aged=self.shared.now()))
        return name

    def _open(self, table: Table) -> str:
        timeline = self._new_timeline(table)
        self.shared.save(table.changed(archive_timeline=timeline))
        return timeline

    async def inherit(self, former: ItemStore) -> None:
        await self._inheritance.take(former)

    def own_inherited(self) -> None:
        for timeline in self._inheritance.own():
            self._tidy(timeline)

    async def take_over(self) -> None:
        """Let removal go on, though a copy has used the archive. Raises StoreFailed."""
        await self.shared.claims.take_over()
        self._check_unshared()

    def _end(self, table: Table, timeline: str) -> None:
        if timeline in self._record.timelines:
            self._record.change_timeline(timeline, days=0)
        self.shared.save(table.unarchived())
        self.compaction.news.set()
        self._tidy(timeline)

    def _give_up(self, table: Table, timeline: str) -> None:
        """Open a new timeline, so the feed can be trimmed. The old one is kept for its days."""
        logger.error("the archive of table %s begins again: %s", table.name, GIVEN_UP)
        for point in self._points.waiting_on(timeline):
            self._points.fail(point, GIVEN_UP)
        self._record.change_timeline(timeline, ended=self.shared.now())
        self._open(table)
        self._tidy(timeline)

    def _work(self, timeline: str) -> TimelineMaintenance:
        if timeline not in self._works:
            work = self._works[timeline] = TimelineMaintenance(timeline, self.shared)
            self._tasks.start(periodic.restarting(work.keep)).listen(
                lambda _: self._forget(timeline)
            )
        return self._works[timeline]

    def _forget(self, timeline: str) -> None:
        del self._works[timeline]

    def _tidy(self, timeline: str) -> None:
        if (work := self._works.get(timeline)) is not None:
            work.is_untidy = True
            work.news.set()
        self.shared.news.set()

    def _take_on(self, point: RetainedPoint) -> None:
        if point.moment.timeline in self._record.timelines:
            self._work(point.moment.timeline).news.set()
            self.shared.news.set()
        else:
            self._tasks.start(self._check_foreign(point))

    # Background work.

    async def run(self) -> None:
        """Run rounds and the background tasks until cancelled."""
        shared = self.shared
        await shared.until_serving()
        self._tasks.start(periodic.restarting(self._inheritance.run))
        self._tasks.start(periodic.restarting(self._claim))
        self._tasks.start(periodic.restarting(self.watermark.run))
        if not isinstance(shared.archive, NoArchive):
            self._tasks.start(periodic.restarting(self.compaction.run))
        if self.health.probes:
            self._tasks.start(periodic.restarting(self.health.probe))
        try:
            while True:
                pause = RETRY_SECONDS
                self._check_unshared()
                with shared.problems.noted(WORK):
                    if self._is_lost():
                        if not self._record.former_owners:
                            await self.take_over()  # The claims that the record lacks are its own.
                        await self._inheritance.find()
                    if self._inheritance.has_news:
                        self._take_up()
                    pause = await self._round() if self._record.owner else IDLE_SECONDS
                await maintenance.rest(shared.news, pause)
        finally:
            self._tasks.cancel()
            self.store_changes.tasks.cancel()
            self._partitions.stop()

    def _take_up(self) -> None:
        self._inheritance.has_news = False
        self._tasks.start(self._take_up_timelines())
        for point in self._points.waiting.values():
            self._take_on(point)

    async def _take_up_timelines(self) -> None:
        while not self._points.are_found:
            with self.shared.problems.noted("reading the pins"):
                await self._points.sweep(self.shared.now())
                break
            await asyncio.sleep(RETRY_SECONDS)
        self.shared.problems.forget("reading the pins")
        for timeline in self._record.timelines:
            self._work(timeline)

    async def _round(self) -> float:
        """Collect the partitions' progress, and return the seconds until the next round."""
        for table in self.shared.fed_tables():
            if table.archive_timeline not in self._record.timelines:
                self._open(table)  # The record was lost before the store had the timeline.
        timelines = (each.archive_timeline for each in self.shared.fed_tables())
        works = [self._work(timeline) for timeline in timelines if timeline is not None]
        self.store_changes.follow()
        by_segments = bool(self._record.wary_seconds)  # Only segments reveal a copy's changes.
        requests = {each.name: each.checkpoint(by_segments=by_segments) for each in works}
        interval = self.shared.interval.seconds
        reports = await self._partitions.progress(self._record.owner, requests, interval)
        self.health.reported_problem = next(
            (each.trouble for each in reports if each.trouble), None
        )
        by_timeline = defaultdict(list)
        for each in reports:
            by_timeline[each.timeline].append(each)
        living = (work for work in works if work.kept.table.status != DELETED)
        self.health.has_reports |= all(by_timeline[work.name] for work in living)
        for work in works:
            self._look_after(work, by_timeline[work.name])
        self._stored_windows.confirm_unknown(works)
        self._passes_on = not self._passes_on and any(
            len(by_timeline[each.name]) > 1
            and each.checkpoint(by_segments=by_segments) != requests[each.name]
            for each in works
        )
        if self.health.reported_problem is None and (
            self._passes_on or any(w.is_awaited() for w in works)
        ):
            return HURRIED_SECONDS
        return ROUND_SECONDS if works else IDLE_SECONDS

    def _look_after(self, work: TimelineMaintenance, reports: list[Progress]) -> None:
        table, timeline = work.table(), work.name
        if table is None:
            return
        work.follow(table)
        moved = work.moved
        work.receive(reports)
        if work.moved > moved:
            self.watermark.advance()
            self.compaction.has_changes = True
        if timeline in self._held:
            return
        is_broken = work.kept.is_broken or Progress.of_lost(timeline) in reports
        # The feed of a deleted table grows no more, and its last backup needs it.
        gives_up = table.deletion is None and any(each.gives_up for each in reports)
        if not table.recovery_days and not self._points.waiting_on(timeline):
            self._end(table, timeline)
        elif is_broken or gives_up:
            self._give_up(table, timeline)

    async def _check_foreign(self, point: RetainedPoint) -> None:
        """Check that the store can restore a point of another owner, whose data we cannot keep."""
        work = f"reading {point.moment.timeline}"
        while self._points.waiting.get(point.name) is point:
            with self.shared.problems.noted(work):
                await self._points.verify(point)
            await asyncio.sleep(RETRY_SECONDS)
        self.shared.problems.forget(work)

    def _check_unshared(self) -> None:
        with self.shared.problems.noted("removing from the archive"):
            self.shared.claims.check_unshared()

    async def _claim(self) -> None:
        """Renew the claim every minute. The first call of `Claims.is_alone` may make one sooner."""
        problems, work = self.shared.problems, "claiming the archive"
        while True:
            await asyncio.sleep(RETRY_SECONDS if work in problems.present else CLAIM_SECONDS)
            with problems.noted(work) as attempt:
                attempt.was_idle = not self._record.timelines
                await self.shared.claims.keep_up()
            self._check_unshared()
            for timeline in self._record.timelines if self._points.are_found else ():
                # A timeline may have come with a retained point that another manager has left.
                self._work(timeline)
