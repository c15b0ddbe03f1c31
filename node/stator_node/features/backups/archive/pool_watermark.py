"""Keeps idle tables archived as far as busy ones, by one object for the whole pool.

While any table changes, the partitions of the others pass a checkpoint and tell the `Cover` of the
empty segment that they would write. Invariants: a timeline's covers leave the object only when its
segments reach as far; nothing is asked or written while all tables rest.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from contextlib import suppress

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.errors import DynamoDBError
from stator_core.features.backups.archive import pool_objects
from stator_node.features.backups.archive.reader import idle_covers
from stator_node.features.backups.archive.timeline_maintenance import (
    TimelineContext,
    TimelineMaintenance,
)

ROUND_SECONDS = 2.0
CHECKPOINTS_PER_SECOND = 50  # so rounds take longer where over a hundred partitions are idle
TABLES_AT_ONCE = 8
WORK = "storing the pool's watermark"


class PoolWatermark:
    def __init__(self, shared: TimelineContext, works: Mapping[str, TimelineMaintenance]) -> None:
        self._shared = shared
        self._works = works
        self._covers: dict[str, list[Cover]] | None = None  # as stored; None: not read yet
        self._turns = asyncio.Semaphore(TABLES_AT_ONCE)
        self._asked = self._answered = 0

    def advance(self) -> None:
        """Bring all tables up to the present, though none has changed."""
        self._asked += 1

    async def run(self) -> None:
        while True:
            checkpoints = 0
            with self._shared.problems.noted(WORK):
                checkpoints = await self._round()
            await asyncio.sleep(max(ROUND_SECONDS, checkpoints / CHECKPOINTS_PER_SECOND))

    async def _round(self) -> int:
        """Returns the number of idle partitions that it has asked."""
        shared, owner, asked = self._shared, self._shared.record.owner, self._asked
        fed = {name: it for name, it in self._works.items() if it.table() and it.kept.days}
        target, is_due = max((it.moved for it in fed.values()), default=0), asked > self._answered
        behind = [it for it in fed.values() if it.watermark and (is_due or it.watermark < target)]
        if shared.record.wary_seconds:
            # Only their own segments prove that a timeline has not gone on with a copy's changes.
            for work in behind:
                work.moved = target
            return 0
        if not behind:
            return 0
        if self._covers is None:
            self._covers = await idle_covers(shared.archive, owner)
        stored = self._covers
        idle = [
            work
            for work in behind
            if not work.has_backlog and (is_due or _vouched(stored.get(work.name)) < target)
        ]
        found = await asyncio.gather(*(self._of(work, target) for work in idle))
        newer = {
            work.name: covers
            for work, covers in zip(idle, found, strict=True)
            if _vouched(covers) > max(work.watermark, _vouched(stored.get(work.name)))
        }
        if newer:
            kept = {
                name: covers
                for name, covers in stored.items()
                if name in shared.record.lines
                and (name not in fed or fed[name].watermark < _vouched(covers))
            }
            content = pool_objects.encode_watermark(owner, kept | newer)
            await shared.archive.put(pool_objects.watermark_name(owner), content)
            self._covers = kept | newer
        self._answered = asked
        return sum(map(len, found))

    async def _of(self, work: TimelineMaintenance, above: int) -> list[Cover]:
        async with self._turns:
            if work.name in self._shared.record.lines and (table := work.table()) is not None:
                with suppress(DynamoDBError):  # A table without a leader holds up no other.
                    return await self._shared.partitions.idle_covers(table, above)
        return []


def _vouched(covers: list[Cover] | None) -> int:
    """A cover of what was split off has no watermark, and counts for nothing."""
    return min((each.vouched for each in covers or () if each.vouched), default=0)
