"""Keeps idle partitions archived as far as busy ones, without a store request for each.

While any table changes, the partitions pass a checkpoint and report the `Cover` of the time since
their last change. One node puts all those covers into its next bundle. Invariant: this module asks
and writes nothing while all tables are idle.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Mapping

from stator_core.features.backups.archive.schedule import COVER_SECONDS
from stator_node.features.backups.archive.management.timeline_maintenance import (
    TimelineContext,
    TimelineMaintenance,
)

# People restore to whole seconds. A checkpoint this long after a change covers its whole second.
ROUNDING_SECONDS = 1.0
CHECKPOINTS_PER_SECOND = 50  # of idle tables, which take turns beyond a hundred partitions
WORK = "storing the pool's watermark"


class PoolWatermark:
    def __init__(self, shared: TimelineContext, works: Mapping[str, TimelineMaintenance]) -> None:
        self._shared = shared
        self._works = works
        self._news = asyncio.Event()
        self._changed_at = -math.inf
        self._credit = 0.0  # checkpoints that idle tables may have

    def advance(self) -> None:
        """Ask for all tables' archives to be brought up to the present."""
        self._changed_at = self._shared.clock.monotonic()
        self._news.set()

    async def run(self) -> None:
        loop = asyncio.get_running_loop()
        while await self._news.wait():
            due = loop.time() + COVER_SECONDS
            with self._shared.problems.noted(WORK):
                await self._round()
            if self._news.is_set():
                await asyncio.sleep(due - loop.time())

    async def _round(self) -> None:
        shared, now = self._shared, self._shared.clock.monotonic()
        fed = [work for work in self._works.values() if work.has_recovery_by_name()]
        target = max((work.moved for work in fed), default=0)
        behind = [work for work in fed if work.covered_at < self._changed_at + ROUNDING_SECONDS]
        if shared.record.wary_seconds:
            # Only their own segments prove that a timeline has not gone on with a copy's changes.
            for work in behind:
                work.moved, work.covered_at = target, now
        elif behind:
            asked = {work.name: work for work in self._chosen(behind)}
            for work in asked.values():
                work.asked_at = now
            again = await shared.partitions.store_idle_covers(list(asked), target) if asked else ()
            for name in asked.keys() - again:
                asked[name].covered_at = now
        if not behind:
            self._news.clear()

    def _chosen(self, behind: list[TimelineMaintenance]) -> list[TimelineMaintenance]:
        """Choose the changed timelines, and as many idle ones as credit allows, oldest first."""
        allowed = CHECKPOINTS_PER_SECOND * COVER_SECONDS
        self._credit, chosen = min(self._credit + allowed, allowed), []
        for work in sorted(behind, key=lambda each: each.asked_at):
            if work.covered_at < work.moved_at + ROUNDING_SECONDS:
                chosen.append(work)
            elif self._credit > 0:
                self._credit -= work.partitions
                chosen.append(work)
        return chosen
