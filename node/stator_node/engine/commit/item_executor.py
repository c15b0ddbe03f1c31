"""Executes item reads and writes, for the whole store of one process or for one partition.

Writes are evaluated by `stator_core.engine.partitions.partition` against the applied state and the
writes in flight, staged in a `Commit`, and answered when they are durable. Reads are answered at
once, unless the sync under way covers their keys. Clients' requests pass the table's meter, which
charges or throttles them. Nothing here knows of Raft: the replica itself is
`replicas/hosted_replica.py`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import Final, Protocol

from stator_core.capacity import read_units
from stator_core.clock import HybridClock, stamp_at
from stator_core.engine.full_disk import check_writes
from stator_core.engine.partitions.partition import (
    NOTHING,
    Evaluation,
    View,
    WriteRequest,
    answer_get,
    evaluate_write,
    point_reads,
)
from stator_core.engine.scheduling import WorkClass
from stator_core.engine.throttling.refusals import THROTTLED
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    ReplicatedWriteConflictException,
    ResourceNotFoundException,
    ServiceUnavailable,
    ThrottlingException,
    ValidationException,
)
from stator_core.limits import READ_UNIT_BYTES
from stator_core.model.feeds import index_keys
from stator_core.model.formats.item_format import contents_of, payload_and_size, size_of
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import PREFIX_BYTES, identifier_of
from stator_core.model.sizes import STEP_BYTES_MAX
from stator_core.model.tables.table import Table
from stator_core.requests.items.get_item import GetItem
from stator_core.requests.ranges.page import PageReader, whole_page
from stator_core.requests.ranges.read import RangeRead
from stator_node.engine.commit.group_commit import STORAGE_FAILED, Commit, Group
from stator_node.engine.commit.page_cursors import LocalIndexScan, page_cursor
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS, for_client
from stator_node.engine.disk_reads.misses import Further, PointRead
from stator_node.engine.disk_reads.store_reads import disk_reads_of
from stator_node.engine.usage.meters import Meters
from stator_node.interfaces import TAKE_BYTES, Clock, Cursor, Operation
from stator_node.pending import Pending, as_pending, failed
from stator_node.scheduler import scheduler_of

# A Query reads this many entries at once, so that a small one never waits for the scheduler.
SLICE_ENTRIES = 200
SLICE_BYTES: Final = 256 * 1024
STEP_ENTRIES = 25  # The rest of a page, and all of a Scan's, is read in steps of this size.
# Long expressions shorten a step, so that it evaluates about this many terms.
STEP_TERMS: Final = 5_000
FETCHED_ITEMS: Final = 1_000  # preloaded for a page of a local index: 1 MB of items of 1 KB
FETCH_ROUNDS: Final = (2, 30, FETCHED_ITEMS)  # the most that are preloaded together

# Once a batch has replaced this much of large items, its other writes are left unprocessed.
BATCH_READ_BYTES_MAX: Final = 4 * STEP_BYTES_MAX
REPLACES_TOO_MUCH: Final = "The batch replaces too many large items at once. Try again."
# A read or write that fails so has had no effect and may succeed later.
REFUSED_FOR_NOW: Final[tuple[type[Exception], ...]] = (
    *THROTTLED,
    ServiceUnavailable,
    ReplicatedWriteConflictException,
    NotLeading,
)
# A batch leaves such a write unprocessed, because each error would say that nothing was written.
# After a batch was validated, a table may still be deleted, get an index, or lack its key.
NOT_WRITTEN: Final[tuple[type[Exception], ...]] = (
    *REFUSED_FOR_NOW,
    ResourceNotFoundException,
    ValidationException,
)
WRITTEN_IN_PART: Final = "The request may have taken effect in part."
NO_REGIONS: Final = "This table is strongly consistent over Regions, and this server knows of none."


Charge = Callable[[float, int], None]  # called with a page's units and its number of items


class StrongTableItems(Protocol):
    """Where a strong table's requests go: see `strong/items.py`."""

    def write(self, table: Table, request: WriteRequest) -> Pending[bytes]: ...

    def catch_up(self, table: Table) -> Pending[bool]: ...


