"""Walks a range of the store in the scheduler's slices, for work that writes as it goes.

Each slice has a cursor of its own, so an entry is read and acted on in one turn of the loop, and
no cursor keeps the database from reopening while the work waits.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from stator_core.engine.scheduling import WorkClass
from stator_node.engine.commit.group_commit import Commit, Group
from stator_node.interfaces import Cursor, Family, ItemStore
from stator_node.pending import Pending, wait
from stator_node.scheduler import running_scheduler

TAKEN_ENTRIES = 4
ENTRY_STEPS = 4  # what an entry counts for, in the scheduler's steps

Entries = Iterator[tuple[bytes, bytes]]
Bounds = Callable[[], tuple[bytes, bytes] | None]  # the keys that may be written now, if any


def one_by_one(cursor: Cursor) -> Entries:
    """A cursor's entries. Its own iterator reads further ahead than a slice gets."""
    while found := cursor.take(TAKEN_ENTRIES):
        yield from found


class SlicedWalk:
    def __init__(self, store: ItemStore, family: Family, start: bytes = b"") -> None:
        self._store = store
        self._family = family
        self._count = 0
        self.position = start  # the keys before it are done
        self.is_over = False

    def entries(self, start: bytes, end: bytes) -> Entries:
        """The next entries in these bounds, at least one, until the caller's slice is used up.

        An entry is done when the caller asks for the next. Raises StorageFailed.
        """
        scheduler = running_scheduler()
        cursor = self._store.cursor(self._family, max(start, self.position), end)
        for key, value in one_by_one(cursor):
            yield key, value
            self.position, self._count = key + b"\0", self._count + 1
            if scheduler.is_used_up(ENTRY_STEPS):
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
        """Give `stage` slice after slice until it has had `count` entries; then wait for the disk.

        Waiting after every slice would leave the work less than its share. `bounds` is asked
        before each slice. False: the walk is over, or there were no bounds. Raises what the commit
        fails with, or StorageFailed.
        """
        staged: list[Pending[bytes]] = []
        last, may_go_on = self._count + count, True
        while may_go_on and self._count < last:
            await running_scheduler().next_slice(work_class)
            if (keys := bounds()) is not None and (group := stage(self.entries(*keys))) is not None:
                staged.append(commit.answer_after(group, b""))
            may_go_on = keys is not None and not self.is_over
        for pending in staged:
            await wait(pending)
        return may_go_on

    async def write_all(
        self,
        commit: Commit,
        work_class: WorkClass,
        count: int,
        bounds: Bounds,
        stage: Callable[[Entries], Group | None],
    ) -> None:
        """Batch after batch, until the walk is over or there are no bounds."""
        while await self.write_batch(commit, work_class, count, bounds, stage):
            pass
