"""Deletes items whose time to live is over, in the background and a few at a time.

The promise: an item is deleted only if it is due at that moment, and every due item is deleted in
the end. Each write maintains an index by expiry in its own batch, and `expiry_filling.py` adds the
older items, so the sweep finds them all without scanning items.

An entry is only a hint. The sweep reads the item again, with the writes in flight, and stages the
delete in the same iteration of the event loop. If it trusted the entry, or waited in between, it
could delete an item whose time to live a client had just extended. The delete is an ordinary
DeleteItem, marked as the service's own, so indexes and streams see it. Stale entries are removed.

One batch is under way at a time, and is made in the scheduler's slices. A slice takes one more
entry for each write to its table since the last slice, so writers cannot outrun the sweep. What
fails is tried again in the next round. `local/expiries.py` and `cluster_expiries.py` run it.
"""

from __future__ import annotations

import asyncio
import logging
import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

import orjson

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions.partition import point_reads_at
from stator_core.engine.scheduling import WorkClass
from stator_core.model.feeds import expiry
from stator_core.model.formats import item_format
from stator_core.model.formats.item_format import Damaged
from stator_core.model.keys import keys
from stator_core.model.tables.table import Table
from stator_core.requests.items.delete_item import DeleteItem
from stator_node import periodic
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.disk_reads import background
from stator_node.engine.disk_reads.misses import PointRead
from stator_node.interfaces import Clock, Operation, StorageDamaged
from stator_node.pending import Pending, rest
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

SLICE_ENTRIES = 32  # in a batch, plus one for each write of a client
SLICE_ENTRIES_MAX = 8_192
SLICE_BYTES_MAX = 16 * 1024 * 1024  # of items in a batch, which the feed may have to hold
USUAL_ENTRY_BYTES = 256  # of the index by expiry
ROUND_SECONDS = 5.0
ENTRY_STEPS = 20  # what an entry counts for, in the scheduler's steps

# Takes a partition's id and its global table. Returns the epoch second at which all other Regions
# last confirmed the setting, or 0, and has them asked again for a later round.
ConfirmedAt = Callable[[int, Table], float]


@dataclass(slots=True)
class SweepCounts:
    """What the sweep of one partition has done since the process began."""

    deleted: int = 0
    stale: int = 0  # entries removed because no item matched them
    backlog_seconds: float = 0.0  # how long the oldest entry had been due in the last round


class SweptPartition(Protocol):
    """A partition as the sweep needs it."""

    partition_id: int
    executor: ItemExecutor

    def table(self) -> Table | None:
        """Return the table, or None unless it is served, expires and is written here."""

    def holds(self, item_key: bytes) -> bool:
        """Return whether an item of this stored key belongs here."""

    def damaged(self, error: Damaged | StorageDamaged) -> None:
        """Report an item, or a block of the disk, that cannot be read and is left alone."""


class Pass(ABC):
    """Work on one partition that is done slice by slice."""

    _partition: SweptPartition

    @property
    def partition_id(self) -> int:
        return self._partition.partition_id

    async def slice(self) -> bool:
        """Do some work in the scheduler's slices, and return whether the pass is over.

        Raises whatever keeps it from going on, such as DynamoDBError, NotLeading or StorageFailed.
        """
        try:
            return await self._advance()
        except StorageDamaged as error:
            self._partition.damaged(error)
            raise

    @abstractmethod
    async def _advance(self) -> bool: ...


class SliceSizes:
    """Counts the extra entries that a slice takes: one for each write since the last slice."""

    def __init__(self, writes: Mapping[int, int]) -> None:
        """`writes` counts writes by table identifier, including the sweep's own deletes."""
        self._writes = writes
        self._seen: dict[int, int] = {}

    def next(self, table: Table) -> int:
        written = self._writes.get(table.identifier, 0)
        since = written - self._seen.get(table.identifier, written)
        return min(since, SLICE_ENTRIES_MAX)

    def begun(self, table: Table, owed: int) -> None:
        """Restart the count once a slice's deletes are staged, so that they do not count.

        `owed` is the number of earlier writes for which the slice took no entry.
        """
        self._seen[table.identifier] = self._writes.get(table.identifier, 0) - owed


@dataclass(slots=True)
class _Batch:
    """What the sweep has staged since it last waited for the disk."""

    entries_left: int  # not counting those that clients' writes have added
    item_bytes: int = 0
    deletes: list[Pending[bytes]] = field(default_factory=list)
    removals: list[tuple[Pending[bytes], int]] = field(default_factory=list)  # with their counts