class _NoStrongTables:
    def write(self, table: Table, request: WriteRequest) -> Pending[bytes]:
        raise ServiceUnavailable(NO_REGIONS)

    def catch_up(self, table: Table) -> Pending[bool]:
        raise ServiceUnavailable(NO_REGIONS)


class ItemExecutor:
    """Executes reads and writes on one `Commit`."""

    def __init__(
        self,
        commit: Commit,
        loop: asyncio.AbstractEventLoop,
        clock: Clock,
        stamps: HybridClock,
        writes: dict[int, int],
        partition_id: int | None = None,
        meters: Meters | None = None,
    ) -> None:
        """`commit` makes writes durable, and `writes` counts them by table identifier.

        `partition_id` is None in one process, which holds all tables. `meters` are process-wide.
        """
        self.writes = writes
        self.meters = meters or Meters(clock)
        self.commit = commit
        self.store = commit.store
        self.loop = loop
        self.clock = clock
        self.stamps = stamps
        self.strong_items: StrongTableItems = _NoStrongTables()
        # Called with the key and units of a read that may cost more than one, for the partition's
        # heat.
        self.on_large_read: Callable[[bytes, float], None] = lambda _key, _units: None
        self.disk_reads = disk_reads_of(commit.store)
        is_one_of_many = partition_id is not None
        self.view = View(
            commit.item, commit.index_entry, partition_id, is_one_of_many, record=commit.record
        )

    def write(
        self,
        table: Table,
        request: WriteRequest,
        *,
        by_service: bool = False,
        is_free: bool = False,
    ) -> Pending[bytes]:
        """Evaluate one write and make it durable. Raises, or fails with, DynamoDBError.

        `by_service` marks a deletion by time to live. It costs no units, nor does one that
        `is_free`.
        """
        commit = self.commit
        if commit.failed is not None:
            raise InternalServerError(STORAGE_FAILED)
        if commit.space and not by_service:
            check_writes(commit.space, ((table, request),))
        if table.strong is not None:
            return self.strong_items.write(table, request)
        timestamp = self.stamps.next(int(self.clock.now() * 1000))
        meter, view = self.meters.of(table), self.view
        try:
            if by_service or is_free:
                evaluation = evaluate_write(table, request, view, timestamp, by_service=by_service)
                meter.expired_items += by_service
            else:
                evaluation = meter.evaluate(table, request, view, timestamp)
        except THROTTLED:
            raise
        except DynamoDBError as error:
            # The refusal reveals the item's state, so it must wait until that state is durable.
            group = commit.witness(keys.item_key(table, request.key_item()))
            if group is None:
                raise
            return commit.answer_after(group, error)
        except STORAGE_ERRORS as error:
            raise for_client(error, (table,)) from None
        if evaluation.unchanged:
            group = commit.witness(evaluation.key)
            if group is not None:
                return commit.answer_after(group, evaluation.answer)
            return as_pending(evaluation.answer)
        writes = self.writes
        identifier = table.identifier
        writes[identifier] = writes.get(identifier, 0) + 1
        group = commit.stage(evaluation.key, evaluation.value, evaluation.beside)
        return commit.answer_after(group, self.answer_to(evaluation))

    def answer_to(self, evaluation: Evaluation) -> bytes:
        """Return a write's answer. For a gateway it also names the changed index keys."""
        if not (evaluation.index_changes and self.view.feeds_indexes):
            return evaluation.answer
        changed = index_keys.changed_keys(evaluation.index_changes)
        return index_keys.attach(changed, evaluation.answer)

    def reads_of(self, table: Table, request: WriteRequest) -> Sequence[PointRead]:
        """Return the keys that `write` may read from the store."""
        key = keys.item_key(table, request.key_item())
        return point_reads(table, request, key, needs_item=self.meters.of(table).enforces)

    def fetched_by(self, read: RangeRead) -> Further:
        """Yield the items that a page of a local index is likely to fetch, from its entries.

        An entry does not show its item's size, so the last item of each round stands for the next.
        """
        entries, bytes_left = min(read.limit or FETCHED_ITEMS, FETCHED_ITEMS), read.page_bytes_max
        with suppress(*STORAGE_ERRORS):  # Reading the page will meet the same error, and report it.
            payloads, _ = contents_of(page_cursor(self.store, read).take(entries, SLICE_BYTES))
            size = 1
            for most in FETCH_ROUNDS:
                count = min(most, 1 + bytes_left // size)
                item_keys, payloads = [*map(read.base_key, payloads[:count])], payloads[count:]
                yield [("items", each) for each in item_keys]
                if count < most or not payloads:
                    return
                if (stored := self.store.get(item_keys[-1])) is not None:
                    size = max(1, payload_and_size(item_keys[-1], stored)[1])
                if (bytes_left := bytes_left - size * count) <= 0:
                    return

    def write_all(
        self, writes: Sequence[tuple[Table, WriteRequest]], *, is_free: bool = False
    ) -> Pending[list[bytes]]:
        """Write several items, and resolve with their answers when all are durable.

        A client's write that is NOT_WRITTEN has the empty answer. If all are, the call fails with
        that error. Other failures are reported when all writes have ended. If some writes
        succeeded, or errors differ, the error is InternalServerError, so that no caller takes the
        batch for not begun.
        """
        if self.commit.space:
            check_writes(self.commit.space, writes)  # before any of them is begun
        every: Pending[list[bytes]] = Pending()
        answers = [b""] * len(writes)
        errors: list[BaseException] = []
        left: list[BaseException] = []
        remaining = len(writes)

        def done(number: int) -> Callable[[Pending[bytes]], None]:
            def listener(pending: Pending[bytes]) -> None:
                nonlocal remaining
                remaining -= 1
                if pending.error is None:
                    answers[number] = pending.result()
                else:
                    is_left = isinstance(pending.error, NOT_WRITTEN) and not is_free
                    (left if is_left else errors).append(pending.error)
                if remaining:
                    return
                if len(left) == len(writes):
                    every.fail(left[0])
                elif not errors:
                    every.resolve(answers)
                elif not any(answers) and len({type(each) for each in errors}) == 1:
                    every.fail(errors[0])
                else:
                    every.fail(InternalServerError(WRITTEN_IN_PART))

            return listener

        read_bytes_max = self.commit.large_bytes_read + BATCH_READ_BYTES_MAX
        for number, (table, request) in enumerate(writes):
            try:
                if self.commit.large_bytes_read > read_bytes_max and not is_free:
                    raise ThrottlingException(REPLACES_TOO_MUCH)
                written = self.write(table, request, is_free=is_free)
            except NOT_WRITTEN as error:
                if is_free and not isinstance(error, REFUSED_FOR_NOW):
                    raise
                written = failed(error)
            written.listen(done(number))
        if not writes:
            every.resolve(answers)
        return every

    def write_view(self) -> WriteView:
        """Return the view for a transaction's step, valid in this iteration.

        Raises DynamoDBError.
        """
        commit = self.commit
        if commit.failed is not None:
            raise InternalServerError(STORAGE_FAILED)
        now = int(self.clock.now() * 1000)
        stamp = partial(self.stamps.next, now)
        locks, meter_of = commit.open.locks, self.meters.of
        view = WriteView(self.view, commit.record, locks, stamp, stamp_at(now), None, meter_of)
        read_bytes_max = commit.large_bytes_read + STEP_BYTES_MAX
        view.is_step_full = lambda: commit.large_bytes_read > read_bytes_max
        return view

    def stage(self, operations: Sequence[Operation]) -> None:
        """Stage the writes of a transaction's step, so that all become durable or none."""
        for family, key, _ in operations:
            if family == "items":
                identifier = identifier_of(key)
                self.writes[identifier] = self.writes.get(identifier, 0) + 1
        self.commit.stage_together(operations)

    def get(self, table: Table, request: GetItem) -> bytes | Pending[bytes]:
        """Answer GetItem from the store. Checking leadership for a strong read is the caller's."""
        key = keys.item_key(table, request.key)
        commit = self.commit
        syncing = commit.syncing
        if syncing is not None and key in syncing.values:
            return commit.read_after(syncing, partial(self._get, table, request, key))
        if commit.reads_failed:
            raise InternalServerError(STORAGE_FAILED)
        return self._get(table, request, key)

    def _get(self, table: Table, request: GetItem, key: bytes) -> bytes:
        try:
            stored = self.store.get(key)
            self.meters.of(table).read(key, stored, request.consistent_read)
            if stored is not None and len(stored) > READ_UNIT_BYTES:
                self.on_large_read(key, read_units(size_of(stored), request.consistent_read))
            return answer_get(request, key, stored)
        except STORAGE_ERRORS as error:
            raise for_client(error, (table,)) from None

    def read_durable(
        self, prefixes: Sequence[bytes], read: Callable[[], bytes]
    ) -> bytes | Pending[bytes]:
        """Run `read`, which looks under these prefixes, once what it can see is durable."""
        if self.commit.reads_failed:
            raise InternalServerError(STORAGE_FAILED)
        syncing = self.syncing_group(prefixes)
        return read() if syncing is None else self.commit.read_after(syncing, read)

    def syncing_group(self, prefixes: Sequence[bytes] | None) -> Group | None:
        """Return the group being synced, if it writes under one of these prefixes (None: any)."""
        syncing = self.commit.syncing
        if syncing is None:
            return None
        if prefixes is None or any(prefix in syncing.prefixes for prefix in prefixes):
            return syncing
        return None

    def read_page(self, read: RangeRead, charge: Charge) -> bytes | Pending[bytes]:
        """Answer a bound Query or Scan with one page, at once if a single slice completes it."""
        if self.commit.reads_failed:
            raise InternalServerError(STORAGE_FAILED)
        syncing = None
        if self.commit.syncing is not None:
            syncing = self.syncing_group(_prefixes(read))
        if syncing is not None:
            return PageInSlices(self, read, charge).begin_later(syncing)
        at_once = _entries_at_once(read)
        try:
            if not read.whole or len(read.ranges) != 1:
                page = PageInSlices(self, read, charge)
                complete = page.read_entries(at_once)
            else:
                ((start, end),) = read.ranges
                walk = self.store.cursor(read.family, start, end, reverse=read.reverse)
                found = walk.take(at_once, SLICE_BYTES)
                if walk.is_exhausted:
                    answer = whole_page(found, read.page_bytes_max)
                    if answer is not None:
                        charge(_units_of_whole(read, found, answer), len(found))
                        return answer
                page = PageInSlices(self, read, charge, walk)
                complete = page.feed(found) or walk.is_exhausted
            if complete:
                return page.response()
        except STORAGE_ERRORS as error:
            raise for_client(error, (read.table,)) from None
        return page.begin_later(None)


class PageInSlices:
    """A page that is read in the slices that the scheduler gives it.

    The storage cursor is a snapshot, so the page is of one moment. Only a read that looks at the
    store again for each slice (`fetch_base`, `interleaved`) may see later writes, and has to wait
    for their sync like any read.
    """

    __slots__ = ("_charge", "_executor", "_has_paused", "_reader", "_walk", "answer", "read")

    def __init__(
        self, executor: ItemExecutor, read: RangeRead, charge: Charge, walk: Cursor | None = None
    ) -> None:
        """`walk` is the read's cursor, if the caller has opened it already."""
        self.read = read
        self._charge = charge
        self._reader = PageReader(read)
        self._executor = executor
        self._walk: Cursor | LocalIndexScan | None = walk
        self._has_paused = False  # since its cursor was opened

    def syncing_group(self) -> Group | None:
        """Return the group that must be durable before reading goes on, if any."""
        if self._executor.commit.syncing is None:
            return None
        return self._executor.syncing_group(_prefixes(self.read))

    def response(self) -> bytes:
        """Charge the page and return its answer. The page must be complete."""
        self._charge(self._reader.units(), self._reader.count)
        return self._reader.response(self._reader.consumed_capacity())

    def begin_later(self, syncing: Group | None) -> Pending[bytes]:
        """Answer in later iterations of the loop.

        Most pages never get here: one slice is enough.
        """
        self.answer: Pending[bytes] = Pending()
        self.go_on_later(syncing)
        return self.answer

    def go_on_later(self, syncing: Group | None) -> None:
        """Continue in the next slice, or when `syncing` is durable."""
        self._has_paused = self._walk is not None
        if syncing is None:
            scheduler_of(self._executor.loop).call_in_slice(WorkClass.PAGES, self._go_on)
        else:
            self._executor.commit.read_after(syncing, lambda: NOTHING).listen(self._synced)

    def _synced(self, synced: Pending[bytes]) -> None:
        if synced.error is not None:
            self.answer.fail(synced.error)
        else:  # At once, because another sync may be under way by the next slice.
            self._read_on(_entries_at_once(self.read))

    def _go_on(self) -> None:
        read = self.read
        if read.fetch_base or read.interleaved:
            if self._executor.commit.reads_failed:
                self.answer.fail(InternalServerError(STORAGE_FAILED))
                return
            syncing = self.syncing_group()
            if syncing is not None:
                self.go_on_later(syncing)
                return
        self._read_on(STEP_ENTRIES)

    def _read_on(self, count: int) -> None:
        scheduler = scheduler_of(self._executor.loop)
        try:
            complete = self.read_entries(count)
            while not complete and not scheduler.is_used_up(STEP_ENTRIES):
                complete = self.read_entries(STEP_ENTRIES)
            response = self.response() if complete else NOTHING
        except Exception as error:  # noqa: BLE001  # The server that waits answers it.
            self.answer.fail(for_client(error, (self.read.table,)))
            return
        if complete:
            self.answer.resolve(response)
        else:
            self.go_on_later(None)

    def read_entries(self, count: int) -> bool:
        """Feed the next `count` entries to the page. Return whether it is complete."""
        read, reader = self.read, self._reader
        if self._walk is None:
            self._walk = page_cursor(self._executor.store, read)
        if read.limit is not None:
            count = min(count, read.limit - reader.scanned_count)
        for expression in (read.filter, read.projection):
            if expression is not None:
                count = min(count, 1 + STEP_TERMS // (1 + expression.terms))
        found = self._walk.take(count, min(TAKE_BYTES, reader.bytes_left))
        return self.feed(found) or self._walk.is_exhausted

    def feed(self, found: list[tuple[bytes, bytes]]) -> bool:
        """Feed entries to the page. Return whether it is full."""
        return (
            self._feed_fetched(found) if self.read.fetch_base else self._reader.feed_stored(found)
        )

    def _feed_fetched(self, found: list[tuple[bytes, bytes]]) -> bool:
        """Feed local index entries with the items they stand for."""
        read, reader, store = self.read, self._reader, self._executor.store
        for (key, _), payload, size in zip(found, *contents_of(found), strict=True):
            base_key = read.base_key(payload)
            stored = store.get(base_key)
            # Since the cursor's snapshot, the item may have been deleted or got another sort key.
            if stored is None or (self._has_paused and store.get_from("indexes", key) is None):
                continue
            base_payload, base_size = payload_and_size(base_key, stored)
            if reader.feed_fetched(key, size, base_payload, base_size):
                return True
        return False


def _entries_at_once(read: RangeRead) -> int:
    """Return how many entries are read without asking the scheduler."""
    is_query = bool(read.hash_values)
    return SLICE_ENTRIES if is_query or read.interleaved else STEP_ENTRIES


def _units_of_whole(read: RangeRead, found: list[tuple[bytes, bytes]], answer: bytes) -> float:
    """Return a page's read units. Items are smaller than their JSON, so a short one is cheap."""
    size = 0 if len(answer) <= READ_UNIT_BYTES else sum([size_of(each) for _, each in found])
    return read_units(size, read.consistent_read)


def _prefixes(read: RangeRead) -> list[bytes] | None:
    """Return the partition keys' prefixes that a read covers, or None if a range spans several."""
    prefixes = []
    for start, end in read.ranges:
        prefix = start[:PREFIX_BYTES]
        if len(prefix) < PREFIX_BYTES or end[:PREFIX_BYTES] != prefix:
            return None
        prefixes.append(prefix)
    return prefixes
