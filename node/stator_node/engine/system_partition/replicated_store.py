"""The leading supervisor's control store: a local copy, whose writes are replicated afterwards.

A write changes the copy at once and joins a batch for the system partition, so features use it like
any `ItemStore`. Whatever leaves the control role first waits for `committed` or `confirm`.

Invariants: batches are committed in order, one at a time, and a write is never divided. So the
system partition holds what the copy held at some earlier moment, as a disk does after a crash.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Final

from stator_core.engine.system_partition import records
from stator_core.engine.system_partition.head import Head
from stator_core.engine.system_partition.records import Section
from stator_core.model.formats.entry_format import StoredWrite
from stator_node import periodic
from stator_node.engine.commit.raft_commit import size_of
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.system_partition.client import AWAY, StoreAway, SystemClient
from stator_node.interfaces import Cursor, Family, ItemStore, Operation, StorageFailed
from stator_node.pending import rest, wait_until_set

logger = logging.getLogger(__name__)

RENEW_SECONDS: Final = 0.5
AGAIN_SECONDS: Final = 0.1
WAIT_SECONDS: Final = 4.0  # for a batch's commit
BATCH_BYTES: Final = 1024 * 1024  # beyond this, the next write begins a new batch
WRITE_BYTES_MAX: Final = 14 * 1024 * 1024  # with a full batch it still fits into a frame
DELETIONS_MAX: Final = 1_000  # in one write
BATCHES_OFFERED_MAX: Final = 8  # with more in the queue, `offer` refuses
REPLACED: Final = "another supervisor leads"


def stored_write(name: bytes, record: bytes | None, pool_key: PoolKey) -> StoredWrite:
    """Return a record as the system partition holds it."""
    key = records.stored_key(name)
    if record is not None and records.section_of(name) is Section.ACCOUNT:
        record = pool_key.seal(name, record)
    return "items", key, None if record is None else records.stored_value(key, record)


@dataclass(slots=True)
class _Batch:
    """Writes that are committed together. A batch without writes only renews the lease."""

    writes: list[StoredWrite] = field(default_factory=list)
    size: int = 0
    is_sent: bool = False
    is_committed: bool = False
    ended: asyncio.Event = field(default_factory=asyncio.Event)


class ReplicatedStore:
    """An `interfaces.ItemStore` of the family "meta", for one epoch. Start `run` as a task."""

    def __init__(
        self, copy: ItemStore, client: SystemClient, head: Head, pool_key: PoolKey
    ) -> None:
        """`copy` must hold the system partition's records at `head`. The minutes may follow."""
        self._copy = copy
        self._client = client
        self._pool_key = pool_key
        self.epoch = head.epoch
        self._revision = head.revision
        self._batches: deque[_Batch] = deque()
        self._needed: _Batch | None = None  # the last batch with a synced write
        self._news = asyncio.Event()
        self._is_failing = False
        self._has_ended = False
        self.synced_writes = 0
        self.disk_reads: object = None
        self.renew_seconds = RENEW_SECONDS
        self.on_copy_failed: Callable[[StorageFailed], None] = lambda _: None
        self.has_minutes = asyncio.Event()
        # Not `copy.get` itself: that would keep the database open, which then cannot be reopened.
        self.get: Callable[[bytes], bytes | None] = partial(copy.get_from, "items")
        self.scratch_cipher = getattr(copy, "scratch_cipher", None)  # of an encrypted directory

    def get_from(self, family: Family, key: bytes) -> bytes | None:
        return self._copy.get_from(family, key)

    def cursor(self, family: Family, start: bytes, end: bytes, *, reverse: bool = False) -> Cursor:
        return self._copy.cursor(family, start, end, reverse=reverse)

    def write(self, operations: Sequence[Operation], *, sync: bool) -> None:
        """Write to the copy, and queue for replication. After StorageFailed nothing was done."""
        if (why := self.why_away()) is not None:
            raise StoreAway(why)
        assert all(family == "meta" for family, _, _ in operations)
        writes = [stored_write(name, record, self._pool_key) for _, name, record in operations]
        if (size := size_of(writes)) > WRITE_BYTES_MAX:
            raise StorageFailed(f"a write of {size} bytes; the limit is {WRITE_BYTES_MAX}")
        try:
            self._copy.write(operations, sync=False)
        except StorageFailed as error:
            self.on_copy_failed(error)
            raise
        batch = self._open_batch()
        batch.writes += writes
        batch.size += size
        if sync:
            self._needed = batch
            self.synced_writes += 1

    def offer(self, operations: Sequence[Operation], *, sync: bool) -> bool:
        is_behind = len(self._batches) > BATCHES_OFFERED_MAX or not self.has_minutes.is_set()
        if is_behind or self.why_away() is not None:
            return False
        self.write(operations, sync=sync)
        return True

    def delete_range(self, family: Family, start: bytes, end: bytes) -> None:
        """Delete key by key, because the system partition stores them in another order."""
        keys = [key for key, _ in self.cursor(family, start, end)]
        for at in range(0, len(keys), DELETIONS_MAX):
            self.write([(family, key, None) for key in keys[at : at + DELETIONS_MAX]], sync=False)

    def sync(self) -> None:
        self.write((), sync=True)

    def reopen(self) -> None:
        self._copy.reopen()

    def close(self) -> None:
        """Refuse further writes and fail all waiters. Their batches may still be committed."""
        self._has_ended = True
        for batch in self._batches:
            batch.ended.set()

    def why_away(self) -> str | None:
        """Return why no write is accepted now, or None."""
        if self._has_ended:
            return REPLACED
        return AWAY if self._is_failing or not self._client.has_majority() else None

    @property
    def is_committed(self) -> bool:
        """Whether every synced write is committed."""
        return self._needed is None or self._needed.is_committed

    async def committed(self) -> None:
        """Wait until all synced writes so far are committed. Raises StoreAway."""
        if self._needed is not None:
            await self._wait_for(self._needed)

    async def confirm(self) -> None:
        """Wait for all writes so far, then for proof that the epoch leads. Raises StoreAway."""
        if (why := self.why_away()) is not None:
            raise StoreAway(why)
        # An unsent batch: the answer to one sent earlier could predate another's claim.
        await self._wait_for(self._open_batch())

    async def run(self) -> None:
        """Send batches and renew the lease, until another supervisor leads."""
        try:
            while not self._has_ended:
                if not self._batches:
                    await rest(self._news, periodic.seconds_to_tick(self.renew_seconds))
                batch = self._batches[0] if self._batches else self._open_batch()
                self._news.clear()
                head = await self._send(batch)
                if head.epoch != self.epoch or head.revision != self._revision:
                    logger.warning("%s leads now, with epoch %d", head.supervisor, head.epoch)
                    return
                batch.is_committed = True
                self._batches.popleft().ended.set()
        finally:
            self.close()

    async def _send(self, batch: _Batch) -> Head:
        """Send a batch until it is answered. Its revision makes a repeat harmless."""
        assert batch is self._batches[0] and not batch.is_sent, "batches go in order, one at a time"
        batch.is_sent = True
        self._revision += bool(batch.writes)
        while True:
            try:
                if batch.writes:
                    head = await self._client.write(self.epoch, self._revision, batch.writes)
                else:
                    head = (await self._client.lease(self.epoch)).head
            except StoreAway as error:
                if not self._is_failing:
                    logger.error("%s; nothing can be changed until they are back", error)
                self._is_failing = True
                await asyncio.sleep(AGAIN_SECONDS)
            else:
                if self._is_failing:
                    logger.info("the control store answers again")
                self._is_failing = False
                return head

    def _open_batch(self) -> _Batch:
        last = self._batches[-1] if self._batches else None
        if last is None or last.is_sent or last.size > BATCH_BYTES:
            self._batches.append(last := _Batch())
            self._news.set()
        return last

    async def _wait_for(self, batch: _Batch) -> None:
        waited = seconds = WAIT_SECONDS
        while not await wait_until_set(batch.ended, seconds):
            if (seconds := WAIT_SECONDS + self._client.grace_seconds() - waited) < AGAIN_SECONDS:
                raise StoreAway(AWAY)
            waited += seconds
        if not batch.is_committed:
            raise StoreAway(REPLACED)
