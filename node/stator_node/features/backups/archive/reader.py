"""Reads a table as of any moment of any timeline, from the object store alone.

A base is taken while writes go on. So an item is what its last change up to the moment made of it;
else what its first later change found; else what the base has. A transaction's changes all count at
its commit time. Invariant: no item is given before the segments are known to leave no gap.

Everything here raises NotRestorable, StoreFailed, and OSError for the scratch folder.
"""

from __future__ import annotations

import asyncio
import io
import tempfile
from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from contextlib import ExitStack, asynccontextmanager, closing, contextmanager
from functools import partial
from pathlib import Path
from typing import IO, TypeVar

from stator_core.engine.partitions.archive_coverage import Cover, Covers, reach
from stator_core.features.backups.archive import objects, pool_objects, retention
from stator_core.features.backups.archive.objects import Entry
from stator_core.features.backups.archive.timelines import (
    Moment,
    NotRestorable,
    RetainedPoint,
    Timeline,
    Window,
)
from stator_core.model.formats import change_format
from stator_core.model.formats.change_format import Change, ChangeDamaged
from stator_node.engine.object_store.bucket import (
    KeyMissing,
    NoSuchObject,
    ObjectDamaged,
    ReadableObjects,
)
from stator_node.features.backups.archive.changed_items import (
    Changed,
    ChangedItems,
    EncryptedChangedItems,
    ScratchCipher,
)
from stator_node.features.backups.archive.listing import SegmentsInTime
from stator_node.features.backups.archive.state import State

T = TypeVar("T")
BATCH_ITEMS = 200  # then the event loop serves others
BATCH_BYTES = 1 << 20
GETS_AT_ONCE = 4


