"""Answers a check's requests at a partition's leader, in the slices of the scheduler."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from typing import Final, Protocol

from stator_core.engine.full_disk import check_following_write
from stator_core.engine.partitions.state import FeedCursor
from stator_core.engine.scheduling import WorkClass
from stator_core.errors import ServiceUnavailable
from stator_core.features.checks import entries
from stator_core.features.checks.entries import UNREADABLE, Observation, from_rows, to_rows
from stator_core.features.checks.spans import Reached, Span
from stator_core.json_types import Members
from stator_core.model.feeds.index_entries import IndexEntry, read_tombstone
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.transaction_format import TOMBSTONE
from stator_core.model.keys.key_format import hash_of
from stator_core.model.replicas.versions import version_of
from stator_core.model.sizes import LARGE_VALUE_BYTES
from stator_core.model.tables.table import Index, Table
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.disk_reads import background
from stator_node.engine.disk_reads.misses import PointRead, Walk
from stator_node.engine.feeds.feed_reading import last_stamp
from stator_node.features.checks.calls import Calls, Scanned, Verb, index_of
from stator_node.interfaces import Family
from stator_node.pending import Pending
from stator_node.scheduler import Batches, running_scheduler

STEP_SECONDS_MAX: Final = 4.0  # less than a caller waits, so that its retries do not pile up
RUN_ENTRIES: Final = 8  # loaded from the disk together
SCANNED_BYTES_MAX: Final = 2 << 20
KEY_BYTES_MAX: Final = 64 << 10  # of the rows of one scan
REWRITTEN_BYTES_MAX: Final = 256 << 10  # in one batch


class Partition(Protocol):
    """A partition under one leadership, or in one process a table with all its indexes."""

    executor: ItemExecutor
    partition_id: int

    def table(self) -> Table: ...

    def bounds(self, key: bytes) -> tuple[bytes, bytes]:
        """Return the held range of stored keys around `key`. Raises if it is not served here."""

    def cursor(self, consumer: str) -> FeedCursor | None:
        """Return how far a consumer of its feed is, or None if there is no such consumer."""

    async def deliver(self, written: list[IndexEntry]) -> None:
        """Send entries to their global indexes, as the feed does."""


class Steps:
    """Answers one request. Anything may change while it waits, so each read asks for `bounds`."""

    def __init__(self, partition: Partition, calls: Calls) -> None:
        self._partition = partition
        self._calls = calls
        self._table = partition.table()
        self._executor = partition.executor
        self._commit = partition.executor.commit
        self._store = partition.executor.store
        self._scheduler = running_scheduler()
        self._has_read_large = False

    async def answer(self, verb: Verb, body: Members) -> Members:
        """Answer one request of a check.

        Raises DynamoDBError, Damaged, StorageFailed, and what `Partition.bounds` raises.
        """
        of_rows = {
            "read_entries": self.read_entries,
            "read_items": self.read_items,
            "verify": self.verify,
            "reset": self.reset,
            "rewrite": self.rewrite,
        }
        try:
            async with asyncio.timeout(STEP_SECONDS_MAX):
                if verb == "delivered":
                    key = bytes.fromhex(body["key"])
                    return await self.delivered(key, body["consumers"], body["mark"])
                if verb == "scan":
                    span = Span.from_row(body["span"])
                    return (await self.scan(span, body["indexes"], body["limit"])).to_json()
                await self._give_way()
                return {"rows": to_rows(await of_rows[verb](from_rows(body["rows"])) or ())}
        except TimeoutError:
            text = f"Partition {self._partition.partition_id} is too busy, or its disk is too slow"
            raise ServiceUnavailable(text) from None

    async def scan(self, span: Span, identifiers: Sequence[int], limit: int) -> Scanned:
        """Compare the first items or entries of a span, and return the suspect entries."""
        table, calls = self._table, self._calls
        indexes = [index_of(table, each) for each in identifiers if span.kind == "items"]

        def rows_of(key: bytes, stored: bytes) -> list[Observation]:
            if span.kind == "items":
                return [*entries.expected(table, indexes, key, stored)]
            if span.kind == "region":
                return [entries.observe(key, stored)]
            is_checked = entries.index_identifier(table, key) in identifiers
            return [self._observe(self._index(key), key, stored)] if is_checked else []

        batches = Batches(WorkClass.HOUSEKEEPING, self._scheduler.clients)
        batches.begin()
        rows, compared, reached = await self._walk(span, limit, rows_of)
        if span.kind == "items":
            wanted = {each.key: each.digest for each in rows}
            seen = await calls.at_keys(table, "read_entries", rows)
            rows = [each for each in seen if each.digest != wanted[each.key]]
        if span.kind != "region":
            rows = await calls.at_items(table, "verify", rows)
        await batches.give_way()  # Beside clients it pauses, since it loads other nodes too.
        return Scanned(rows, compared, reached)

    async def _walk(
        self, span: Span, limit: int, rows_of: Callable[[bytes, bytes], list[Observation]]
    ) -> Scanned:
        rows: list[Observation] = []
        position, first, count, size, key_bytes = span.start, b"", 0, 0, 0
        while True:
            await background.load_range(self._store, span.family, position, self._end(span))
            await self._give_way()
            if position >= (end := self._end(span)):
                return Scanned(rows, count, Reached(position))
            if not (found := self._store.cursor(span.family, position, end).take(RUN_ENTRIES)):
                return Scanned(rows, count, Reached(end))
            for key, stored in found:
                self._note_size(stored)
                await self._give_way()
                rows += (more := rows_of(key, stored))
                position, first = key + b"\0", first or key
                count, size = count + (len(more) or 1), size + len(stored)
                key_bytes += sum([len(each.key) for each in more])
                if count >= limit or size >= SCANNED_BYTES_MAX or key_bytes >= KEY_BYTES_MAX:
                    tail = await self._tail(span, first, key)
                    return Scanned(rows, count, Reached(position, tail))

    def _end(self, span: Span) -> bytes:
        return min(span.end, self._partition.bounds(span.start)[1])

    async def _tail(self, span: Span, first: bytes, last: bytes) -> bytes:
        """Return `Reached.tail` for a step that has read from `first` to `last`."""
        if last >= (end := span.collection_end(first)):
            return b""
        await background.load(self._store, (), [Walk(span.family, last, end, True, 1)])
        if end > self._end(span):
            return b""
        found = self._store.cursor(span.family, last, end, reverse=True).take(1)
        return (found[0][0] if found else last) + b"\0"

    async def read_entries(self, rows: list[Observation]) -> list[Observation]:
        return [self._entry(row.key) async for row, _ in self._loaded(rows, self._entry_reads)]

    async def read_items(self, rows: list[Observation]) -> list[Observation]:
        """Observe items of a global table. A deleted one has the timestamp of its tombstone."""

        def reads(key: bytes) -> list[PointRead]:
            return [("items", key), ("transactions", TOMBSTONE + key)]

        def item(key: bytes) -> Observation:
            if (stored := self._note_size(self._store.get(key))) is not None:
                return entries.observe(key, stored)
            return Observation(key, stamp=version_of(key, None, self._commit.record)[0])

        return [item(key) async for _, key in self._loaded(rows, reads)]

    async def verify(self, rows: list[Observation]) -> list[Observation]:
        """Return those of the observed entries that differ from their items, with their faults."""
        suspects = []
        async for row, key in self._loaded(rows, self._item_reads):
            index, stored = self._index(row.key), self._note_size(self._store.get(key))
            wanted = [*entries.expected(self._table, [index], key, stored)] if stored else []
            if entries.fault_of(row, wanted):
                seen = row if self._is_fed(index) else self._entry(row.key)
                if fault := entries.fault_of(seen, wanted):
                    suspects.append(seen._replace(fault=fault))
        return suspects

    async def delivered(self, key: bytes, consumers: list[str], mark: list[int] | None) -> Members:
        """Say whether the consumers have passed `mark`. A new mark is the feed's present end.

        A strong table's Regions are no consumers. Asked for none, it applies their shared log.
        """
        partition, own = self._partition, self._partition.partition_id
        if self._table.strong and not consumers:
            await self._executor.strong_items.catch_up(self._table)
        start, _ = partition.bounds(key)
        cursors = [it for it in map(partition.cursor, consumers) if it and it.filled is None]
        is_delivered = len(cursors) == len(consumers)
        if cursors and is_delivered:
            slowest = min(each.delivered for each in cursors)
            if mark is None or mark[0] != own:
                mark = [own, last_stamp(self._store, own, slowest) or 0]
            is_delivered = slowest >= mark[1]
        return {"start": hash_of(start), "mark": mark, "is_delivered": is_delivered}

    async def reset(self, rows: list[Observation]) -> None:
        """Lower the timestamps of wrong entries that are still as observed, so a repair wins."""
        commit, batch = self._commit, _Batch(self._partition)
        fed = [each for each in rows if each.stamp and self._is_fed(self._index(each.key))]
        async for row, key in self._loaded(fed, self._entry_reads):
            value = None
            if not commit.is_in_flight("items", key) and self._entry(key).stamp == row.stamp:
                if (stored := commit.item(key)) is not None:
                    value = entries.restamped(key, stored, 0)
                commit.stage(key, value, [("indexes", key, None)])
            await batch.add(value)
        await batch.finish()

    async def rewrite(self, rows: list[Observation]) -> None:
        """Write these entries again, from their items as they are now."""
        commit, executor, batch = self._commit, self._executor, _Batch(self._partition)
        async for row, key in self._loaded(rows, self._item_reads):
            # The index may have been deleted meanwhile, and its entry would then stay for good.
            table, stamp = self._partition.table(), executor.write_view().stamp()
            index = index_of(table, entries.index_identifier(table, row.key))
            item = key, self._note_size(commit.item(key))
            entry = entries.corrected(table, index, row.key, item, stamp)
            if self._is_fed(index):
                batch.fed.append(entry)
            else:
                commit.stage_together([(_family_of(index), entry.key, entry.value)])
                # This has the index counted again.
                executor.writes[table.identifier] = executor.writes.get(table.identifier, 0) + 1
            await batch.add(entry.value)
        await batch.finish()

    async def _loaded(
        self, rows: list[Observation], reads_of: Callable[[bytes], list[PointRead]]
    ) -> AsyncIterator[tuple[Observation, bytes]]:
        """Yield each row with the key of its first read, in a slice, once that can be read here."""
        for at in range(0, len(rows), RUN_ENTRIES):
            await self._give_way()
            run = [(row, reads_of(row.key)) for row in rows[at : at + RUN_ENTRIES]]
            await background.load(self._store, (read for _, reads in run for read in reads))
            for row, reads in run:
                await self._give_way()
                self._partition.bounds(key := reads[0][1])
                yield row, key

    async def _give_way(self) -> None:
        if self._has_read_large:
            self._has_read_large = False
            await self._scheduler.long_step()
        await self._scheduler.give_way(WorkClass.HOUSEKEEPING)

    def _note_size(self, stored: bytes | None) -> bytes | None:
        self._has_read_large |= stored is not None and len(stored) > LARGE_VALUE_BYTES
        return stored

    def _entry_reads(self, key: bytes) -> list[PointRead]:
        if self._is_fed(index := self._index(key)):
            return [("items", key), ("indexes", key)]
        return [(_family_of(index), key)]

    def _item_reads(self, key: bytes) -> list[PointRead]:
        return [("items", entries.item_key_of(self._table, self._index(key), key))]

    def _entry(self, key: bytes) -> Observation:
        index = self._index(key)
        if (stored := self._note_size(self._store.get_from(_family_of(index), key))) is not None:
            return self._observe(index, key, stored)
        tombstone = self._store.get_from("indexes", key) if self._is_fed(index) else None
        return Observation(key, stamp=read_tombstone(key, tombstone).stamp if tombstone else 0)

    def _observe(self, index: Index, key: bytes, stored: bytes) -> Observation:
        try:
            return entries.observe(key, stored)
        except Damaged:
            if self._is_fed(index):
                raise  # Its timestamp is unknown, so the replica must be rebuilt.
            return Observation(key, UNREADABLE)

    def _index(self, entry_key: bytes) -> Index:
        return index_of(self._table, entries.index_identifier(self._table, entry_key))

    def _is_fed(self, index: Index) -> bool:
        """Return whether the index follows the feed, instead of being written with its items."""
        return index.is_global and self._executor.view.feeds_indexes


class _Batch:
    """The repairs under way. Entries in `fed` go to their indexes once all is committed."""

    def __init__(self, partition: Partition) -> None:
        check_following_write(partition.executor.commit.space)
        self.fed: list[IndexEntry] = []
        self._partition = partition
        self._commits: list[Pending[bytes]] = []
        self._size = 0

    async def add(self, value: bytes | None) -> None:
        """Add a repair to the batch.

        Call it in the step of the repair's read, because its group then fails if any write in
        flight does.
        """
        commit = self._partition.executor.commit
        self._commits.append(commit.answer_after(commit.collecting, b""))
        self._size += len(value or b"")
        if self._size >= REWRITTEN_BYTES_MAX:
            await self.finish()

    async def finish(self) -> None:
        for each in self._commits:
            await each
        await self._partition.deliver(self.fed)
        self.fed, self._commits, self._size = [], [], 0


def _family_of(index: Index) -> Family:
    return "items" if index.is_global else "indexes"
