"""Rebuilds the archive manager's record from the object store, if it was lost or is outdated.

Everything raises StoreFailed, NotRestorable, StorageFailed. Invariant: nothing is removed until
every retained point of the owner has been read.
"""

from __future__ import annotations

import logging
from contextlib import suppress
from dataclasses import replace

from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import RetainedPoint
from stator_core.features.backups.evidence import point_of_job
from stator_core.model.formats.object_format import NotRestorable
from stator_node.engine.object_store.bucket import NoSuchObject, ObjectDamaged, Objects
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
from stator_node.features.backups.archive.reading.listing import numbers_under
from stator_node.features.backups.archive.reading.reader import Reader

logger = logging.getLogger(__name__)


async def find_all(record: ArchiveRecord, archive: Objects, now: int) -> None:
    for name, _ in await archive.listed(f"{objects.TIMELINES}{record.owner}/"):
        await _find_timeline(record, archive, name, now)
    await _compare_retained_points(record, archive)
    await find_retained_points(record, archive, now)
    record.save_owner(record.owner)


async def _compare_retained_points(record: ArchiveRecord, archive: Objects) -> None:
    """Correct the record's retained points by their copies in the store.

    A point's copy is stored before the point is whole, and deleted only after its release.
    """
    folder = f"{objects.RETAINED_POINTS}{record.owner}/"
    stored = {name for name, _ in await archive.listed(folder)}
    for point in list(record.retained_points.values()):
        name, is_own = folder + point.name, point.moment.timeline in record.timelines
        if name in stored and not point.whole_at:
            whole = objects.read_retained_point(name, await archive.get(name))
            if point.name in record.retained_points:
                record.save_retained_point(whole)
        elif is_own and point.whole_at and name not in stored:
            logger.warning("the archive no longer has %s of %s", point.name, point.table.name)
            if not point_of_job(point):
                await _keep_backup(record, archive, point)
            elif point.name in record.retained_points:
                record.forget_retained_point(point.name)


async def _keep_backup(record: ArchiveRecord, archive: Objects, point: RetainedPoint) -> None:
    """Keep a backup whose copy is missing, because that does not prove a deletion.

    The copy is written again if the store has all the data. Otherwise the backup is no longer
    whole.
    """
    try:
        await Reader(archive, by_watermarks=False).check(point.moment)
    except NotRestorable as error:
        logger.error(
            "%s cannot be restored, so delete it or repair the archive: %s", point.name, error
        )
        if point.name in record.retained_points:
            record.save_retained_point(replace(point, whole_at=0))
    else:
        await archive.put(objects.retained_point_name(point), objects.encode_retained_point(point))


async def find_retained_points(record: ArchiveRecord, archive: Objects, now: int) -> None:
    """Add the store's retained points that the record lacks, with their timelines."""
    folder = f"{objects.RETAINED_POINTS}{record.owner}/"
    for name, _ in await archive.listed(folder):
        if name[len(folder) :] not in record.retained_points and name not in record.unpinned:
            with suppress(NoSuchObject):  # Without its timeline it is a put that came too late.
                point = objects.read_retained_point(name, await archive.get(name))
                if point.moment.timeline not in record.timelines:
                    await _find_timeline(
                        record, archive, objects.TIMELINES + point.moment.timeline, now
                    )
                if point.name not in record.retained_points:
                    record.save_retained_point(point)


async def compare_timeline(record: ArchiveRecord, archive: Objects, timeline: str) -> None:
    """Mark a timeline broken if the store has lost it, or has less of it than the record says."""
    name = objects.TIMELINES + timeline
    try:
        stored = objects.read_timeline(name, await archive.get(name))
    except (NoSuchObject, ObjectDamaged, NotRestorable):
        if not await archive.listed(objects.bases_of(timeline)):
            record.change_timeline(timeline, is_broken=True)
    else:
        kept = record.timelines[timeline]
        has_ended = stored.earliest == kept.earliest and kept.days and not stored.days
        if stored.earliest > kept.earliest or has_ended:
            record.change_timeline(timeline, earliest=stored.earliest, is_broken=True)


async def _find_timeline(record: ArchiveRecord, archive: Objects, name: str, now: int) -> None:
    timeline = objects.read_timeline(name, await archive.get(name))
    ends = [ended for _, ended in await numbers_under(archive, objects.bases_of(timeline.name))]
    found = TimelineRecord(
        timeline.name,
        timeline.table,
        timeline.days,
        began=timeline.earliest,
        earliest=timeline.earliest,
        aged=max([timeline.earliest, *ends]),
        ended=now,  # unless a table turns out to feed it
        whole_from=min(ends, default=0),
        based=max(ends, default=0),
        has_changed=True,
    )
    record.save_unsure(timeline.name, timeline.unsure)
    record.save_timeline(found)
