"""Scans a range of the store in the scheduler's slices, for work that writes as it goes.

Each slice opens its own cursor. So an entry is read and acted on in one iteration of the loop, when
only a write in flight can be newer. And no cursor keeps the database from reopening between slices.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from stator_core.engine.scheduling import WorkClass
from stator_node.engine.commit.group_commit import Commit, Group
from stator_node.engine.disk_reads.background import ReadAhead
from stator_node.interfaces import Cursor, Family, ItemStore
from stator_node.pending import Pending
from stator_node.scheduler import running_scheduler

TAKEN_ENTRIES = 4
ENTRY_STEPS = 4  # what an entry counts for, in the scheduler's steps

Entries = Iterator[tuple[bytes, bytes]]
Bounds = Callable[[], tuple[bytes, bytes] | None]  # the keys that may be written now, if any


def one_by_one(cursor: Cursor, first: int = TAKEN_ENTRIES, most: int = TAKEN_ENTRIES) -> Entries:
    """Yield a cursor's entries to a caller that may stop soon. Its own iterator reads far ahead.

    This takes `first` entries, and then twice as many each time, up to `most`.
    """
    count = first
    while found := cursor.take(count):
        yield from found
        if cursor.is_exhausted:
            return
        count = min(2 * count, most)


class SlicedWalk:
    def __init__(self, store: ItemStore, family: Family, start: bytes = b"") -> None:
        self._store = store
        self._family = family
        self._count = 0
        self._ahead = ReadAhead(store)
        self.position = start  # the keys before it are done
        self.is_over = False

    async def next_slice(self, work_class: WorkClass, bounds: Bounds) -> tuple[bytes, bytes] | None:
        """Wait for a slice whose entries are in memory. Return its bounds, or None without any."""
        while True:
            await running_scheduler().next_slice(work_class)
            if (keys := bounds()) is None:
                return None
            if not await self._ahead.load((self._family, max(keys[0], self.position), keys[1])):
                return keys

    def entries(self, start: bytes, end: bytes) -> Entries:
        """Return the next entries in these bounds, at least one, until the slice is used up.

        An entry is done when the caller asks for the next. Raises StorageFailed.
        """
        scheduler = running_scheduler()
        cursor = self._store.cursor(self._family, max(start, self.position), end)
        size = 0
        for key, value in one_by_one(cursor):
            size += len(key) + len(value)
            yield key, value
            self.position, self._count = key + b"\0", self._count + 1
            if scheduler.is_used_up(ENTRY_STEPS):
                self._ahead.note(size)
                return
        self.is_over = True

    async def write_batch(
        self,
        commit: Commit,
        work_class: WorkClass,
        count: int,
        bounds: Bounds,
        stage: Callable[[Entries], Group | None],
    ) -> bool:
        """Pass slices to `stage` until it has had `count` entries, then wait for their commit.

        Waiting after every slice would leave the work less than its share. `bounds` is called
        before each slice. Returns False if the scan is over or there were no bounds. Raises the
        commit's error, or StorageFailed.
        """
        staged: list[Pending[bytes]] = []
        last, may_go_on = self._count + count, True
        while may_go_on and self._count < last:
            keys = await self.next_slice(work_class, bounds)
            if keys is not None and (group := stage(self.entries(*keys))) is not None:
                staged.append(commit.answer_after(group, b""))
            may_go_on = keys is not None and not self.is_over
        for pending in staged:
            await pending
        return may_go_on

    async def write_all(
        self,
        commit: Commit,
        work_class: WorkClass,
        count: int,
        bounds: Bounds,
        stage: Callable[[Entries], Group | None],
    ) -> None:
        """Write batch after batch, until the scan is over or there are no bounds."""
        while await self.write_batch(commit, work_class, count, bounds, stage):
            pass
