"""A pod's item store, which queues writes so that the event loop never waits for the disk.

rocksdict holds the GIL during a write, in any thread, so a write that waits stops heartbeats,
leases and probes. A write can wait in two places. One is the log file, so here the log is a buffer
that the sync writes out. The other is RocksDB itself, while flushes are behind or that buffer is
being written. The batch then joins a queue, which reads consult and the next sync empties.

The queue needs no bound, because entries are applied and snapshots received no faster than syncs
end. Invariants: batches reach the database whole and in order; reads show all that was written; a
crash may lose writes that no sync has covered, but only the newest ones.
"""

from __future__ import annotations

import heapq
import itertools
import logging
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from functools import partial

from stator_node.engine.commit.sync_pace import stall_pauses
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.interfaces import FAMILIES, Family, Operation, SeekingCursor, StorageFailed
from stator_node.memory import MemoryCursor, WalkCursor

logger = logging.getLogger(__name__)


class Overlay:
    """The effect of the queued writes on one family. It stays true as they reach the database."""

    def __init__(self) -> None:
        self.values: dict[bytes, bytes | None] = {}  # newer than every range in `deleted`
        self.deleted: list[tuple[bytes, bytes]] = []

    def delete_range(self, start: bytes, end: bytes) -> None:
        self.values = {key: value for key, value in self.values.items() if not start <= key < end}
        self.deleted.append((start, end))

    def hides(self, key: bytes) -> bool:
        """Return whether a queued write replaces what the database has under this key."""
        if key in self.values:
            return True
        return bool(self.deleted) and any(start <= key < end for start, end in self.deleted)

    def undeleted(self, start: bytes, end: bytes) -> Iterator[tuple[bytes, bytes]]:
        """Yield the parts of a range that no queued deletion covers, in order."""
        for low, high in sorted(self.deleted):
            if start < min(low, end):
                yield start, min(low, end)
            start = max(start, high)
        if start < end:
            yield start, end


