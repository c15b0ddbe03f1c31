"""Scans key ranges of the store for a pure function of their entries, such as a count or a digest.

In: a `RangeJob`. Out: what its fold makes of the entries. `Walker` does that on the event loop, in
the slices that the scheduler gives it. `worker_walks.py` has another process do it for large ones.

A job whose result is too large to hold comes in *portions*, such as the slices of a base. A portion
is a generator function of a module, or a `partial` of one, which yields each small `Step` and
returns its result. It takes well under a second, and may be begun again. A new kind of bulk work
needs only such a function, and a call of `Walker.read` or `Walker.compute`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Protocol

from stator_core.engine.scheduling import Clients, WorkClass
from stator_node.engine.disk_reads.background import STEP_BYTES, ReadAhead
from stator_node.engine.storage.staged_files.staging import MemoryStaging, Staging
from stator_node.interfaces import Cursor, Family, ItemStore, KeyRange
from stator_node.scheduler import running_scheduler

Entries = list[tuple[bytes, bytes]]

ALWAYS_WORTH_A_WORKER = 1 << 40  # as a job's bytes, where the job is known to be large
SLICE_ENTRIES = 100  # Requests wait for a slice.


class Step(NamedTuple):
    """What a portion has just handled, and the range that it goes on to read, if any."""

    entries: int = 1
    read_bytes: int = 0
    rest: KeyRange | None = None


type Steps[T] = Generator[Step, None, T]


class Fold[T](Protocol):
    """Reduces entries to one value. It must depend only on them, and have no side effects."""

    def add(self, entries: Entries) -> None:
        """Take the next entries in key order. There is at least one."""

    def result(self) -> T: ...


SideFolds = dict[Family, Callable[[], Fold[Any]]]


class FamilyFold:
    """The base of folds that need to know the family of the range that is being read."""

    family: Family = "items"


def begin_range(fold: Fold[object], walked: KeyRange) -> None:
    """Tell a fold that needs to know which range its next entries are from."""
    if isinstance(fold, FamilyFold):
        fold.family = walked[0]


@dataclass(frozen=True)
class RangeJob[T]:
    """A fold over ranges, one after the other, which hold about `size_bytes`."""

    begin: Callable[[], Fold[T]]  # It is pickled: a module's class, or a `partial` of one.
    ranges: Sequence[KeyRange]
    size_bytes: int
    work_class: WorkClass = WorkClass.HOUSEKEEPING
    # What a worker runs in place of the fold, with the old values and its view.
    on_view: Callable[..., Steps[T]] | None = field(default=None, repr=False)


@dataclass(frozen=True)
class Walked[T]:
    """A job's result over a replica's entries as they were at an applied index."""

    value: T
    applied: int


class Walker:
    """Runs jobs on the event loop. Methods raise StorageFailed, and whatever the job raises."""

    def __init__(self, store: ItemStore) -> None:
        self.store = store
        self.staging: Staging = MemoryStaging(store)  # A process with a directory sets its own.

    def has_worker(self, job_bytes: int) -> bool:
        """Return whether a worker process would run the job, so that it may wait for the disk."""
        return False

    async def recent[T](self, job: RangeJob[T]) -> T:
        """Scan the entries as they are now or later. Writes meanwhile may or may not be seen."""
        return await fold_in_slices(self.store, job)

    def still[T](self, job: RangeJob[T], partition_id: int) -> asyncio.Task[Walked[T]]:
        """Scan a replica's entries exactly as they are at this call. Cancel the task to stop."""
        applied = applied_index(self.store, partition_id)
        cursors = [self.store.cursor(*each) for each in job.ranges]

        async def walk() -> Walked[T]:
            return Walked(await fold_in_slices(self.store, job, cursors), applied)

        return asyncio.create_task(walk())

    def mark(self) -> int:
        """Return a mark of the present moment, for `read`."""
        return 0

    async def read[T](
        self,
        portion: Callable[[ItemStore], Steps[T]],
        since: int,
        job_bytes: int,
        work_class: WorkClass,
        clients: Clients | None = None,
    ) -> T:
        """Do a portion of a job on the store as it was at some moment after the mark `since`.

        If `clients` reports that there are none, it may take a whole core.
        """
        return await steps_in_slices(self.store, portion(self.store), work_class)

    async def compute[T](
        self,
        portion: Callable[[], Steps[T]],
        job_bytes: int,
        work_class: WorkClass,
        clients: Clients,
    ) -> T:
        """Do a portion of a job that needs no store. Without `clients` it may take a whole core."""
        return await steps_in_slices(self.store, portion(), work_class)


