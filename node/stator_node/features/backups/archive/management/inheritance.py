"""Takes over the timelines and backups of a predecessor, and clears away what else it has left.

They keep their names in the store, under their *former owner*. `finding.py` adds what the store has
beyond the predecessor's record. From then on they age and go like the pool's own, but only once the
record no longer spares them.

While they are spared, a deleted or expired backup is only hidden. The predecessor's bundles become
segments. Its control records go 35 days after the newest, once its last window has closed.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import replace

from stator_core.features.backups.archive import bundles, objects, pool_objects
from stator_core.features.backups.archive.timelines import owner_of
from stator_core.features.backups.evidence import object_superseded, point_of_job
from stator_core.limits import RECOVERY_DAYS_MAX
from stator_node import machine, maintenance
from stator_node.features.backups.archive.management.finding import find_all
from stator_node.features.backups.archive.management.missing_segments import write_missing_segments
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.backups.archive.management.removal import WARY_SECONDS, remove_objects
from stator_node.features.backups.archive.management.timeline_maintenance import (
    DAY,
    TIDY_SECONDS,
    TimelineContext,
)
from stator_node.features.backups.archive.problems import NoArchive
from stator_node.interfaces import ItemStore

INHERIT_SECONDS = 5.0
RETRY_SECONDS = 60.0
WORK = "keeping the archive"


class Inheritance:
    def __init__(self, shared: TimelineContext) -> None:
        self.has_news = True  # The record has timelines or points that the manager must take up.
        self._shared = shared
        self._record = shared.record
        self._finding = asyncio.Lock()
        self._owning = asyncio.Event()

    async def take(self, former: ItemStore) -> None:
        """Adopt the backups and windows of the predecessor that had this control store.

        It may be older than the object store, which this only reads. If that takes too long, the
        manager goes on with it, and its `check_found` refuses meanwhile. Nothing that is inherited
        is removed before `own`. Safe to repeat. Raises StorageFailed.
        """
        shared, inherited = self._shared, ArchiveRecord(former)
        if isinstance(shared.archive, NoArchive) or not inherited.owner:
            return
        copy_record(self._record, inherited, shared.now())
        with suppress(TimeoutError):
            async with asyncio.timeout(INHERIT_SECONDS):
                with shared.problems.noted(WORK):
                    await self.find()
        shared.news.set()

    async def find(self) -> None:
        """Complete the record from the store, if that is due. Raises as `find_all` does."""
        async with self._finding:
            if self._record.is_lost:
                await find_all(self._record, self._shared.archive, self._shared.now())
                self._shared.retained_points.follow_record()
                self.has_news = True

    def own(self) -> list[str]:
        """Let what was inherited go like the rest. Raises StorageFailed.

        Returns the timelines that were spared until now.
        """
        record, spared = self._record, self._record.spared_owners
        if spared:
            record.save_former_owners(record.former_owners, spares=False)
            self._owning.set()
        return [timeline for timeline in record.timelines if owner_of(timeline) in spared]

    async def run(self) -> None:
        shared, record, work = self._shared, self._record, "clearing away what was inherited"
        while True:
            with shared.problems.noted(work):
                for owner in () if record.spares_former else record.former_owners:
                    if not record.is_lost and await shared.claims.is_alone():
                        await _clear_away(shared, owner)
            is_soon = work in shared.problems.present or record.is_lost
            await maintenance.rest(self._owning, RETRY_SECONDS if is_soon else TIDY_SECONDS)


def copy_record(record: ArchiveRecord, former: ArchiveRecord, now: int) -> None:
    """Copy what the predecessor knew, and have it compared with the store. Raises StorageFailed.

    A repetition completes a copy that was interrupted, and changes nothing after the comparison.
    """
    if former.owner not in record.former_owners:
        record.save_owner(record.owner or machine.new_uuid().hex, is_lost=True)
        record.save_former_owners([*record.former_owners, *former.owners], spares=True)
    if not record.is_lost:
        return
    if former.is_shared:
        record.save_sharing(WARY_SECONDS, record.home, is_shared=True)
    for name, line in former.timelines.items():
        if name not in record.timelines:
            record.save_timeline(replace(line, ended=line.ended or now, ends_with_table=False))
    for copy, name in former.unpinned.items():
        record.save_release(name, copy)
    for name, point in former.retained_points.items():
        is_known = name in record.retained_points or name in record.unpinned.values()
        if not (is_known or point_of_job(point)):  # The predecessor's jobs have ended with it.
            record.save_retained_point(point)


async def _clear_away(shared: TimelineContext, owner: str) -> None:
    """Remove a former owner's objects that belong to no timeline, and at last forget that owner.

    Raises StoreFailed and StorageFailed.
    """
    record, archive = shared.record, shared.archive
    timelines = [each for each in record.timelines.values() if owner_of(each.name) == owner]
    windows = [each.name for each in timelines if each.days]
    folders = (
        bundles.bundles_of(owner),
        pool_objects.watermark_name(owner),
        objects.claims_of(owner),
    )
    names = [each.name for folder in folders for each in await archive.listed(folder)]
    for timeline in windows if names else ():
        await write_missing_segments(archive, shared.bundles(timeline), timeline)
    records = [each.name for each in await archive.listed(pool_objects.records_of(owner))]
    newest = max(pool_objects.stamps_in(records), default=0)
    is_over = not windows and newest < shared.now() - RECOVERY_DAYS_MAX * DAY
    if evidence := object_superseded(record, *folders, pool_objects.records_of(owner)):
        await remove_objects(archive, names + records if is_over else names, evidence)
        if is_over and not timelines:
            others = [each for each in record.former_owners if each != owner]
            record.save_former_owners(others, spares=record.spares_former)
