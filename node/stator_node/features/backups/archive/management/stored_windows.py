"""Confirms how far the object store alone can restore each table, before a client is told.

The partitions' reports are not enough for that. An idle partition reports the present, although the
store has no proof that it was idle. A new leader reports too little, because it does not know what
its predecessor has put into bundles. So when a client asks for a window, each partition passes a
checkpoint, and answers once the store has everything up to it.

The confirmed time never falls, although it is not recorded: a partition's checkpoints only grow,
and the store keeps what it has. After a start it is unknown until the partitions confirm it again,
or until `timeline_maintenance.py` has read it from the store because one of them is silent.

A recorded time would not do: a restore of the latest state would miss what the store has received
since. On a copy of another cluster's data, a confirmation writes segments instead of a bundle.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from contextlib import suppress

from stator_core.errors import DynamoDBError
from stator_node.features.backups.archive.management.compaction import Compaction
from stator_node.features.backups.archive.management.timeline_maintenance import (
    TimelineContext,
    TimelineMaintenance,
)
from stator_node.features.backups.archive.partitions import CONFIRM_SECONDS
from stator_node.features.backups.archive.writing.pool_watermark import CHECKPOINTS_PER_SECOND
from stator_node.pending import Tasks

REUSE_SECONDS = 1.5  # A client that polls causes one bundle on each node in this time.
WAIT_SECONDS = 2.5  # The rest of a request must fit into the time that a gateway waits.
OVERDUE_WAIT_SECONDS = 0.25  # for a timeline that an earlier request has waited for in vain
START_SECONDS = 2.0  # By then most timelines are ready, and share one confirmation.
RETRY_SECONDS = 0.5
LOOK_SECONDS = 0.01
WORK = "confirming the latest restorable times"


class StoredWindows:
    def __init__(self, shared: TimelineContext, compaction: Compaction, tasks: Tasks) -> None:
        self._shared = shared
        self._compaction = compaction
        self._tasks = tasks
        self._confirming: set[str] = set()
        self._started_at = shared.clock.monotonic()

    async def refresh(self, works: Sequence[TimelineMaintenance], *, may_reuse: bool) -> None:
        """Wait until these timelines are confirmed up to now, but at most for `WAIT_SECONDS`."""
        clock = self._shared.clock
        began = needed = clock.monotonic()
        if may_reuse:
            partitions = sum(each.partitions for each in works)
            needed -= max(REUSE_SECONDS, partitions / CHECKPOINTS_PER_SECOND)
        while works := [it for it in works if it.confirmed_at < needed and it.has_recovery()]:
            self._start(works)
            is_hopeless = all(each.is_overdue for each in works)
            if clock.monotonic() - began >= (OVERDUE_WAIT_SECONDS if is_hopeless else WAIT_SECONDS):
                for each in works:
                    each.is_overdue = True
                return
            await asyncio.sleep(LOOK_SECONDS)

    def confirm_unknown(self, works: Iterable[TimelineMaintenance]) -> None:
        """Confirm each timeline once after a start, so that a later outage finds its end known."""
        if self._shared.clock.monotonic() - self._started_at >= START_SECONDS:
            self._start(each for each in works if not each.is_latest_known)

    def _start(self, works: Iterable[TimelineMaintenance]) -> None:
        """Start a confirmation of the timelines for which one can succeed and none is running."""
        ready = [
            each
            for each in works
            if each.name not in self._confirming and each.has_all_reports and each.has_beginning()
        ]
        if ready:
            self._confirming.update(each.name for each in ready)
            self._tasks.start(self._confirm(ready))

    async def _confirm(self, works: list[TimelineMaintenance]) -> None:
        shared, began = self._shared, self._shared.clock.monotonic()
        with shared.problems.noted(WORK) as attempt:
            attempt.was_idle = True  # The archivers report how the store answers.
            # While a copy of the data may write bundles too, only our own segments prove anything.
            if shared.record.wary_seconds:
                await asyncio.gather(*(self._by_segments(each, began) for each in works))
            else:
                await self._by_bundles(works, began)
        failed = {each.name for each in works if each.confirmed_at < began}
        self._confirming -= {each.name for each in works} - failed
        await asyncio.sleep(RETRY_SECONDS)
        self._confirming -= failed

    async def _by_bundles(self, works: list[TimelineMaintenance], began: float) -> None:
        self._compaction.has_changes = True  # It will have bundles to delete.
        names, above = [each.name for each in works], max(each.moved for each in works)
        covers = await self._shared.partitions.stored_covers(names, above)
        for each in works:
            each.confirm_covers(covers.get(each.name, ()), began)

    async def _by_segments(self, work: TimelineMaintenance, began: float) -> None:
        with suppress(DynamoDBError, TimeoutError):
            async with asyncio.timeout(CONFIRM_SECONDS):
                if (table := work.table()) is not None:
                    _, watermark = await self._shared.partitions.checkpoint(table, work.moved)
                    work.ask_for_segments(watermark)
                    while work.watermark < watermark:  # noqa: ASYNC110  # The partitions do it.
                        await asyncio.sleep(LOOK_SECONDS)
                    work.confirm(watermark, began)
