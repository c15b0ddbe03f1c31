"""Handles INDEX_WRITE: stores a batch of entries in a partition of a global index.

The index's leader compares each entry with what is stored or in flight under its key, and logs it
only if it is newer (`index_feeder.py` has the argument). Invariant: if any entry is outside the
range, nothing of the batch is written.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from stator_core.engine.full_disk import check_following_write
from stator_core.engine.partitions.partition import NOTHING
from stator_core.errors import InternalServerError
from stator_core.model.feeds import index_entries
from stator_core.model.feeds.index_entries import BATCH_SECONDS_MAX, TOMBSTONE_SECONDS, IndexEntry
from stator_core.model.tables.table import Table
from stator_node.engine.commit.raft_commit import RaftCommit
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS, STORAGE_FAILED, for_client
from stator_node.engine.disk_reads.store_reads import DiskReads
from stator_node.engine.operations.items import Answer
from stator_node.engine.operations.key_guard import KeyGuard
from stator_node.interfaces import Clock, Family, Operation
from stator_node.pending import as_pending

assert BATCH_SECONDS_MAX < TOMBSTONE_SECONDS, "an older batch might miss a tombstone"
READ_FAMILIES: tuple[Family, ...] = ("items", "indexes")  # of an entry, and of its tombstone
TOO_LATE = "The entries were on their way for too long, or the clocks of two pods differ by far."


class IndexWrites:
    """Stores entries for one replica."""

    def __init__(
        self,
        table: Table,
        guard: KeyGuard,
        commit: RaftCommit,
        clock: Clock,
        disk_reads: DiskReads,
        on_entries: Callable[[Sequence[IndexEntry]], None] = lambda _: None,
    ) -> None:
        """`on_entries` is called with each batch before any of it is evaluated."""
        self._on_entries = on_entries
        self._disk = disk_reads
        self._table = table
        self._guard = guard
        self._commit = commit
        self._clock = clock

    def write(self, body: bytes) -> Answer:
        """Store a batch. Raises BatchRefused, OutsideRange, DynamoDBError."""
        sent_at, entries = index_entries.decode_batch(body)
        # The tombstone that should stop an entry this old may have been swept.
        if self._clock.now() - sent_at / 1000 > BATCH_SECONDS_MAX:
            raise InternalServerError(TOO_LATE)
        if self._commit.failed is not None:
            raise InternalServerError(STORAGE_FAILED)
        check_following_write(self._commit.space)
        if self._disk.is_checking:
            self._disk.need([(family, each.key) for each in entries for family in READ_FAMILIES])
        for entry in entries:
            self._guard.check(entry.key)
        self._on_entries(entries)
        commit = self._commit
        in_flight = False
        try:
            for entry in entries:
                key = entry.key
                there = commit.item(key), commit.index_entry(key)
                writes = index_entries.resolve(entry, *there, self._clock.now())
                if writes is None:
                    # The newer write may be in flight and may yet be lost, so wait for it too.
                    in_flight = in_flight or commit.group_of(key) is not None
                    continue
                (_, _, value), *beside = writes
                operations: list[Operation] = [*beside]
                commit.stage(key, value, operations)
                in_flight = True
        except STORAGE_ERRORS as error:
            raise for_client(error, (self._table,)) from None
        if not in_flight:
            return as_pending(NOTHING)
        # Groups are applied in order, so the whole batch is applied when the newest group is.
        return commit.answer_after(commit.collecting, NOTHING)
