"""Checks the archive after the processes have been given another object store.

People copy the objects while the cluster runs, and its processes then change stores one by one. So
the new store may lack segments and slices, although their writers have moved their cursors past
them. Nothing else would notice that before a restore. Invariant: a store is recorded as the only
one after each fed timeline and each backup has been found whole in it, or has been given up.
Until then the record has several, so that a return to the old store is checked too.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping
from functools import partial

from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import Moment
from stator_core.model.formats.object_format import NotRestorable
from stator_node.engine.object_store.bucket import KeyMissing, StoreFailed
from stator_node.features.backups.archive.management.timeline_maintenance import (
    RETRY_SECONDS,
    TimelineContext,
    TimelineMaintenance,
)
from stator_node.features.backups.archive.reading.listing import numbers_under
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.pending import Tasks

logger = logging.getLogger(__name__)

LOOK_SECONDS = 0.25
UNNAMED = ""  # in place of the fingerprint of a storage node that has no store
WORK = "changing the object store"
DIFFER = (
    "the supervisor and the storage nodes name different archives, so recent times may not be "
    "restorable: give all of them the same one"
)


class StoresDiffer(StoreFailed):
    reason = "StoresDiffer"


class StoreChanges:
    """`in_use` returns the fingerprints of the stores that the running processes name."""

    def __init__(self, shared: TimelineContext, works: Mapping[str, TimelineMaintenance]) -> None:
        self.in_use: Callable[[], set[str]] = set
        self.tasks = Tasks()
        self._shared = shared
        self._works = works
        self._followed: set[str] = set()

    def follow(self) -> None:
        """Begin a check once all processes name one new store. Raises StorageFailed."""
        record, problems, in_use = self._shared.record, self._shared.problems, self.in_use()
        if in_use == self._followed:
            return
        stores = sorted(in_use - {UNNAMED})
        is_new = not record.stores and not any(it.based for it in record.timelines.values())
        if len(stores) > 1 or is_new:
            record.save_stores(stores)
        elif len(record.stores) == 1 and stores != record.stores:
            record.save_stores(sorted(record.stores + stores))
        self._followed = in_use
        self.tasks.cancel()
        with problems.noted(WORK):
            # Different endpoints may well lead to one store, as when each zone has its own.
            if len({each.partition("-")[0] for each in stores}) > 1:
                raise StoresDiffer(DIFFER)
        if stores != record.stores and UNNAMED not in in_use:
            self.tasks.start(self._check_all(stores))

    async def _check_all(self, stores: list[str]) -> None:
        shared = self._shared
        logger.info("the archive may be in another place than before, and is checked")
        await asyncio.gather(
            self._until_done("backups", shared.retained_points.check_backups),
            *(self._until_done(it.name, partial(self._check, it)) for it in self._works.values()),
        )

        async def save() -> None:
            shared.record.save_stores(stores)

        await self._until_done("the archive", save)

    async def _until_done(self, what: str, attempt: Callable[[], Awaitable[None]]) -> None:
        problems, work = self._shared.problems, f"checking {what} in the new store"
        try:
            while True:
                with problems.noted(work):
                    return await attempt()
                await asyncio.sleep(RETRY_SECONDS)
        finally:
            problems.forget(work)

    async def _check(self, work: TimelineMaintenance) -> None:
        """Mark a fed timeline as broken, unless the store can restore all of its window."""
        shared = self._shared

        async def is_fed_until(is_so: Callable[[], bool]) -> bool:
            while work.name in shared.record.timelines and work.table() is not None:
                if is_so():
                    return True
                await asyncio.sleep(LOOK_SECONDS)
            return False

        # A base that is under way may have slices in the old store.
        if await is_fed_until(work.has_finished_bases) and (table := work.table()):
            stamp, _ = await shared.partitions.checkpoint(table, work.kept.based)
            work.ask_for_segments(stamp)
            if await is_fed_until(lambda: work.watermark >= stamp):
                await self._check_window(work.name, stamp)

    async def _check_window(self, timeline: str, present: int) -> None:
        """Check both ends of the window, and the last moment that each older base serves."""
        shared, record = self._shared, self._shared.record

        def counts(stamp: int) -> bool:
            """The window moves on during a check, and the objects that it leaves are removed."""
            if (kept := record.timelines.get(timeline)) is None or kept.is_broken:
                return False
            return stamp == present or (kept.days > 0 and kept.earliest <= stamp < present)

        earliest = record.timelines[timeline].earliest
        bases = await numbers_under(shared.archive, objects.bases_of(timeline))
        stamps = sorted({present, earliest, *(ended - 1 for _, ended in bases)}, reverse=True)
        for stamp in filter(counts, stamps):
            if (gap := await self._gap_at(Moment(timeline, stamp))) and counts(stamp):
                logger.warning("the new store lacks a part of the archive: %s", gap)
                record.change_timeline(timeline, is_broken=True)
                shared.news.set()

    async def _gap_at(self, moment: Moment) -> str | None:
        """Return what the store lacks of a moment, or None."""
        try:
            async with self._shared.tidying:
                await Reader(self._shared.archive, by_watermarks=False).check_complete(moment)
        except NotRestorable as error:
            if isinstance(error.__cause__, KeyMissing):  # A key proves nothing about the objects.
                raise error.__cause__ from None
            return str(error)
        return None
