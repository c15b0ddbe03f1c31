"""Completes the archive manager's record from the object store, if it was lost or is inherited.

Everything raises StoreFailed, NotRestorable, StorageFailed. Invariants: this only reads the store;
nothing is removed until every retained point of the owner and the former owners has been read.
"""

from __future__ import annotations

import logging
from contextlib import suppress
from dataclasses import replace

from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import OUTDATED_COPY, RetainedPoint
from stator_core.features.backups.evidence import point_of_job
from stator_core.model.formats.object_format import NotRestorable
from stator_node.engine.object_store.bucket import KeyMissing, NoSuchObject, ObjectDamaged, Objects
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
from stator_node.features.backups.archive.reading.listing import numbers_under
from stator_node.features.backups.archive.reading.reader import Reader

logger = logging.getLogger(__name__)


async def find_all(record: ArchiveRecord, archive: Objects, now: int) -> None:
    for owner in record.owners:
        for name, _ in await archive.listed(f"{objects.TIMELINES}{owner}/"):
            try:
                await _find_timeline(record, archive, name, now)
            except ObjectDamaged, NotRestorable:
                if name.removeprefix(objects.TIMELINES) not in record.timelines:
                    raise
    copies = set(await _copies(record, archive))
    for point in list(record.retained_points.values()):
        has_copy = objects.retained_point_name(point) in copies
        if point.moment.timeline in record.timelines and not (point.whole_at and has_copy):
            await _check(record, archive, point)
    await find_retained_points(record, archive, now)
    record.save_owner(record.owner)


async def _copies(record: ArchiveRecord, archive: Objects) -> list[str]:
    folders = (f"{objects.RETAINED_POINTS}{owner}/" for owner in record.owners)
    return [each.name for folder in folders for each in await archive.listed(folder)]


async def _check(record: ArchiveRecord, archive: Objects, point: RetainedPoint) -> None:
    """Judge a retained point by its data, unless the record and a copy both say that it is whole.

    A copy proves no data, because a backup may have failed since. A missing copy proves no
    deletion.
    """
    whole_at = 0
    try:
        if not (point.whole_at and point_of_job(point)):  # Otherwise its job has released it.
            whole_at = await Reader(archive, by_watermarks=False).check_complete(point.moment)
    except NotRestorable as error:
        if isinstance(error.__cause__, KeyMissing):  # A key proves nothing about the objects.
            whole_at = point.whole_at
    if record.retained_points.get(point.name) is not point:
        return
    if whole_at:
        note = point.note | {OUTDATED_COPY: True}
        record.save_retained_point(replace(point, whole_at=whole_at, note=note))
    elif point.whole_at:
        logger.warning("the archive no longer has %s of %s", point.name, point.table.name)
        record.forget_retained_point(point.name)


async def find_retained_points(record: ArchiveRecord, archive: Objects, now: int) -> None:
    """Add the store's retained points that the record lacks, with their timelines."""
    for name in await _copies(record, archive):
        if name.split("/", 2)[2] not in record.retained_points and name not in record.unpinned:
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


async def stored_end(archive: Objects, timeline: str) -> int:
    """Return `Timeline.left`, which only the store knows."""
    name = objects.TIMELINES + timeline
    try:
        return objects.read_timeline(name, await archive.get(name)).left
    except NoSuchObject, ObjectDamaged, NotRestorable:
        return 0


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
    if known := record.timelines.get(timeline.name):
        table = max(known.table, found.table, key=lambda each: each.revision)
        found = replace(found, table=table, ended=known.ended or now)
    record.save_timeline(found)
