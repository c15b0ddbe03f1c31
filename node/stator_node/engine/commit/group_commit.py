"""Group commit: many writes share one batch and one sync, and are answered once durable.

The writes of one iteration of the event loop form a group, as do all that arrive during a sync. The
loop writes the group, and a thread syncs it, because RocksDB releases the interpreter lock there.
The loop itself syncs a lone write, unless the disk is slow (`sync_pace.py`) or other tables would
wait. While RocksDB stalls writes, the group stays open and is offered again, and reads go on.

Invariants: groups become durable in order, and are answered after their sync. Reads return only
durable data: those of keys in the syncing group wait for it, and run before the next group is
written. After a failed write or sync, no write succeeds until the store has been reopened.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Final, Protocol

from stator_core.engine.full_disk import Space
from stator_core.errors import DynamoDBError, InternalServerError
from stator_core.model.keys.key_format import PREFIX_BYTES
from stator_node import machine
from stator_node.engine.commit.open_records import OpenRecords
from stator_node.engine.commit.stamp_mark import StampMark
from stator_node.engine.commit.sync_pace import SyncPace, stall_pauses
from stator_node.engine.commit.sync_thread import SyncThread
from stator_node.engine.commit.sync_times import SyncTimes
from stator_node.interfaces import Clock, Family, ItemStore, Operation, StorageFailed, StorageLocked
from stator_node.pending import Pending
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

logger = logging.getLogger(__name__)


# The event loop itself may sync a group of up to this many writes: see `sync_pace.py`.
INLINE_WRITES_MAX: Final = 1
# Small updates of large items write far more than the requests hold. Beyond this, writes wait.
COLLECTED_BYTES_MAX = 16 << 20
REOPEN_SECONDS: Final = 1.0
STORAGE_FAILED: Final = "The request processing has failed because the storage refuses writes."


class Group:
    """Writes that become durable together."""

    __slots__ = (
        "after",
        "index_values",
        "operations",
        "prefixes",
        "records",
        "values",
        "waiters",
        "waits_since",
    )

    def __init__(self) -> None:
        self.operations: list[Operation] = []
        # The new value of each item key, or None for a delete. Later writes are evaluated on these.
        self.values: dict[bytes, bytes | None] = {}
        self.index_values: dict[bytes, bytes | None] = {}  # the same of the family "indexes"
        self.records: dict[bytes, bytes | None] = {}  # and of "transactions"
        self.prefixes: set[bytes] = set()  # table and hash of every key written
        self.waiters: list[tuple[Pending[bytes], bytes | DynamoDBError]] = []
        self.after: list[Callable[[], None]] = []  # reads that wait for this group
        self.waits_since = 0.0  # when it was proposed, or in one process first met a write stall

    def writes(self, family: Family, key: bytes) -> bool:
        """Return whether the group writes this item, index entry or transaction record."""
        if family == "items":
            return key in self.values
        return key in (self.index_values if family == "indexes" else self.records)

    def take_in(self, operations: Sequence[Operation], known: OpenRecords) -> None:
        """Add writes of any family, and note new transaction records in `known`."""
        self.operations.extend(operations)
        for family, key, value in operations:
            if family == "items":
                self.values[key] = value
                self.prefixes.add(key[:PREFIX_BYTES])
            elif family == "indexes":
                self.index_values[key] = value
            elif family == "transactions":
                self.records[key] = value
                if value is not None:
                    known.add(key)

    def answer(self, error: Exception | None = None) -> None:
        """Give each waiter its answer, or fail them all with `error`."""
        for pending, answer in self.waiters:
            try:
                if error is not None:
                    pending.fail(error)
                elif isinstance(answer, bytes):
                    pending.resolve(answer)
                else:
                    pending.fail(answer)
            except Exception:
                # One listener's bug must not leave the others waiting for ever.
                logger.exception("an answer could not be given")


class WaitObserver(Protocol):
    """Observes which group a traced request waits for. See `traced_waits.py`."""

    def waits[T](self, group: Group | None, answer: Pending[T]) -> Pending[T]:
        """Return what to wait on instead of `answer`. `group` is None for a strong read."""

    def proposed(self, group: Group) -> None:
        """Note that the group is written to the leader's log in this iteration."""


