"""Replaces the bundles by segments every quarter of an hour, and deletes the bundles.

Bundles mix all tables, so no window or backup may depend on one. Partitions with changes write a
segment. The covers of idle partitions go into one object, the pool's watermark. Invariant: a bundle
is deleted only after segments and that object cover all that it does of any window.

Segments are made from the feeds. Making them from the stored bundles would double the requests, and
joining the bundles' compressed parts would take a new format. A bundle for each table would make
the requests grow with the busy tables.

A damaged bundle ends the windows that depend on it until the next compaction. Without a supervisor
nothing is compacted.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from typing import NamedTuple

from stator_core.engine.partitions.archive_coverage import has_all_hashes
from stator_core.features.backups.archive import bundles, objects, pool_objects
from stator_core.features.backups.archive.schedule import COMPACTION_SECONDS
from stator_core.features.backups.archive.timelines import owner_of
from stator_core.features.backups.evidence import object_superseded
from stator_node import maintenance
from stator_node.features.backups.archive.management.missing_segments import write_missing_segments
from stator_node.features.backups.archive.management.removal import remove_objects
from stator_node.features.backups.archive.management.timeline_maintenance import (
    TIDY_SECONDS,
    TimelineContext,
    TimelineMaintenance,
)
from stator_node.features.backups.archive.partitions import CoversByTimeline
from stator_node.features.backups.archive.reading.bundle_index import stored_watermark

LOOK_SECONDS = 30.0
SOON_SECONDS = 3.0
WORK = "compacting the archive"


class Begun(NamedTuple):
    bundles: list[str]
    fed: set[str]
    settled: CoversByTimeline  # of timelines whose segments have all changes of those bundles


class Compaction:
    """Compacts the bundles.

    It runs hourly even without changes, so that the store shows idle windows moving on.
    """

    def __init__(self, shared: TimelineContext, works: Mapping[str, TimelineMaintenance]) -> None:
        self.has_changes = True  # since the last compaction
        self.news = asyncio.Event()  # set when a timeline ends
        self._shared = shared
        self._works = works
        self._begun: Begun | None = None
        self._ended: set[str] = set()  # timelines that are in no bundle any more
        self._covers: CoversByTimeline | None = None  # as stored; None: not known

    async def run(self) -> None:
        shared = self._shared
        done_at, was_fed, pause = maintenance.now(shared.clock), True, SOON_SECONDS
        while True:
            await maintenance.rest(self.news, pause)
            now, is_fed = maintenance.now(shared.clock), bool(self._fed())
            self.has_changes |= was_fed and not is_fed
            # Once no table feeds the archive, nothing is gained by waiting.
            soon, was_fed = COMPACTION_SECONDS if is_fed or was_fed else 0, is_fed
            is_due = now - done_at >= (soon if self.has_changes else TIDY_SECONDS)
            if (is_due or self._begun) and shared.record.owner and not shared.record.is_lost:
                with shared.problems.noted(WORK) as attempt:
                    if await self.compact():
                        done_at = now
                    else:
                        attempt.was_idle = True
            is_soon = WORK in shared.problems.present or (self.has_changes and not is_fed)
            pause = SOON_SECONDS if is_soon and shared.record.owner else LOOK_SECONDS

    async def compact(self) -> bool:
        """Compact once. Return False, and delete nothing, if a copy may need the bundles.

        After a failure the next call resumes, so that partitions write their segments only once.
        Raises StoreFailed and StorageFailed.
        """
        shared = self._shared
        if shared.record.wary_seconds:
            return False
        if self._begun is None:
            # List first: the segments asked for below may lack the changes of later bundles.
            listed = await shared.archive.listed(bundles.bundles_of(shared.record.owner))
            names = [each.name for each in listed if objects.numbers_in([each.name])]
            if not await shared.claims.is_alone():
                return False
            fed = self._fed()
            self.has_changes = bool(names) and not fed  # A last bundle may be on its way.
            told = await shared.partitions.settled_covers(fed) if fed else {}
            # If one partition has not answered, its changes may be in bundles alone. Its timeline
            # then counts among the `others`, whose segments `_finish` writes from the bundles.
            settled = {
                timeline: covers for timeline, covers in told.items() if has_all_hashes(covers)
            }
            self._begun = Begun(names, set(fed), settled)
        await self._finish(*self._begun)
        self._begun = None
        maintenance.count("archive_compaction")
        return True

    async def _finish(self, names: list[str], fed: set[str], settled: CoversByTimeline) -> None:
        shared, stored = self._shared, self._covers
        if stored is None:
            stored = await stored_watermark(shared.archive, shared.record.owner)
        is_any_left = names or any(timeline not in settled for timeline in stored)
        others = await self._others(settled) if is_any_left else []
        for timeline in others:
            await write_missing_segments(shared.archive, shared.bundles(timeline), timeline)
        await self._store_watermark(stored, settled)
        for timeline in settled.keys() & self._works.keys():
            self._works[timeline].confirm_covers(settled[timeline])
        if evidence := object_superseded(shared.record, bundles.bundles_of(shared.record.owner)):
            await remove_objects(shared.archive, names, evidence)
            fed.update(self._fed())
            self._ended.update(each for each in others if each not in fed)
        shared.forget_bundles()

    def _fed(self) -> list[str]:
        return [name for name, work in self._works.items() if work.table()]

    async def _others(self, settled: CoversByTimeline) -> list[str]:
        """Return the unsettled timelines that may have a window: their leaders are silent or gone.

        The store is listed too, because a record that was put back from a copy lacks some.
        """
        record = self._shared.record
        listed = await self._shared.archive.listed(f"{objects.TIMELINES}{record.owner}/")
        stored = [each.name.removeprefix(objects.TIMELINES) for each in listed]
        self._ended.intersection_update(stored)
        return [
            timeline
            for timeline in dict.fromkeys([*stored, *record.timelines])
            if owner_of(timeline) == record.owner
            if timeline not in settled and timeline not in self._ended
            if timeline not in record.timelines or record.timelines[timeline].days
        ]

    async def _store_watermark(self, stored: CoversByTimeline, covers: CoversByTimeline) -> None:
        archive, owner = self._shared.archive, self._shared.record.owner
        self._covers = None  # A request that fails may have been done.
        if covers:
            of_records = pool_objects.records_covers(owner, self._shared.partitions.records_until())
            content = pool_objects.encode_watermark(owner, covers | of_records)
            await archive.put(pool_objects.watermark_name(owner), content)
        elif stored:
            name = pool_objects.watermark_name(owner)
            if (evidence := object_superseded(self._shared.record, name)) is None:
                return
            await remove_objects(archive, [name], evidence)
        self._covers = covers
