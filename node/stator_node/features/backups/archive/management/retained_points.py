"""Tracks retained points until the store has all their data, and keeps a copy of each there.

Invariants: a retained point is *whole* only after a reader has found every change and slice
that it needs; its copy is deleted from the store before any object that it retained.
"""

from __future__ import annotations

import asyncio
import logging
from dataclasses import replace
from typing import Any

from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import OUTDATED_COPY, RetainedPoint
from stator_core.features.backups.evidence import point_of_job, point_released
from stator_core.model.formats.object_format import NotRestorable
from stator_node.engine.object_store.bucket import KeyMissing, Objects
from stator_node.features.backups.archive.management.finding import find_retained_points
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.backups.archive.management.removal import Claims, remove_objects
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.archive.reading.segment_cache import SegmentCache

logger = logging.getLogger(__name__)


class RetainedPoints:
    """The retained points, and which of them still wait for the store.

    Failures are kept only in memory, so a failed point is tried again after a restart.
    """

    def __init__(self, record: ArchiveRecord, archive: Objects, claims: Claims) -> None:
        self._claims = claims
        self._sightings = 0  # of another archive manager, when the retained points were last read
        self._record = record
        self._archive = archive
        self.segment_cache = SegmentCache()
        self.waiting: dict[str, RetainedPoint] = {}
        self._failed: dict[str, str] = {}
        self._update = asyncio.Event()
        self._copying = asyncio.Lock()
        self.are_found = not record.owner
        self.follow_record()

    def follow_record(self) -> None:
        """Note which points wait, after the record was loaded or completed from the store."""
        points = self._record.retained_points.values()
        self.waiting = {
            it.name: it for it in points if not (it.whole_at or it.name in self._failed)
        }
        self._update.set()
        self._update.clear()

    def failure_of(self, name: str) -> str | None:
        return self._failed.get(name)

    def waiting_on(self, timeline: str | None) -> list[RetainedPoint]:
        return [each for each in self.waiting.values() if each.moment.timeline == timeline]

    def add(self, point: RetainedPoint) -> None:
        self._record.save_retained_point(point)
        self.waiting[point.name] = point

    def give(self, name: str, owner: str) -> None:
        """Record a point's owner. Its copy in the store follows with the next `sweep`."""
        point = self._record.retained_points[name]
        note = point.note | {OUTDATED_COPY: True}
        point = replace(point, table=point.table.changed(owner=owner), note=note)
        self._record.save_retained_point(point)
        if point.name in self.waiting:
            self.waiting[point.name] = point

    def remove(self, name: str) -> None:
        self._record.remove_retained_point(name)
        self._failed.pop(name, None)
        self._settle(name)

    def fail(self, point: RetainedPoint, why: str) -> None:
        if self._is_current(point):
            if point.whole_at:
                logger.error("%s of %s has failed: %s", point.name, point.table.name, why)
                self._record.save_retained_point(replace(point, whole_at=0))
            self._failed[point.name] = why
            self._settle(point.name)

    async def until_whole(self, name: str) -> RetainedPoint:
        while name in self.waiting:
            await self._update.wait()
        if name in self._failed or name not in self._record.retained_points:
            raise NotRestorable(self._failed.get(name, f"{name} is no longer kept"))
        return self._record.retained_points[name]

    async def change_note(self, point: RetainedPoint, note: dict[str, Any]) -> None:
        """Replace the note of a whole point. Raises StoreFailed."""
        point = replace(point, note=note)
        self._record.save_retained_point(point)
        await self.verify(point)

    async def verify(self, point: RetainedPoint, cause: str = "") -> bool:
        """Record a waiting or whole point as the store has it: whole and with a copy, or failed.

        Call this once the partitions have archived up to the point. Returns False if it has failed.
        The message of that begins with `cause`. Raises StoreFailed and StorageFailed.
        """
        try:
            # Bundles are deleted soon, so a point of our own must be whole by segments alone.
            is_foreign = point.moment.timeline not in self._record.timelines
            reader = Reader(self._archive, by_watermarks=is_foreign, cache=self.segment_cache)
            whole = replace(point, whole_at=await reader.check_complete(point.moment))
        except NotRestorable as error:
            if not isinstance(error.__cause__, KeyMissing):
                self.fail(point, f"{cause}{error}")
                return False
            if not point.whole_at:  # A new key reaches one pod after another.
                raise error.__cause__ from None
            whole = point  # A missing key proves nothing about the objects.
        async with self._copying:
            await self._copy(point, whole)
        return True

    async def check_backups(self) -> None:
        """Verify each whole backup again, the newest first. Raises as `verify` does."""
        points = self._record.retained_points.values()
        for point in sorted(points, key=lambda each: each.moment.stamp, reverse=True):
            if point.whole_at and not point_of_job(point):
                await self.verify(point)

    async def sweep(self, now: int) -> bool:
        """Bring the store's copies up to date, and adopt those that another manager has left.

        Returns whether removal may go ahead: every copy in the store is on record, and there is no
        sign of another archive manager. Raises as `find_retained_points` does.
        """
        is_alone = await self._claims.is_alone()
        async with self._copying:
            sightings = self._claims.sightings
            if not self.are_found or (is_alone and sightings != self._sightings):
                await find_retained_points(self._record, self._archive, now)
                self.are_found = True
                self._sightings = sightings if is_alone else -1
            while is_alone and (copy := self._next_released()):
                if (evidence := point_released(self._record, copy)) is None:
                    return False
                await remove_objects(self._archive, [copy], evidence)
                self._record.forget_copy(copy)
            for point in list(self._record.retained_points.values()) if is_alone else ():
                if point.whole_at and OUTDATED_COPY in point.note:
                    await self._copy(point, point)
        return is_alone

    def _next_released(self) -> str | None:
        """Return a released point's copy that is to be deleted now."""
        spared = self._record.spared_owners
        return next(
            (it for it in self._record.unpinned if objects.owner_in(it) not in spared), None
        )

    async def _copy(self, point: RetainedPoint, whole: RetainedPoint) -> None:
        """Replace a point by its whole form, first in the store, unless it has changed."""
        note = {key: value for key, value in whole.note.items() if key != OUTDATED_COPY}
        whole = replace(whole, note=note)
        if self._is_current(point) and point.moment.timeline in self._record.timelines:
            await self._archive.put(
                objects.retained_point_name(whole), objects.encode_retained_point(whole)
            )
        if self._is_current(point):
            self._record.save_retained_point(whole)
            self._settle(point.name)

    def _is_current(self, point: RetainedPoint) -> bool:
        """Return whether the point has not been released, failed or replaced since it was read."""
        points = self._record.retained_points if point.whole_at else self.waiting
        return points.get(point.name) is point

    def _settle(self, name: str) -> None:
        self.waiting.pop(name, None)
        self._update.set()
        self._update.clear()
