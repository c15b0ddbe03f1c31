"""Finds how far the object store alone can restore some tables, without an archive manager."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress

from stator_core.clock import milliseconds_of
from stator_core.features.backups.archive.timelines import owner_of
from stator_core.features.backups.requests import backup
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.tables.table import Table
from stator_node.engine.object_store.bucket import ReadableObjects
from stator_node.features.backups.archive.reading.reader import Reader


async def archived_until(objects: ReadableObjects, tables: Iterable[Table]) -> dict[str, float]:
    """Return by TableId the end of the newest window, or the time of a later backup, in seconds.

    The descriptions may be outdated, so only their TableIds count. A table is left out if nothing
    of it can be read. Raises StoreFailed.
    """
    reader, wanted = Reader(objects), {each.table_id for each in tables}
    timelines = [each for each in (await reader.timelines())[0] if each.table.table_id in wanted]
    stamps: list[tuple[int, str]] = []
    without_window = set()
    for timeline in timelines:
        with suppress(NotRestorable):
            if timeline.days and (window := await reader.window(timeline)):
                stamps.append((window.latest, timeline.table.table_id))
                continue
        without_window.add(timeline.name)
    for owner in sorted({owner_of(each) for each in without_window}):
        points, _ = await reader.retained_points(f"{owner}/")
        its = backup.among(each for each in points if each.moment.timeline in without_window)
        stamps += ((each.pin.moment.stamp, each.pin.table.table_id) for each in its)
    return {table_id: milliseconds_of(stamp) / 1000 for stamp, table_id in sorted(stamps)}