def applied_index(store: ItemStore, partition_id: int) -> int:
    """Return a replica's applied index as it is stored. Raises StorageFailed, LogDamaged."""
    from stator_core.model.formats import log_format  # One process starts without Raft.

    key = log_format.record_key(partition_id, b"A")
    stored = store.get_from("log", key)
    return 0 if stored is None else log_format.decode_applied(key, stored)[0]


def slices(store: ItemStore, walked: KeyRange, entries: int = SLICE_ENTRIES) -> Iterator[Entries]:
    """Yield all entries of a range, up to `entries` at a time. Raises StorageFailed.

    Each slice uses a new cursor. A scan may take minutes, and a cursor held that long would pin old
    versions of everything, and keep the database from closing.
    """
    family, start, end = walked
    while True:
        cursor = store.cursor(family, start, end)
        found, is_last = cursor.take(entries), cursor.is_exhausted
        del cursor
        if found:
            yield found
        if is_last:
            return
        start = found[-1][0] + b"\0"


def slices_of(cursors: Iterable[Cursor]) -> Iterator[Entries]:
    """All that the cursors have, in slices. Raises StorageFailed."""
    for cursor in cursors:
        while found := cursor.take(SLICE_ENTRIES):
            yield found


class LoadedSlices:
    """Gives out the slices of one range, each once it is in memory and the scheduler has time."""

    def __init__(
        self, store: ItemStore, walked: KeyRange, found: Iterator[Entries], size: int = STEP_BYTES
    ) -> None:
        """`found` reads the slices. `size` is passed to `ReadAhead`."""
        self._rest, self._found, self._ahead = walked, found, ReadAhead(store, size)

    async def next(self, work_class: WorkClass, steps: int) -> Entries | None:
        """Return the next slice, or None at the end. Raises StorageFailed."""
        await self._ahead.load(self._rest)
        await running_scheduler().give_way(work_class, steps)
        if (entries := next(self._found, None)) is not None:
            family, _, end = self._rest
            self._rest = family, entries[-1][0] + b"\0", end
            self._ahead.note(sum([len(key) + len(value) for key, value in entries]))
        return entries


async def fold_in_slices[T](
    store: ItemStore, job: RangeJob[T], cursors: Sequence[Cursor] | None = None
) -> T:
    """Run a job on the event loop, reading from `cursors`, one for each range, if given."""
    fold = job.begin()
    for at, walked in enumerate(job.ranges):
        begin_range(fold, walked)
        found = slices(store, walked) if cursors is None else slices_of([cursors[at]])
        loaded = LoadedSlices(store, walked, found)
        while (entries := await loaded.next(job.work_class, SLICE_ENTRIES)) is not None:
            fold.add(entries)
    return fold.result()


async def steps_in_slices[T](store: ItemStore, steps: Steps[T], work_class: WorkClass) -> T:
    scheduler, ahead = running_scheduler(), ReadAhead(store)
    with closing(steps):
        while True:
            try:
                step = next(steps)
            except StopIteration as end:
                result: T = end.value
                return result
            if step.rest is not None:
                ahead.note(step.read_bytes)
                await ahead.load(step.rest)
            await scheduler.give_way(work_class, step.entries)