class Commit(Protocol):
    """How staged writes become durable: alone (`GroupCommit`) or with peers (`RaftCommit`)."""

    store: ItemStore
    open: OpenRecords
    collecting: Group
    syncing: Group | None  # its writes are stored and not yet durable: reads of them wait
    failed: str | None
    reads_failed: bool
    large_bytes_read: int  # of the large values that writers have read, to bound their steps
    reopenings: int  # after each, the store may lack writes that were not synced
    space: Space  # of the disks that a write needs

    def item(self, key: bytes) -> bytes | None: ...

    def index_entry(self, key: bytes) -> bytes | None: ...

    def record(self, key: bytes) -> bytes | None: ...

    def is_in_flight(self, family: Family, key: bytes) -> bool:
        """Return whether a group that is not durable yet writes this key. Reads no disk."""

    def has_records_in_flight(self) -> bool: ...

    def witness(self, key: bytes) -> Group | None:
        """Return the group that must be durable before a client learns what `item` returned."""

    def stage_together(self, operations: Sequence[Operation]) -> Group: ...

    def stage(self, key: bytes, value: bytes | None, operations: Sequence[Operation]) -> Group: ...

    def stage_beside(self, operations: Sequence[Operation]) -> Group: ...

    def answer_after(self, group: Group, answer: bytes | DynamoDBError) -> Pending[bytes]: ...

    def read_after(self, group: Group, read: Callable[[], bytes]) -> Pending[bytes]: ...

    async def drain(self) -> None: ...

    def storage_failed(self, error: BaseException, *, reads_too: bool = False) -> None: ...