class SweepPass(Pass):
    """One scan of what is due in one partition."""

    def __init__(
        self,
        partition: SweptPartition,
        clock: Clock,
        counts: SweepCounts,
        sizes: SliceSizes,
        confirmed_at: ConfirmedAt,
    ) -> None:
        self._confirmed_at = confirmed_at
        self._partition = partition
        self._sizes = sizes
        self._clock = clock
        self._counts = counts
        self._position = b""

    async def _advance(self) -> bool:
        batch, is_over = _Batch(SLICE_ENTRIES), False
        if not self._position:
            self._counts.backlog_seconds = 0.0
        while not is_over and batch.entries_left > 0 and batch.item_bytes < SLICE_BYTES_MAX:
            await running_scheduler().next_slice(WorkClass.EXPIRY)
            if (table := self._partition.table()) is None:
                is_over = True
                break
            added = self._sizes.next(table)
            needs_load = added or batch.entries_left == SLICE_ENTRIES  # Else loaded already.
            if needs_load and await self._load(table, batch.entries_left + added):
                await running_scheduler().next_slice(WorkClass.EXPIRY)
            is_over = self._add_to(batch, added)
        for pending, count in batch.removals:
            await pending
            self._counts.stale += count
        for pending in batch.deletes:
            await pending
            self._counts.deleted += 1
        return is_over

    async def _load(self, table: Table, count: int) -> bool:
        """Load the next entries, and then their items. Return whether that had to wait."""
        store = self._partition.executor.store
        start, end = expiry.due_bounds(self._partition.partition_id, self._clock.now())
        start = max(start, self._position)

        def reads() -> Iterator[PointRead]:
            for key, _ in store.cursor("expiries", start, end).take(count):
                yield from point_reads_at(table, expiry.read_key(key).item_key)

        size = count * USUAL_ENTRY_BYTES
        has_waited = await background.load_range(store, "expiries", start, end, size)
        return await background.load(store, reads()) or has_waited

    def _add_to(self, batch: _Batch, added: int) -> bool:
        """Stage one slice's deletes, and return whether nothing more is due."""
        table = self._partition.table()
        if table is None:
            return True
        now = self._clock.now()
        start, end = expiry.due_bounds(self._partition.partition_id, now)
        commit = self._partition.executor.commit
        owed = self._sizes.next(table) - added  # for what was written during a load
        size = batch.entries_left + added
        cursor = commit.store.cursor("expiries", max(start, self._position), end)
        found = cursor.take(size)
        if not found:
            return True
        if not self._position:
            self._counts.backlog_seconds = now - expiry.read_key(found[0][0]).second
        confirmed_at = math.inf
        if table.replication is not None and table.replication.peers:
            confirmed_at = self._confirmed_at(self._partition.partition_id, table)
            found = [each for each in found if expiry.read_key(each[0]).second <= confirmed_at]
            if not found:
                return True
        stale = self._begin(table, _within_slice(found, added, batch), now, confirmed_at, batch)
        self._sizes.begun(table, owed)
        if stale:
            batch.removals.append(
                (commit.answer_after(commit.stage_beside(stale), b""), len(stale))
            )
        return cursor.is_exhausted and self._position > found[-1][0]

    def _begin(
        self,
        table: Table,
        found: Iterable[tuple[bytes, bytes]],
        now: float,
        confirmed_at: float,
        batch: _Batch,
    ) -> list[Operation]:
        """Delete the items that match their due entries, and return the stale entries' removals.

        Moves the position past the entries that it has looked at.
        """
        partition, executor = self._partition, self._partition.executor
        stale: list[Operation] = []
        for key, entry in found:
            if batch.item_bytes >= SLICE_BYTES_MAX:
                break
            self._position = key + b"\0"
            try:
                expiry.check(key, entry)
            except expiry.ExpiryDamaged as error:
                logger.error("%s; its item decides", error)
            second, item_key = expiry.read_key(key)
            if item_key in executor.commit.open.locks:
                continue  # A transaction has locked it, so leave it for the next round.
            # Includes writes in flight, which may have changed the item's expiry.
            stored = executor.commit.item(item_key) if partition.holds(item_key) else None
            try:
                payload = b"{}" if stored is None else item_format.payload_of(item_key, stored)
            except Damaged as error:
                partition.damaged(error)
                continue
            batch.item_bytes += len(payload)
            item = orjson.loads(payload)
            assert table.expires_by is not None
            if stored is None or expiry.second_of(item, table.expires_by) != second:
                stale.append(("expiries", key, None))
                continue
            written = milliseconds_of(item_format.version_of(stored)[0]) / 1000
            evidence = expiry.item_expired(
                table, item, now, written=written, confirmed_at=confirmed_at
            )
            if evidence is not None:
                batch.deletes.append(_expire(executor, table, evidence))
        return stale


