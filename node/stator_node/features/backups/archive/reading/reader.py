"""Reads a table as of any moment of any timeline, from the object store alone.

A base is taken while writes go on, so it may be older or newer than the moment. An item is
therefore the new image of its last change up to the moment; failing that, the old image of its
first later change; failing that, what the base has. All changes of a transaction count at its
commit time. Invariant: no item is returned before the covers are known to leave no gap.

Everything here raises NotRestorable, StoreFailed, and OSError for the scratch directory.
"""

from __future__ import annotations

import io
import shutil
import tempfile
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import ExitStack, asynccontextmanager, closing, contextmanager
from functools import partial
from pathlib import Path
from typing import IO

from stator_core.clock import stamp_at
from stator_core.engine.full_disk import RESERVE_BYTES_MAX, SPARED_MEBIBYTES
from stator_core.engine.partitions.archive_coverage import ALL_HASHES, Cover, Hashes, Reach
from stator_core.features.backups.archive import objects, pool_objects, retention, unsure_times
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint, Timeline, Window
from stator_core.features.backups.archive.unsure_times import Spans, SureUntil
from stator_core.model.formats.change_format import Change, ChangeFlag, partition_of, stamp_of
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.keys.key_format import segment_bounds
from stator_node.engine.object_store.bucket import ReadableObjects
from stator_node.features.backups.archive.reading.changed_items import (
    Changed,
    ChangedItems,
    EncryptedChangedItems,
)
from stator_node.features.backups.archive.reading.listing import numbers_under
from stator_node.features.backups.archive.reading.segment_cache import SegmentCache
from stator_node.features.backups.archive.reading.state import State
from stator_node.features.backups.archive.reading.walk import Known, Walk, get_object
from stator_node.interfaces import ScratchCipher