class GroupCommit:
    """Collects writes into groups and makes them durable one group after the other."""

    def __init__(
        self,
        store: ItemStore,
        loop: asyncio.AbstractEventLoop,
        clock: Clock,
        *,
        sync: bool,
        thread: type[SyncThread] = SyncThread,
    ) -> None:
        """With `sync=False` writes are answered unsynced, so a power cut can lose them."""
        self.store = store
        self.open = OpenRecords()
        self.on_written: list[Callable[[Group], None]] = []  # called before the group's sync ends
        self.on_reopened: list[Callable[[], None]] = []  # A refused write may have survived.
        self.watch: WaitObserver | None = None
        self.is_shared: Callable[[], bool] = lambda: False  # whether other tables are owed fairness
        self.collecting = Group()
        self.room_bytes = COLLECTED_BYTES_MAX  # Below 0, a client's write must wait for `room`.
        self._waiting_for_room: deque[Pending[None]] = deque()
        self.syncing: Group | None = None
        self.space = Space.AMPLE
        self.failed: str | None = None  # the store's own message, while it refuses
        self.reads_failed = False  # set after a failed sync: the store may show lost writes
        self.large_bytes_read = 0  # always 0: one process has no leadership that a long step loses
        self.reopenings = 0  # after each, the store may lack what `on_written` was given
        self.times = SyncTimes()  # of the syncs in the thread
        self._mark = StampMark(store)
        self.stamps = self._mark.stamps  # the source of the writes' timestamps
        self._loop = loop
        self._sync = sync
        self._pace = SyncPace(clock)
        self._scheduled = False
        self._thread = machine.part(thread)(store.sync, loop, self._synced)

    def item(self, key: bytes) -> bytes | None:
        """Return the stored item as a writer must see it, with the writes in flight."""
        values = self.collecting.values
        if key in values:
            return values[key]
        syncing = self.syncing
        if syncing is not None and key in syncing.values:
            return syncing.values[key]
        return self.store.get(key)

    def index_entry(self, key: bytes) -> bytes | None:
        """Return an index entry as a writer must see it, with the writes in flight."""
        for group in (self.collecting, self.syncing):
            if group is not None and key in group.index_values:
                return group.index_values[key]
        return self.store.get_from("indexes", key)

    def record(self, key: bytes) -> bytes | None:
        """Return a transaction record as a writer must see it, with the writes in flight."""
        records = self.collecting.records
        return records[key] if key in records else self.store.get_from("transactions", key)

    def is_in_flight(self, family: Family, key: bytes) -> bool:
        return any(each and each.writes(family, key) for each in (self.collecting, self.syncing))

    def has_records_in_flight(self) -> bool:
        return bool(self.collecting.records)

    def witness(self, key: bytes) -> Group | None:
        """Return the newest group that writes this item key and is not yet durable."""
        if key in self.collecting.values:
            return self.collecting
        syncing = self.syncing
        return syncing if syncing is not None and key in syncing.values else None

    def stage(self, key: bytes, value: bytes | None, operations: Sequence[Operation]) -> Group:
        """Put one item write, and `operations` with it, into the group that is being collected.

        The caller must ask for `answer_after` the group in the same iteration of the event loop.
        """
        group = self.collecting
        group.values[key] = value
        group.prefixes.add(key[:PREFIX_BYTES])
        group.operations.append(("items", key, value))
        self.room_bytes -= len(value or key)
        if operations:
            group.operations.extend(operations)
            for family, index_key, index_value in operations:
                self.room_bytes -= len(index_value or index_key)
                group.prefixes.add(index_key[:PREFIX_BYTES])
                if family == "indexes":
                    group.index_values[index_key] = index_value
                elif family == "transactions":
                    group.records[index_key] = index_value
        return group

    def stage_together(self, operations: Sequence[Operation]) -> Group:
        """Add writes to the group being collected, so that all become durable or none."""
        self.collecting.take_in(operations, self.open)
        self.room_bytes -= sum(len(value or key) for _, key, value in operations)
        return self.collecting

    def stage_beside(self, operations: Sequence[Operation]) -> Group:
        """Add writes that no read waits for, such as expiries, to the group being collected."""
        self.collecting.operations.extend(operations)
        return self.collecting

    def answer_after(self, group: Group, answer: bytes | DynamoDBError) -> Pending[bytes]:
        """Give `answer` once `group` is durable, because it reveals what the group writes."""
        pending: Pending[bytes] = Pending()
        group.waiters.append((pending, answer))
        if not self._scheduled and self.syncing is None and self.failed is None:
            self._scheduled = True
            self._loop.call_soon(self._commit)
        elif self.failed is not None and group is self.collecting:
            self._refuse_collected()
        return pending if self.watch is None else self.watch.waits(group, pending)

    def room(self) -> Pending[None]:
        """Return a Pending that resolves, in the order of the calls, when a group has room."""
        self._waiting_for_room.append(waiting := Pending[None]())
        self.answer_after(self.collecting, b"")  # A group is committed only if something waits.
        return waiting

    def _renew_room(self) -> None:
        if self._waiting_for_room:
            self._loop.call_soon(self._admit_waiting)  # Until then, new writes queue behind them.
        else:
            self.room_bytes = COLLECTED_BYTES_MAX

    def _admit_waiting(self) -> None:
        self.room_bytes = COLLECTED_BYTES_MAX
        try:
            while self._waiting_for_room and self.room_bytes >= 0:
                self._waiting_for_room.popleft().resolve(None)
        finally:
            if self._waiting_for_room:
                self.answer_after(self.collecting, b"")

    def read_after(self, group: Group, read: Callable[[], bytes]) -> Pending[bytes]:
        """Run `read` once `group`, which is syncing, is durable."""
        pending: Pending[bytes] = Pending()

        def run() -> None:
            try:
                if self.reads_failed:
                    raise InternalServerError(STORAGE_FAILED)
                found = read()
            except Exception as error:  # noqa: BLE001  # The server that waits makes it a 500.
                pending.fail(error)
            else:
                pending.resolve(found)

        group.after.append(run)
        return pending if self.watch is None else self.watch.waits(group, pending)

    def storage_failed(self, error: BaseException, *, reads_too: bool = False) -> None:
        """Refuse all writes after the store has failed, and schedule its reopening.

        With `reads_too`, reads are refused as well, because the store may show unsynced writes.
        """
        self._mark.doubt()
        if isinstance(error, StorageLocked):
            return  # Only one table's key is missing. Other tables can still be written.
        self.reads_failed = self.reads_failed or reads_too
        if self.failed is None:
            logger.error("storage failed, writes are refused until it recovers: %s", error)
            self._loop.call_later(REOPEN_SECONDS, self._reopen)
        self.failed = str(error)
        self._refuse_collected()

    def stamp_mark(self) -> Operation | None:
        """Return the operation that must accompany timestamps stored outside a group, if any."""
        return self._mark.raised()

    async def drain(self) -> None:
        """Wait until every write submitted before this call is durable or refused."""
        group = self.collecting if self.collecting.waiters else self.syncing
        if group is None:
            return
        settled: Pending[None] = Pending()
        group.after.append(partial(settled.resolve, None))
        await settled

    def _commit(self, pauses: Iterator[float] | None = None) -> None:
        """Write what has been collected and have it synced. Called by the event loop."""
        self._scheduled = False
        group = self.collecting
        if self.syncing is not None or not group.waiters:
            return
        self.collecting = Group()
        mark = self._mark.raised()
        if mark is not None:
            group.operations.append(mark)
        is_lone = len(group.waiters) <= INLINE_WRITES_MAX and self._pace.is_quick
        inline = not self._sync or (is_lone and not self.is_shared())
        if pauses is not None:
            SLOW_REQUESTS.note_wait("write_stall", SLOW_REQUESTS.now() - group.waits_since)
        self._pace.begin()
        try:
            taken = self.store.offer(group.operations, sync=inline and self._sync)
        except Exception as error:  # noqa: BLE001  # Whatever it is, the group must get it.
            self.storage_failed(error)
            _refuse(group)
            return
        if not taken:
            self.collecting, self._scheduled = group, True
            if mark is not None:  # It may be too low by the time the store takes the group.
                group.operations.pop()
                self._mark.doubt()
            if pauses is None:
                group.waits_since, pauses = SLOW_REQUESTS.now(), stall_pauses()
            self._loop.call_later(next(pauses), self._commit, pauses)
            return
        self._renew_room()
        for tell in self.on_written:
            tell(group)
        if inline:
            self._pace.end()
            # Writes that these answers cause are committed in a later iteration, like any others.
            group.answer()
            _read(group)
            return
        self.syncing = group
        self.times.begin()
        self._thread.begin()

    def _synced(self, error: BaseException | None) -> None:
        group = self.syncing
        assert group is not None
        self._pace.end()
        self.times.end()
        self.syncing = None
        if error is not None:
            self.storage_failed(error, reads_too=True)
            _refuse(group)
            return
        # Reads that waited come first: the next group's writes, not durable yet, must not be seen.
        _read(group)
        # The next group is written an iteration later, so that requests which arrived meanwhile
        # join it. Fewer and larger groups gain more than a disk that never rests.
        if self.collecting.waiters and self.failed is None and not self._scheduled:
            self._scheduled = True
            self._loop.call_soon(self._commit)
        group.answer()

    def _refuse_collected(self) -> None:
        group, self.collecting = self.collecting, Group()
        self._renew_room()
        _refuse(group)

    def _reopen(self) -> None:
        """Try to reopen the store. RocksDB's log then decides which writes have survived.

        Replaying the log blocks the event loop, but no request could be served meanwhile anyway.
        """
        try:
            if self.syncing is not None:
                raise StorageFailed("a sync is still under way")
            self.store.reopen()
            self.reopenings += 1
            for tell in self.on_reopened:
                tell()
            self.store.write([("meta", b"probe", b"")], sync=True)
        except Exception as error:  # noqa: BLE001  # Whatever it is, there must be a next try.
            if str(error) != self.failed:
                logger.error("storage has not recovered: %s", error)
            self.failed = str(error)
            self._loop.call_later(REOPEN_SECONDS, self._reopen)
            return
        logger.warning("storage has recovered, writes are taken again")
        self.failed = None
        self.reads_failed = False

    def close(self) -> None:
        """End the sync thread."""
        self._thread.close()


def _refuse(group: Group) -> None:
    group.answer(InternalServerError(STORAGE_FAILED))
    _read(group)


def _read(group: Group) -> None:
    """Run the reads that waited for a group. Each handles its own errors."""
    for read in group.after:
        read()