def _expire(executor: ItemExecutor, table: Table, evidence: expiry.ItemExpired) -> Pending[bytes]:
    request = DeleteItem(table.name, keys.key_of(table, evidence.item))
    return executor.write(table, request, by_service=True)


def _within_slice(
    found: Sequence[tuple[bytes, bytes]], added: int, batch: _Batch
) -> Iterator[tuple[bytes, bytes]]:
    """Yield as many entries as the slice has time for, at least one, and then `added` more."""
    scheduler, in_time = running_scheduler(), 0
    for entry in found:
        yield entry
        in_time += 1
        if scheduler.is_used_up(ENTRY_STEPS):
            break
    batch.entries_left -= in_time
    yield from found[in_time : in_time + added]


class Rounds:
    """Runs passes in rounds. Within a round, the passes take turns slice by slice."""

    def __init__(
        self, passes: Callable[[], Sequence[Pass]], *, round_seconds: float = ROUND_SECONDS
    ) -> None:
        self._passes = passes
        self._round_seconds = round_seconds
        self._woken = asyncio.Event()
        self._warning = ""

    def wake(self) -> None:
        """Begin the next round at once, because the time or a setting has changed."""
        self._woken.set()

    async def run(self) -> None:
        """Run rounds until cancelled."""
        self._woken.clear()
        while True:
            await self.round()
            await rest(self._woken, self._round_seconds)

    async def round(self) -> None:
        """Run every pass until it is over or fails.

        A backlog may take hours. Meanwhile the other partitions get new passes as often as usual.
        """
        left: dict[int, Pass] = {}  # by partition
        now, failures = asyncio.get_running_loop().time, 0
        begins_at = now()
        while True:
            if now() >= begins_at:
                begins_at = now() + self._round_seconds
                try:
                    left = {each.partition_id: each for each in self._passes()} | left
                except Exception as error:  # noqa: BLE001  # The next round asks again.
                    failures += 1
                    self._complain(error)
            for each in tuple(left.values()):
                try:
                    is_over = await each.slice()
                except Exception as error:  # noqa: BLE001  # The next round tries again.
                    failures += 1
                    self._complain(error)
                    is_over = True
                if is_over:
                    del left[each.partition_id]
            if not left:
                break
        if not failures:
            self._warning = ""

    def _complain(self, error: Exception) -> None:
        """Log an error, unless it repeats the previous one."""
        warning = f"{type(error).__name__}: {error}"
        if warning != self._warning:
            logger.warning("time to live waits for the next round: %s", warning)
        self._warning = warning


class Expiries(ABC):
    """Fills and sweeps the indexes by expiry of all partitions that are written here.

    Filling and sweeping run concurrently, each in rounds of its own.
    """

    def __init__(self, writes: dict[int, int], clock: Clock, round_seconds: float) -> None:
        self.counts: dict[int, SweepCounts] = {}  # of the partitions that are swept
        self.confirmed_at: ConfirmedAt = lambda _partition_id, _table: 0.0  # without Regions
        self._writes = writes
        self._clock = clock
        self._filling = Rounds(self._fills, round_seconds=round_seconds)
        self._sweeping = Rounds(self._sweeps, round_seconds=round_seconds)

    async def run(self) -> None:
        """Fill and sweep until cancelled."""
        await asyncio.gather(
            periodic.restarting(self._filling.run), periodic.restarting(self._sweeping.run)
        )

    def wake(self) -> None:
        """Begin both rounds at once, because the clock has been moved."""
        self._filling.wake()
        self._sweeping.wake()

    async def round(self) -> None:
        """Run one round of filling and one of sweeping."""
        await self._filling.round()
        await self._sweeping.round()

    @abstractmethod
    def _fills(self) -> Sequence[Pass]:
        """Return a pass for each index that does not match its table's setting yet."""

    @abstractmethod
    def _partitions(self) -> Iterable[SweptPartition]:
        """Return the partitions that are written here, and whose tables have a time to live."""

    def _sweeps(self) -> Sequence[Pass]:
        partitions, sizes = list(self._partitions()), SliceSizes(self._writes)
        self.counts = {
            each.partition_id: self.counts.get(each.partition_id, SweepCounts())
            for each in partitions
        }
        return [
            SweepPass(each, self._clock, self.counts[each.partition_id], sizes, self.confirmed_at)
            for each in partitions
        ]
