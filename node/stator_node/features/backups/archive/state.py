"""The items of a table at one moment, in the order of their keys: a base under its changes.

`reader.py` makes it. No item is parsed, so one that comes from a change has no size yet.
"""

from __future__ import annotations

import asyncio
import heapq
import itertools
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Iterator
from functools import partial

from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.objects import Entry, Slice
from stator_core.features.backups.archive.timelines import NotRestorable
from stator_core.features.backups.bulk import SizedItem
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import identifier_of, segment_bounds
from stator_node.features.backups.archive.changed_items import ChangedItems

BATCH_ITEMS = 32
BATCH_BYTES = 32 << 10

Get = Callable[[], Awaitable[bytes]]


def share_bounds(identifier: int, share: int, shares: int) -> tuple[bytes, bytes]:
    """The stored keys [start, end) of one of a table's equal shares of the hashes."""
    start, end = segment_bounds(share, shares)
    return place_key(identifier, start), place_key(identifier, end)


class State:
    """A share of a table: the stored keys [start, end). The caller notes its changes."""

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
        self, start: bytes = b"", retried: Callable[[Get], Awaitable[bytes]] = lambda get: get()
    ) -> AsyncGenerator[list[SizedItem]]:
        """Small batches, from a key on. Meanwhile the next slice is fetched, through `retried`."""
        start = max(start, self.start)
        slices = [each for each in self._slices if start < each.end]
        fetches = (asyncio.ensure_future(retried(partial(self._get, each.name))) for each in slices)
        fetch = next(fetches, None)
        try:
            for part in slices:
                assert fetch is not None
                stored = objects.read_slice(part.name, await fetch)
                fetch = next(fetches, None)
                bounds = max(start, part.start), min(self.end, part.end)
                try:
                    for batch in _batches(self._merged(stored, *bounds)):
                        yield batch
                except item_format.Damaged as error:
                    raise NotRestorable(f"{part.name} is damaged: {error}") from None
        finally:
            if fetch is not None and not fetch.cancel() and not fetch.cancelled():
                fetch.exception()  # Else asyncio logs it.

    def _merged(self, stored: Iterable[Entry], start: bytes, end: bytes) -> Iterator[SizedItem]:
        opened = item_format.payload_and_size
        base = ((key, *opened(key, value)) for key, value in stored if start <= key < end)
        changed = heapq.merge(
            ((each.key, 0, each.new) for each in self._done.between(start, end)),
            ((each.key, 1, each.old) for each in self._undone.between(start, end)),
        )
        if (first := next(changed, None)) is None:
            return base
        return _first_of_each_key(itertools.chain((first,), changed), base)


def _first_of_each_key(
    changed: Iterator[tuple[bytes, int, bytes]], base: Iterator[SizedItem]
) -> Iterator[SizedItem]:
    ranked = heapq.merge(
        ((key, rank, item, 0) for key, rank, item in changed),
        ((key, 2, item, size) for key, item, size in base),
    )
    for key, candidates in itertools.groupby(ranked, lambda each: each[0]):
        _, _, item, size = next(candidates)
        if item:
            yield key, item, size


def _batches(items: Iterable[SizedItem]) -> Iterator[list[SizedItem]]:
    batch: list[SizedItem] = []
    size = 0
    for item in items:
        batch.append(item)
        size += len(item[1])
        if size >= BATCH_BYTES or len(batch) == BATCH_ITEMS:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch
