"""The items of a table at one moment, in the order of their keys: a base with changes applied.

`reader.py` makes it. No item is parsed, so one that comes from a change has no size yet.
"""

from __future__ import annotations

import asyncio
import heapq
import itertools
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterator
from contextlib import aclosing
from functools import partial
from operator import itemgetter

from stator_core.engine.ingestion import item_batches, sorted_runs
from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.engine.ingestion.sorted_runs import Piece
from stator_core.engine.partitions.state import place_key
from stator_core.engine.scheduling import WorkClass
from stator_core.features.backups.archive.objects import Slice
from stator_core.model.keys.key_format import identifier_of, segment_bounds
from stator_node.features.backups.archive.reading.changed_items import ChangedItems
from stator_node.features.backups.archive.reading.walk import in_batches
from stator_node.scheduler import running_scheduler

BATCH_ITEMS = 32
BATCH_BYTES = 32 << 10
CHANGES_BYTES = 4 << 20  # in one piece

Retried = Callable[[Callable[[], Awaitable[bytes]]], Awaitable[bytes]]


def share_bounds(identifier: int, share: int, shares: int) -> tuple[bytes, bytes]:
    """Return the stored keys [start, end) of one of a table's equal shares of the hashes."""
    start, end = segment_bounds(share, shares)
    return place_key(identifier, start), place_key(identifier, end)


class State:
    """The items of one share of a table, with the stored keys [start, end).

    The caller fills `done` with the changes up to the moment, and `undone` with later ones.
    """

    def __init__(
        self,
        get: Callable[[str], Awaitable[bytes]],
        slices: list[Slice],
        share: tuple[int, int],
        done: ChangedItems,
        undone: ChangedItems,
    ) -> None:
        self.start, self.end = share_bounds(identifier_of(slices[0].start), *share)
        self._get = get
        self._slices = [each for each in slices if each.start < self.end and self.start < each.end]
        self.base_bytes = sum(each.size for each in self._slices)  # about those of its items
        self._done = done
        self._undone = undone

    async def items(
        self, start: bytes = b"", retried: Retried = lambda get: get()
    ) -> AsyncGenerator[list[SizedItem]]:
        """Yield small batches of items from `start` on. Slices are prefetched via `retried`."""
        async with aclosing(self._of_base(start, retried)) as found:
            async for base in found:
                changed = self._changed(base.start, base.end)
                items = sorted_runs.overlaid(changed, sorted_runs.items_of(base))
                for batch in in_batches(items, BATCH_ITEMS, BATCH_BYTES):
                    yield batch

    async def pieces(self, start: bytes, retried: Retried) -> AsyncGenerator[Piece]:
        """Yield the items as pieces of a sorted run. The base's slices are passed on undecoded."""
        scheduler = running_scheduler()
        async with aclosing(self._of_base(start, retried)) as found:
            async for base in found:
                low, batches, size = base.start, list[bytes](), 0
                items = self._changed(base.start, base.end)
                for changed in in_batches(items, BATCH_ITEMS, BATCH_BYTES):
                    batches.append(item_batches.encode(changed))
                    if (size := size + len(batches[-1])) >= CHANGES_BYTES:
                        high = changed[-1][0] + b"\x00"
                        yield base._replace(start=low, end=high, batches=tuple(batches))
                        low, batches, size = high, [], 0
                    await scheduler.give_way(WorkClass.JOBS, len(changed))
                if low < base.end:
                    yield base._replace(start=low, batches=tuple(batches))

    async def _of_base(self, start: bytes, retried: Retried) -> AsyncGenerator[Piece]:
        start = max(start, self.start)
        slices = [each for each in self._slices if start < each.end]
        fetches = (asyncio.ensure_future(retried(partial(self._get, each.name))) for each in slices)
        fetch = next(fetches, None)
        try:
            for part in slices:
                assert fetch is not None
                stored = await fetch
                fetch = next(fetches, None)
                yield Piece(max(start, part.start), min(self.end, part.end), (), part.name, stored)
        finally:
            if fetch is not None and not fetch.cancel() and not fetch.cancelled():
                fetch.exception()  # Else asyncio logs it.

    def _changed(self, start: bytes, end: bytes) -> Iterator[SizedItem]:
        """Yield the items that override the base. One that did not exist has empty JSON."""
        ranked = heapq.merge(
            ((each.key, 0, each.new) for each in self._done.between(start, end)),
            ((each.key, 1, each.old) for each in self._undone.between(start, end)),
        )
        for key, candidates in itertools.groupby(ranked, itemgetter(0)):
            yield key, next(candidates)[2], 0
