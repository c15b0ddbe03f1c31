"""Survivors as the source of a restore's task (`backups/jobs/restore/restore_task.py`).

The task's facts have `sources`, the `committed` attempts, and the `addresses` of their nodes. Its
steps have `found` the ranges that the newest replica could not read.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Sequence
from contextlib import aclosing, closing, nullcontext
from typing import Final

from stator_core import records
from stator_core.engine.ingestion import item_batches, sorted_runs
from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.engine.ingestion.sorted_runs import Piece
from stator_core.features.quorum_recovery import pages
from stator_core.features.quorum_recovery.pages import Page
from stator_core.features.quorum_recovery.sources import Holder, Source
from stator_core.json_types import Json
from stator_node.features.backups.archive.reading.state import BATCH_ITEMS, Retried
from stator_node.features.backups.jobs.jobs import AnyJob
from stator_node.features.backups.jobs.restore import restore_task
from stator_node.features.backups.jobs.tasks import Step, TaskContext
from stator_node.features.quorum_recovery.reach import Pool, Reach

WORK: Final = "survivors"


async def steps(
    pool: Pool, context: TaskContext, task: AnyJob, progress: Json
) -> AsyncGenerator[Step]:
    facts = task.facts
    sources = [records.from_json(Source, source) for source in facts["sources"]]
    with closing(Reach(pool, map(tuple, facts["addresses"]))) as reach:
        await reach.look()
        survivors = Survivors(reach, sources, facts["committed"])
        copying = restore_task.steps_from(nullcontext(survivors), context, task, progress)
        async with aclosing(copying):
            async for step in copying:
                damage, survivors.damage = survivors.damage, []
                yield Step(step.progress, damage)


class Survivors:
    """The items of consecutive sources. Reading raises ServiceUnavailable.

    `damage` gets each range that the newest replica could not read: its ends in hexadecimal, and
    whether another replica could.
    """

    def __init__(self, reach: Reach, sources: Sequence[Source], committed: Sequence[str]) -> None:
        self._reach = reach
        self._sources = sources
        self._committed = committed
        self.end = sources[-1].keys[1]
        self.damage: list[tuple[str, str, bool]] = []

    async def items(self, start: bytes, retried: Retried) -> AsyncGenerator[list[SizedItem]]:
        async with aclosing(self.pieces(start, retried)) as pieces:
            async for piece in pieces:
                items = list(sorted_runs.items_of(piece))
                for at in range(0, len(items), BATCH_ITEMS):
                    yield items[at : at + BATCH_ITEMS]

    async def pieces(self, start: bytes, _retried: Retried) -> AsyncGenerator[Piece]:
        """The next page is read while the caller writes this one."""
        reading = self._begin(max(start, self._sources[0].keys[0]))
        try:
            while reading is not None:
                piece = await reading
                reading = self._begin(piece.end)
                yield piece
        finally:
            if reading is not None and not reading.cancel() and not reading.cancelled():
                reading.exception()  # Else asyncio logs it.

    def _begin(self, start: bytes) -> asyncio.Task[Piece] | None:
        source = next((source for source in self._sources if start < source.keys[1]), None)
        return None if source is None else asyncio.create_task(self._piece(source, start))

    async def _piece(self, source: Source, start: bytes) -> Piece:
        if not source.newest:
            return Piece(start, source.keys[1])
        answering = (held for held in source.newest if held.node_id in self._reach.answering)
        holder = next(answering, source.newest[0])
        page, stand_ins = await self._page(holder, start, source.keys[1]), list[bytes]()
        equal = [held for held in source.newest if held != holder]
        for unread in page.unread:
            if lacking := await self._stand_in([unread], equal, stand_ins):
                lost = await self._stand_in(lacking, source.older, stand_ins)
                self.damage += [(low.hex(), high.hex(), False) for low, high in lost]
                self.damage += [
                    (low.hex(), high.hex(), True)
                    for low, high in lacking
                    if (low, high) not in lost
                ]
        if stand_ins and page.deleted:
            stand_ins.append(item_batches.encode((key, b"", 0) for key in page.deleted))
        return Piece(start, page.end, (*stand_ins, *page.batches))

    async def _stand_in(
        self, unread: list[tuple[bytes, bytes]], holders: Sequence[Holder], batches: list[bytes]
    ) -> list[tuple[bytes, bytes]]:
        """Add the items of these ranges from other replicas. Return what none of them can read."""
        for holder in holders:
            ranges, unread = unread, []
            for low, end in ranges:
                while low < end:
                    page = await self._page(holder, low, end)
                    batches[:0] = page.batches  # Later batches win, and newer replicas come first.
                    unread += page.unread
                    low = page.end
        return unread

    async def _page(self, holder: Holder, start: bytes, end: bytes) -> Page:
        asked = {
            "partition_id": holder.partition_id,
            "start": start.hex(),
            "end": end.hex(),
            "committed": self._committed,
        }
        return pages.decode(await self._reach.ask_bytes(holder.node_id, "page", asked))