class QueuedStore:
    """An `interfaces.ItemStore` for one event loop; `sync` alone may be called by a thread."""

    def __init__(self, store: RocksItemStore) -> None:
        """`store` is opened with `buffered_log`, and closed with this one."""
        self._store = self.database = store
        self._turn = threading.Lock()  # held by whoever writes to the database, or syncs it
        self._queue: deque[Callable[[], bool]] = deque()  # each offers its write
        self._overlays = {family: Overlay() for family in FAMILIES}  # the event loop's alone
        self.has_unsynced = False
        self.disk_reads: object = None
        self.get: Callable[[bytes], bytes | None] = self._get

    @property
    def is_queueing(self) -> bool:
        """Whether writes are waiting for the disk. A writer that no sync paces must wait too."""
        return bool(self._queue)

    def has_queued(self, family: Family, start: bytes, end: bytes) -> bool:
        """Return whether a write to [start, end) may not have reached the database yet."""
        overlay = self._overlays[family]
        return bool(self._queue) and (
            any(start <= key < end for key in overlay.values)
            or any(low < end and start < high for low, high in overlay.deleted)
        )

    def _get(self, key: bytes) -> bytes | None:
        if self._queue and (overlay := self._overlays["items"]).hides(key):
            return overlay.values.get(key)
        return self._store.get(key)

    def get_from(self, family: Family, key: bytes) -> bytes | None:
        """Return the value of a key of any family, or None. Raises StorageFailed."""
        if self._queue and (overlay := self._overlays[family]).hides(key):
            return overlay.values.get(key)
        return self._store.get_from(family, key)

    def cursor(
        self, family: Family, start: bytes, end: bytes, *, reverse: bool = False
    ) -> SeekingCursor:
        """Return a scan of the entries with start <= key < end, as of now. Raises StorageFailed."""
        if self._queue:
            overlay = self._overlays[family]
            newer = {key: value for key, value in overlay.values.items() if start <= key < end}
            if newer or overlay.deleted:
                ranges = sorted(overlay.undeleted(start, end), reverse=reverse)
                stored = [self._store.cursor(family, *each, reverse=reverse) for each in ranges]
                return MergedCursor(stored, newer, reverse=reverse)
        return self._store.cursor(family, start, end, reverse=reverse)

    def write(self, operations: Sequence[Operation], *, sync: bool) -> None:
        """Apply a batch atomically; only with `sync` does it wait. Raises StorageFailed."""
        if not self._submit(partial(self._store.offer, tuple(operations), sync=False)):
            overlays = self._overlays
            for family, key, value in operations:
                overlays[family].values[key] = value
        if sync:
            self.sync()

    def offer(self, operations: Sequence[Operation], *, sync: bool) -> bool:
        """Write a batch and return True, since the queue takes everything."""
        self.write(operations, sync=sync)
        return True

    def delete_range(self, family: Family, start: bytes, end: bytes) -> None:
        """Delete every key in [start, end); durable with the next sync. Raises StorageFailed."""
        if not self._submit(partial(self._store.offer_deletion, family, start, end)):
            self._overlays[family].delete_range(start, end)

    def sync(self) -> None:
        """Make everything written so far durable. Releases the interpreter while it waits."""
        with self._turn:
            self.has_unsynced = False
            pauses, waiting = stall_pauses(), len(self._queue)
            while not self._empty_queue():
                if len(self._queue) < waiting:
                    pauses = stall_pauses()
                waiting = len(self._queue)
                time.sleep(next(pauses))
            self._store.sync()

    def sync_written(self) -> None:
        """Sync what the database has, for a second thread. The queue is left to `sync`."""
        with self._turn:
            self._store.sync()

    def flush(self) -> None:
        """Move everything written so far into table files. Raises StorageFailed."""
        self.sync()
        self._store.flush()

    def reopen(self) -> None:
        """Drop the queue, and reopen with what the disk holds. Raises StorageFailed."""
        with self._turn:
            self._queue.clear()
            self._store.reopen()

    def close(self) -> None:
        """Write what is queued, if the disk takes it, and close the database."""
        try:
            self.sync()
        except StorageFailed as error:
            logger.warning("the database is closed without its last writes: %s", error)
        self._store.close()

    def _submit(self, offer: Callable[[], bool]) -> bool:
        """Try a write now. Return False if it is queued: the caller then adds it to the overlay."""
        if self._turn.acquire(False):
            try:
                if self._empty_queue() and offer():
                    self.has_unsynced = True
                    return True
            finally:
                self._turn.release()
        if not self._queue:
            # The overlays are from an earlier queue, and may hide writes that went in directly.
            for overlay in self._overlays.values():
                overlay.values.clear()
                overlay.deleted.clear()
        self._queue.append(offer)
        self.has_unsynced = True
        return False

    def _empty_queue(self) -> bool:
        """Write the queued batches. Return False if the database takes no more for now.

        A batch leaves the queue only after it is written, so that reads never miss it.
        """
        queue = self._queue
        while queue:
            if not queue[0]():
                return False
            queue.popleft()
        return True


class MergedCursor(WalkCursor):
    """An `interfaces.SeekingCursor` over stored entries, with newer puts and deletes applied."""

    def __init__(
        self, stored: list[SeekingCursor], newer: dict[bytes, bytes | None], *, reverse: bool
    ) -> None:
        self._stored = stored
        self._newer = newer
        self._reverse = reverse
        puts = {key: value for key, value in sorted(newer.items()) if value is not None}
        self._puts = MemoryCursor(list(puts), list(puts.values()), reverse=reverse)
        super().__init__(self._merged())

    def seek(self, key: bytes) -> None:
        for each in self._stored:
            each.seek(key)
        self._puts.seek(key)
        self._rest = self._merged()

    def _merged(self) -> Iterator[tuple[bytes, bytes]]:
        newer = self._newer
        kept = filter(lambda entry: entry[0] not in newer, itertools.chain(*self._stored))
        return iter(heapq.merge(kept, self._puts, reverse=self._reverse))
