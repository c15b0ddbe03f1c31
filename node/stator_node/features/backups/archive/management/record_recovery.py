"""Rebuilds the archive manager's record from the object store, if it was lost or is outdated.

Everything raises StoreFailed, NotRestorable, StorageFailed. Invariant: nothing is removed until
every retained point of the owner has been read.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress

from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import RetainedPoint
from stator_core.features.backups.evidence import point_of_job
from stator_core.model.formats.object_format import NotRestorable
from stator_node.engine.object_store.bucket import KeyMissing, NoSuchObject, ObjectDamaged, Objects
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
from stator_node.features.backups.archive.reading.listing import numbers_under

logger = logging.getLogger(__name__)

Verify = Callable[[RetainedPoint], Awaitable[bool]]


async def find_all(record: ArchiveRecord, archive: Objects, now: int, verify: Verify) -> None:
    for name, _ in await archive.listed(f"{objects.TIMELINES}{record.owner}/"):
        await _find_timeline(record, archive, name, now)
    await _compare_retained_points(record, archive, verify)
    await find_retained_points(record, archive, now)
    record.save_owner(record.owner)


async def _compare_retained_points(record: ArchiveRecord, archive: Objects, verify: Verify) -> None:
    """Verify the retained points on which the record and their copies in the store disagree.

    A copy proves no data, because a backup may have failed since. A missing copy proves no
    deletion.
    """
    folder = f"{objects.RETAINED_POINTS}{record.owner}/"
    stored = {name for name, _ in await archive.listed(folder)}
    for point in list(record.retained_points.values()):
        name, is_own = folder + point.name, point.moment.timeline in record.timelines
        if name in stored and not point.whole_at:
            with suppress(KeyMissing):  # The point then waits for the key, like any other.
                await verify(point)
        elif is_own and point.whole_at and name not in stored:
            logger.warning("the archive no longer has %s of %s", point.name, point.table.name)
            if not point_of_job(point):
                await verify(point)
            elif point.name in record.retained_points:
                record.forget_retained_point(point.name)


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
    except NoSuchObject, ObjectDamaged, NotRestorable:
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
        unsure=timeline.unsure,
    )
    record.save_left(timeline.name, timeline.left or record.left.get(timeline.name, 0))
    record.save_timeline(found)