class Reader:
    """Reads the archive.

    Changes are sorted in the directory `scratch`, or in memory if it is None. With `by_watermarks`,
    the pool's bundles and watermark count too; without it, only segments do.
    """

    def __init__(
        self,
        store: ReadableObjects,
        scratch: Path | None = None,
        scratch_cipher: ScratchCipher | None = None,
        reserve_bytes: Callable[[], int] = int,
        *,
        by_watermarks: bool = True,
        cache: SegmentCache | None = None,
    ) -> None:
        self._cache = cache or SegmentCache()
        self._by_watermarks = by_watermarks
        self.scratch_cipher = scratch_cipher
        self._store = store
        self._known = Known(self._store)
        self._scratch = scratch
        self._reserve_bytes = reserve_bytes  # of the scratch directory's disk

    def of(self, store: ReadableObjects) -> Reader:
        """Return such a reader for another Region's store, which shows only one timeline."""
        return Reader(
            store, self._scratch, self.scratch_cipher, self._reserve_bytes, by_watermarks=False
        )

    async def timelines(self, prefix: str = "") -> tuple[list[Timeline], list[str]]:
        """Return the timelines with this prefix, and the errors of those that are unreadable."""
        return await self._all(objects.TIMELINES + prefix, objects.read_timeline)

    async def retained_points(self, prefix: str = "") -> tuple[list[RetainedPoint], list[str]]:
        """Return the retained points with this prefix, and the errors of unreadable ones."""
        return await self._all(objects.RETAINED_POINTS + prefix, objects.read_retained_point)

    async def window(self, timeline: Timeline) -> Window | None:
        """Return the window that the store can restore, or None if no moment is complete."""
        return (await self._window_and_newest(timeline))[0]

    async def dated_window(self, timeline: Timeline, seconds: float) -> Window | None:
        """Return the window at `seconds`, with unrecorded future timestamps marked unsure."""
        window, newest = await self._window_and_newest(timeline)
        if window is None:
            return None
        now = stamp_at(int(seconds * 1000))
        spans = unsure_times.with_future(timeline.unsure, newest, now)
        unsure = await self.with_beginnings(timeline.name, spans)
        return window._replace(unsure=unsure, present=now if window.latest > now else 0)

    async def with_beginnings(self, timeline: str, spans: Spans) -> Spans:
        """Find where each unsure span begins, if that is not known yet."""
        return tuple(
            [
                each._replace(since=each.since or await self._sure_until(timeline, each.noticed))
                for each in spans
            ]
        )

    async def _sure_until(self, timeline: str, noticed: int) -> int:
        bases = await self._bases(timeline)
        sure = max((began for began, _ in bases if began <= noticed), default=0)
        if not sure:
            return 1  # All of the timeline has timestamps from the future.
        found, goal = SureUntil(sure, noticed), Reach(0, retention.FOREVER)

        def take_key(key: bytes) -> None:
            found.note(partition_of(key), stamp_of(key))

        await Walk(self._known, timeline, sure, goal, take_key=take_key).run(
            by_watermarks=self._by_watermarks
        )
        return found.result()

    async def _window_and_newest(self, timeline: Timeline) -> tuple[Window | None, int]:
        for began, ended in reversed(await self._bases(timeline.name)):
            walk = Walk(self._known, timeline.name, began, Reach(0, retention.FOREVER))
            await walk.run(by_watermarks=self._by_watermarks)
            until, watermark = walk.reached()
            if walk.damage and any(each.after > until for each in walk.covers):
                raise NotRestorable(walk.damage)
            if until >= ended and watermark >= max(began, timeline.earliest):
                return timeline.window_until(watermark), max(each.until for each in walk.covers)
        return None, 0

    async def records_until(self, owner: str) -> int:
        """Return how far a pool's stored records are complete, or 0 if the store does not say."""
        walk = Walk(self._known, pool_objects.records_line(owner), 0, Reach(0, retention.FOREVER))
        await walk.run(by_watermarks=True)
        return walk.reached().until

    async def whole_at(self, moment: Moment) -> int:
        """Check that the store has all changes of a moment. Return the last timestamp needed."""
        began, ended = await self._base_for(moment)
        return max(each.until for each in await self._whole(moment, began, ended))

    async def check(self, moment: Moment) -> None:
        """Read a moment's changes and both ends of its base, whose encryption keys may differ."""
        self._cache.begin(moment)
        slices = await self._slices(moment.timeline, await self._base_for(moment))
        await get_object(self._store, slices[0].name)
        await self.whole_at(moment)

    async def check_complete(self, moment: Moment) -> int:
        """Like `whole_at`, but also check that the store lists every slice of the moment's base."""
        base = await self._base_for(moment)
        listed = await self._store.listed(objects.slices_of(moment.timeline, base[0]))
        named = {each.name for each in await self._slices(moment.timeline, base)}
        if missing := named - {each.name for each in listed}:
            raise NotRestorable(f"{min(missing)} is not in the store")
        return await self.whole_at(moment)

    async def base_size(self, moment: Moment) -> tuple[int, int]:
        """Return the items and bytes of a moment's base, as an estimate of the table's size."""
        slices = await self._slices(moment.timeline, await self._base_for(moment))
        return sum(each.items for each in slices), sum(each.size for each in slices)

    @asynccontextmanager
    async def state(self, moment: Moment, share: int = 0, shares: int = 1) -> AsyncIterator[State]:
        """Yield the items at a moment, for one of `shares` equal parts of the table's hashes."""
        began, ended = await self._base_for(moment)
        slices = await self._slices(moment.timeline, (began, ended))
        with self._changed_items() as done, self._changed_items() as undone:
            state = State(partial(get_object, self._store), slices, (share, shares), done, undone)

            def take(changes: list[Change]) -> None:
                own = [each for each in changes if state.start <= each.item_key < state.end]
                done.note(c._replace(before=b"") for c in own if _time(c) <= moment.stamp)
                # A change after the base's end cannot be in the base, so it needs no undoing.
                undone.note(c for c in own if _time(c) > moment.stamp and c.stamp <= ended)

            await self._whole(moment, began, ended, take, segment_bounds(share, shares))
            yield state

    @asynccontextmanager
    async def changes(self, since: int, moment: Moment) -> AsyncIterator[Iterator[Changed]]:
        """Yield each item written after `since` and up to the moment, even if it ends unchanged.

        A write from another Region may pass a transaction's lock, and is then replaced by the
        transaction, whose commit time can be earlier than that write's timestamp. Such a write
        counts in the transaction's period, so that consecutive periods add up to the table.
        """
        with self._changed_items() as changed, self._changed_items() as earlier:

            def take(changes: list[Change]) -> None:
                changed.note(each for each in changes if since < _time(each) <= moment.stamp)
                earlier.note(each for each in changes if _time(each) <= since)
                later = (each for each in changes if _time(each) > moment.stamp)
                changed.note((it for it in later if it.flags & ChangeFlag.ARRIVED), only_old=True)

            await self._whole(moment, since, since, take)
            yield _following(*(each.between(b"", b"\xff" * 5) for each in (earlier, changed)))

    def scratch_file(self) -> IO[bytes]:
        """Return a temporary file, deleted on closing, for what a caller cannot hold in memory."""
        if self._scratch is None:
            return io.BytesIO()
        self._scratch.mkdir(parents=True, exist_ok=True)
        return tempfile.TemporaryFile(dir=self._scratch)

    def has_scratch_room(self, size: int) -> bool:
        """Return whether the scratch disk has `size` bytes free beyond the tables' reserve."""
        needed = size + RESERVE_BYTES_MAX + (SPARED_MEBIBYTES << 20)
        return self._scratch is None or shutil.disk_usage(self._scratch).free >= needed

    async def _bases(self, timeline: str) -> list[retention.Base]:
        return await numbers_under(self._store, objects.bases_of(timeline))

    async def _base_for(self, moment: Moment) -> retention.Base:
        base = retention.base_for(await self._bases(moment.timeline), moment.stamp)
        if base is None:
            raise NotRestorable(f"{objects.bases_of(moment.timeline)} has no base for that time")
        return base

    async def _slices(self, timeline: str, base: retention.Base) -> list[objects.Slice]:
        name = objects.base_name(timeline, *base)
        return objects.read_base(name, await get_object(self._store, name))

    async def _whole(
        self,
        moment: Moment,
        after: int,
        until: int,
        take: Callable[[list[Change]], None] | None = None,
        hashes: Hashes = ALL_HASHES,
    ) -> list[Cover]:
        """Walk the changes after `after`, and return the covers. Raises NotRestorable at a gap."""
        goal, cached = Reach(until, moment.stamp), self._cache.of(moment)
        walk = Walk(self._known, moment.timeline, after, goal, take, hashes, cached=cached)
        await walk.run(by_watermarks=self._by_watermarks)
        if not walk.is_enough():
            where = objects.segments_of(moment.timeline)
            lacks = f"{where} lacks the segment after {walk.reached().until:016x}"
            raise NotRestorable(walk.damage or lacks)
        return walk.covers

    async def _all[T](
        self, prefix: str, read: Callable[[str, bytes], T]
    ) -> tuple[list[T], list[str]]:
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
                EncryptedChangedItems(file, self.scratch_cipher, self._reserve_bytes)
                if file and self.scratch_cipher
                else ChangedItems(file, self._reserve_bytes)
            )
            yield stack.enter_context(closing(items))


def _following(earlier: Iterator[Changed], changed: Iterator[Changed]) -> Iterator[Changed]:
    """Yield what has changed after the writes of an earlier period. Both are sorted by key."""
    before = next(earlier, None)
    for each in changed:
        while before is not None and before.key < each.key:
            before = next(earlier, None)
        if before is not None and before.key == each.key:
            if each.stamp > before.stamp:
                yield each._replace(old=before.new)
        elif each.stamp:  # Otherwise only writes of a later period were noted.
            yield each


def _time(change: Change) -> int:
    return change.commit_time or change.stamp
