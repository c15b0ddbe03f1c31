"""Takes over the timelines and backups of a predecessor, and clears away what else it has left.

They keep their names in the store, under their *former owner*. `finding.py` adds what the store has
beyond the predecessor's record. From then on they age and go like the pool's own, but only once the
record no longer spares them.
"""

from __future__ import annotations

from dataclasses import replace

from stator_core.features.backups.archive import bundles, objects, pool_objects
from stator_core.features.backups.archive.timelines import owner_of
from stator_core.features.backups.evidence import object_superseded, point_of_job
from stator_core.limits import RECOVERY_DAYS_MAX
from stator_node import machine
from stator_node.features.backups.archive.management.missing_segments import write_missing_segments
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.backups.archive.management.removal import WARY_SECONDS, remove_objects
from stator_node.features.backups.archive.management.timeline_maintenance import (
    DAY,
    TimelineContext,
)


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


async def clear_away(shared: TimelineContext, owner: str) -> None:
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