class Reader:
    """`scratch` is a folder for sorting changes; None: memory.

    `by_watermarks`: an idle table reaches as far as its pool's watermark, beyond its segments.
    """

    def __init__(
        self,
        store: ReadableObjects,
        scratch: Path | None = None,
        scratch_cipher: ScratchCipher | None = None,
        *,
        by_watermarks: bool = False,
    ) -> None:
        self._by_watermarks = by_watermarks
        self.scratch_cipher = scratch_cipher
        self._store = store
        self._scratch = scratch

    def of(self, store: ReadableObjects) -> Reader:
        """One like this, of another store."""
        return Reader(store, self._scratch, self.scratch_cipher)

    async def lines(self, prefix: str = "") -> tuple[list[Timeline], list[str]]:
        """The timelines whose names begin so, and why others cannot be read."""
        return await self._all(objects.TIMELINES + prefix, objects.read_timeline)

    async def retained_points(self, prefix: str = "") -> tuple[list[RetainedPoint], list[str]]:
        """The same of retained points."""
        return await self._all(objects.RETAINED_POINTS + prefix, objects.read_retained_point)

    async def window(self, timeline: Timeline) -> Window | None:
        """How far a timeline has come in the store. None: no moment of it is whole."""
        for began, ended in reversed(await self._numbers(objects.bases_of(timeline.name))):
            until, watermark = reach(
                await self._walk(timeline.name, began, retention.FOREVER), began
            )
            if until >= ended and watermark >= max(began, timeline.earliest):
                return Window(timeline.name, timeline.earliest, watermark, timeline.days)
        return None

    async def whole_at(self, moment: Moment) -> int:
        """The last stamp that a moment needs, if the store has all of it."""
        began, ended = await self._base_for(moment)
        return max(each.until for each in await self._whole(moment, began, ended))

    async def try_base(self, moment: Moment) -> None:
        """Open the first and the last object of a moment's base: keys may have changed between."""
        name = objects.base_name(moment.line, *await self._base_for(moment))
        await get_object(
            self._store, objects.read_base(name, await get_object(self._store, name))[0].name
        )

    async def base_size(self, moment: Moment) -> tuple[int, int]:
        """The items and bytes of a moment's base: about those of the table then."""
        name = objects.base_name(moment.line, *await self._base_for(moment))
        slices = objects.read_base(name, await get_object(self._store, name))
        return sum(each.items for each in slices), sum(each.size for each in slices)

    @asynccontextmanager
    async def state(self, moment: Moment, share: int = 0, shares: int = 1) -> AsyncIterator[State]:
        """One of equal shares of the table's hashes, at a moment."""
        began, ended = await self._base_for(moment)
        name, get = objects.base_name(moment.line, began, ended), partial(get_object, self._store)
        with self._changed_items() as done, self._changed_items() as undone:
            of = share, shares
            state = State(get, objects.read_base(name, await get(name)), of, done, undone)

            def take(changes: list[Change]) -> None:
                own = [each for each in changes if state.start <= each.item_key < state.end]
                done.note(c._replace(before=b"") for c in own if _time(c) <= moment.stamp)
                undone.note(c for c in own if _time(c) > moment.stamp and c.stamp <= ended)

            await self._whole(moment, began, ended, take)
            yield state

    @asynccontextmanager
    async def changes(self, since: int, moment: Moment) -> AsyncIterator[Iterator[Changed]]:
        """Each item that was written after one stamp, up to a moment; maybe to what it was."""
        with self._changed_items() as changed:

            def take(changes: list[Change]) -> None:
                changed.note(each for each in changes if since < _time(each) <= moment.stamp)

            await self._whole(moment, since, since, take)
            yield changed.between(b"", b"\xff" * 5)

    def scratch_file(self) -> IO[bytes]:
        """For what a caller cannot hold in memory. It is gone when it is closed."""
        if self._scratch is None:
            return io.BytesIO()
        self._scratch.mkdir(parents=True, exist_ok=True)
        return tempfile.TemporaryFile(dir=self._scratch)

    async def _base_for(self, moment: Moment) -> retention.Base:
        base = retention.base_for(await self._numbers(objects.bases_of(moment.line)), moment.stamp)
        if base is None:
            raise NotRestorable(f"{objects.bases_of(moment.line)} has no base for that time")
        return base

    async def _whole(
        self,
        moment: Moment,
        after: int,
        until: int,
        take: Callable[[list[Change]], None] | None = None,
    ) -> list[Cover]:
        covers = await self._walk(moment.line, after, moment.stamp, until, take)
        reached = reach(covers, after)
        if reached.until < until or reached.vouched < moment.stamp:
            where = objects.segments_of(moment.line)
            raise NotRestorable(f"{where} lacks the segment after {reached.until:016x}")
        return covers

    async def _walk(
        self,
        timeline: str,
        after: int,
        vouched: int,
        until: int = 0,
        take: Callable[[list[Change]], None] | None = None,
    ) -> list[Cover]:
        """Read segments in the order of time, until they reach both stamps or are at their end."""
        segments, covers = SegmentsInTime(self._store, timeline), Covers()
        # Before the segments are listed: a cover leaves the watermark once they reach as far.
        owner = timeline.partition("/")[0]
        idle = (await idle_covers(self._store, owner) if self._by_watermarks else {}).get(timeline)
        await segments.begin(after)
        while True:
            some = await segments.take(GETS_AT_ONCE, max(vouched, until))
            if not some:  # Later ones are needed only for locks that were open, or after a merge.
                known = [*covers.joined, *(idle or ())]
                reached = reach(known, after)
                is_enough = reached.until >= until and reached.vouched >= vouched
                if is_enough or not (some := await segments.take(1, retention.FOREVER)):
                    return known
            names = [objects.segment_name(timeline, *each) for each in some]
            contents = await asyncio.gather(*(get_object(self._store, name) for name in names))
            for name, content in zip(names, contents, strict=True):
                covered, records = objects.read_segment(name, content)
                for cover in covered:
                    covers.add(cover)
                if take is not None:
                    for batch in _batches(records):
                        take([each for each in _changes(name, batch) if each.stamp > after])
                        await asyncio.sleep(0)

    async def _numbers(self, prefix: str) -> list[tuple[int, int]]:
        return objects.numbers_in(each.name for each in await self._store.listed(prefix))

    async def _all(self, prefix: str, read: Callable[[str, bytes], T]) -> tuple[list[T], list[str]]:
        found, unreadable = [], []
        for name, _ in await self._store.listed(prefix):
            try:
                found.append(read(name, await get_object(self._store, name)))
            except NotRestorable as error:
                unreadable.append(str(error))
        return found, unreadable

    @contextmanager
    def _changed_items(self) -> Iterator[ChangedItems]:
        with ExitStack() as stack:
            file = None
            if self._scratch is not None:
                self._scratch.mkdir(parents=True, exist_ok=True)
                folder = stack.enter_context(tempfile.TemporaryDirectory(dir=self._scratch))
                file = Path(folder, "changes")
            items = (
                EncryptedChangedItems(file, self.scratch_cipher)
                if file and self.scratch_cipher
                else ChangedItems(file)
            )
            yield stack.enter_context(closing(items))


async def idle_covers(store: ReadableObjects, owner: str) -> dict[str, list[Cover]]:
    """By timeline. A watermark that cannot be read only shortens windows."""
    try:
        stored = await get_object(store, pool_objects.watermark_name(owner))
        return pool_objects.read_watermark(owner, stored)
    except NotRestorable:
        return {}


async def get_object(store: ReadableObjects, name: str) -> bytes:
    try:
        return await store.get(name)
    except (NoSuchObject, ObjectDamaged, KeyMissing) as error:
        raise NotRestorable(str(error)) from error


def _time(change: Change) -> int:
    return change.commit_time or change.stamp


def _changes(name: str, records: list[Entry]) -> list[Change]:
    try:
        return [change_format.decode(key, value) for key, value in records]
    except ChangeDamaged as error:
        raise NotRestorable(f"{name} is damaged: {error}") from None


def _batches(entries: Iterable[Entry]) -> Iterator[list[Entry]]:
    batch: list[Entry] = []
    size = 0
    for entry in entries:
        batch.append(entry)
        size += len(entry[1])
        if len(batch) == BATCH_ITEMS or size >= BATCH_BYTES:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch
