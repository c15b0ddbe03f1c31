"""Syncs the batches of all partitions of a pod together, one sync at a time.

Everything that arrives within two iterations of the event loop, or during a sync, shares one batch.
A pod with little to do spares those iterations by `begin_now`. Syncs run in a thread, where RocksDB
releases the interpreter lock, because a loop that waited for a slow disk would miss heartbeats and
lose its leaderships.

Invariants: batches become durable in order. Each callback is called once, after those of earlier
batches. After a failure no later batch is reported durable, and the pod must be restarted.

No sync waits for a fixed moment. Syncing every 5 ms needed a third of the syncs, but more than
doubled the p99, and saved no CPU time, since most of the cost is for each entry. Holding proposals
back does not help either, because they go to different followers.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence

from stator_node import machine
from stator_node.engine.commit.sync_thread import SyncThread
from stator_node.engine.commit.sync_times import SyncTimes
from stator_node.interfaces import ItemStore, Operation, StorageFailed

logger = logging.getLogger(__name__)

Done = Callable[[], None]


class SyncLoop:
    """Makes batches durable one after the other."""

    def __init__(
        self,
        store: ItemStore,
        loop: asyncio.AbstractEventLoop,
        failed: Callable[[StorageFailed], None],
        thread: type[SyncThread] = SyncThread,
    ) -> None:
        """`failed` is called once, when the disk refuses a write or a sync."""
        self._store = store
        self._loop = loop
        self._failed = failed
        self._operations: list[Operation] = []
        self._waiting: list[Done] = []
        self._syncing: list[Done] | None = None
        self._scheduled = False
        self._broken = False
        self.times = SyncTimes(self._now)
        self.on_synced: Done = lambda: None  # Called after the callbacks of each sync.
        self._thread = machine.part(thread)(self._sync, loop, self._synced)

    def append(self, operations: Sequence[Operation], done: Done) -> None:
        """Write `operations`; call `done` when they are durable."""
        if self._broken:
            return
        self._operations += operations
        self._waiting.append(done)
        if not self._scheduled and self._syncing is None:
            self._scheduled = True
            self._loop.call_soon(self._loop.call_soon, self.begin_now)

    def expect_begin(self) -> None:
        """Schedule nothing for the next batches, because the caller will call `begin_now`."""
        self._scheduled = True

    def begin_now(self) -> None:
        """Begin to sync what waits, unless a sync is under way."""
        self._scheduled = False
        if self._syncing is None and self._waiting and not self._broken:
            self._begin()

    def write_now(self, operations: Sequence[Operation]) -> None:
        """Write so that readers see it at once, and sync soon. Raises StorageFailed.

        The event loop does not wait for the disk, which may hang. No later write becomes durable
        before this one.
        """
        self._store.write(operations, sync=False)
        self.append((), lambda: None)

    def write_queued(self) -> None:
        """Write the batches that wait, so that no later write becomes durable before them."""
        self._waiting = self._write()

    async def durable(self) -> None:
        """Return when all that was written so far is durable."""
        synced = asyncio.Event()
        self.append((), synced.set)
        await synced.wait()

    def probe(self, done: Done) -> None:
        """Call `done` once the disk has made a small write durable."""
        self.append([("meta", b"probe", b"")], done)

    def close(self) -> None:
        """End the sync thread."""
        self._thread.close()

    def _begin(self) -> None:
        """Write what waits, and have a thread sync it."""
        waiting = self._write()
        if waiting:
            self._syncing = waiting
            self.times.begin()
            self._thread.begin()

    def _now(self) -> float:
        return self._loop.time()

    def _sync(self) -> None:
        self._store.sync()

    def _write(self) -> list[Done]:
        """Write the collected batch. Return its callbacks, or none if the disk refuses."""
        operations, self._operations = self._operations, []
        waiting, self._waiting = self._waiting, []
        try:
            self._store.write(operations, sync=False)
        except Exception as error:  # noqa: BLE001  # Whatever it is, this batch is missing.
            self._break(error)
            return []
        return waiting

    def _synced(self, error: BaseException | None) -> None:
        waiting, self._syncing = self._syncing, None
        assert waiting is not None
        self.times.end()
        if error is not None:
            self._break(error)
            return
        if self._waiting:
            self._begin()  # The next sync runs while these callbacks do.
        self._notify(waiting)
        self.on_synced()

    def _notify(self, waiting: list[Done]) -> None:
        for done in waiting:
            try:
                done()
            except StorageFailed as error:
                # The callback's own write is missing now.
                self._break(error)
            except Exception:
                # One partition's failure must not keep the others waiting for ever.
                logger.exception("a partition could not go on after its sync")

    def _break(self, error: BaseException) -> None:
        if self._broken:
            return
        logger.error("the disk refuses: %s", error)
        self._broken = True
        self._waiting.clear()
        self._operations.clear()
        self._failed(error if isinstance(error, StorageFailed) else StorageFailed(repr(error)))
