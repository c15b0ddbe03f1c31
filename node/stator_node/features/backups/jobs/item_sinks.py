"""Writes the items of a restore, import or bulk put: locally, or at a cluster's leaders.

    LOAD         a batch of `ingestion/item_batches.py`
    IS_INDEXED   a hash, in hexadecimal. Answer: where its partition ends, if the global indexes
                 have all of it; else nothing
    BULK_PUT     a request of `bulk_put/writes.py`

`sink_requests.py` answers them.
Invariant: a batch that is written to a new table twice does no harm.
"""

from __future__ import annotations

import asyncio
from bisect import bisect_left
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import Any, Protocol

import orjson

from stator_core.engine.full_disk import check_disk_space
from stator_core.engine.ingestion import item_batches
from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.engine.partitions.partition import point_reads_at
from stator_core.engine.partitions.state import place_key
from stator_core.errors import (
    ResourceNotFoundException,
    ServiceUnavailable,
    TransactionConflictException,
)
from stator_core.features.backups.bulk_put import writes as bulk_writes
from stator_core.features.backups.bulk_put.writes import Outcome, Put, Request
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import HASH_SPACE, hash_of
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item, item_size
from stator_core.requests.items.put_item import PutItem
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls, Scattered
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.disk_reads import background
from stator_node.engine.disk_reads.misses import PointRead
from stator_node.engine.routing.router import partition_holding
from stator_node.engine.transactions.step_runner import run_step
from stator_node.pending import Pending, side_by_side, then

LOCKED = "a transaction holds one of the items"

Retried = Callable[[Callable[[], Awaitable[Any]]], Awaitable[Any]]  # as `jobs.with_retries`


class ItemSink(Protocol):
    """Where a task writes its items. Every method raises DynamoDBError."""

    async def write(self, table: Table, items: Sequence[SizedItem]) -> None:
        """Write to a new table, durably. The keys are in order, and may be of another table."""

    async def is_indexed(self, table: Table) -> bool:
        """Return whether the global indexes have all that was written."""

    async def put(self, table: Table, request: Request, retried: Retried) -> list[Outcome]:
        """Write to a table in use, durably. Only a part that has failed is `retried`."""

    async def mark(self, table: Table, marks: Sequence[bytes]) -> None:
        """Store these marks of series in every partition of the table."""


class LocalSink:
    def __init__(
        self, executor: ItemExecutor, free_bytes: Callable[[], int], serving: Callable[[str], Table]
    ) -> None:
        self._serving = serving
        self._free_bytes = free_bytes
        self._executor = executor

    async def write(self, table: Table, items: Sequence[SizedItem]) -> None:
        if not table.is_plain:
            parsed = (orjson.loads(item) for _, item, _ in items)
            await background.load(self._executor.store, _reads_of(table, parsed))
        check_disk_space(self._free_bytes())
        await load(self._executor, table, items)

    async def is_indexed(self, table: Table) -> bool:
        return True  # One process writes the entries with their item.

    async def put(self, table: Table, request: Request, retried: Retried) -> list[Outcome]:
        outcomes: list[Outcome] = []
        while rest := request.puts[len(outcomes) :]:
            outcomes += await retried(partial(self._put_some, table, Request(rest, request.marks)))
        return outcomes

    async def mark(self, table: Table, marks: Sequence[bytes]) -> None:
        await self._put_some(table, Request((), marks))

    async def _put_some(self, table: Table, request: Request) -> list[Outcome]:
        reads = bulk_writes.reads_of(table, request, place_key(table.identifier, 0))
        await background.load(self._executor.store, reads)
        check_disk_space(self._free_bytes())
        if (present := self._serving(table.name)).identifier != table.identifier:
            raise ResourceNotFoundException("Requested resource not found")
        return bulk_writes.outcomes_of(await put_in_use(self._executor, present, request, 0))


class ClusterSink:
    def __init__(self, partition_calls: PartitionCalls) -> None:
        self._partition_calls = partition_calls

    async def write(self, table: Table, items: Sequence[SizedItem]) -> None:
        sent = [(part, self._send(table, part)) for part in self._parts(table, items)]
        for part, answer in sent:
            try:
                await answer
            except Scattered:
                await self.write(table, part)

    async def put(self, table: Table, request: Request, retried: Retried) -> list[Outcome]:
        puts, marks = request
        order = sorted(range(len(puts)), key=lambda number: puts[number].key)
        parts = self._parts(table, [puts[number] for number in order])
        told = await side_by_side(
            self._put_part(table, Request(part, marks), retried) for part in parts
        )
        outcomes = dict(zip(order, (each for some in told for each in some), strict=True))
        return [outcomes[number] for number in range(len(puts))]

    async def mark(self, table: Table, marks: Sequence[bytes]) -> None:
        calls, body, place = self._partition_calls, bulk_writes.encode(Request((), marks)), 0
        while place < HASH_SPACE:
            await calls.send(table.identifier, (place,), OperationCode.BULK_PUT, body)
            place = (await partition_holding(calls.view, table.identifier, place)).range.end

    async def _put_part(self, table: Table, part: Request, retried: Retried) -> list[Outcome]:
        outcomes: list[Outcome] = []
        while puts := part.puts[len(outcomes) :]:
            rest = Request(puts, part.marks)
            try:
                outcomes += await retried(partial(self._put_some, table, rest))
            except Scattered:
                await asyncio.sleep(0)
                outcomes += await self.put(table, rest, retried)
            except TransactionConflictException:  # Nothing was begun. One half may meet no lock.
                half = Request(puts[: len(puts) // 2], part.marks)
                outcomes += await self._put_part(table, half, retried)
        return outcomes

    async def _put_some(self, table: Table, request: Request) -> list[Outcome]:
        places, body = (
            (_place(request.puts[0]), _place(request.puts[-1])),
            bulk_writes.encode(request),
        )
        sent = self._partition_calls.send(table.identifier, places, OperationCode.BULK_PUT, body)
        try:
            return bulk_writes.outcomes_of(await sent)
        except TransactionConflictException:
            if len(request.puts) > 1:
                raise
            raise ServiceUnavailable(LOCKED) from None

    def _parts[Keyed: (SizedItem, Put)](
        self, table: Table, items: Sequence[Keyed]
    ) -> Iterator[Sequence[Keyed]]:
        """Divide sorted items by the partitions that hold them, as far as the view knows."""
        while items:
            partition = self._partition_calls.view.partition_of(table.identifier, _place(items[0]))
            count = bisect_left(items, partition.range.end if partition else HASH_SPACE, key=_place)
            yield items[:count]
            items = items[count:]

    def _send(self, table: Table, part: Sequence[SizedItem]) -> Pending[bytes]:
        calls, places = self._partition_calls, (_place(part[0]), _place(part[-1]))
        return calls.send(table.identifier, places, OperationCode.LOAD, item_batches.encode(part))

    async def is_indexed(self, table: Table) -> bool:
        # From the left: the changes from before a split stay in the feed of its left half.
        place, code = 0, OperationCode.IS_INDEXED
        while place < HASH_SPACE:
            asked = self._partition_calls.send(table.identifier, (place,), code, b"%x" % place)
            try:
                end = await asked
            except ResourceNotFoundException as error:
                # Another supervisor may have ended the fill, so the job waits and does not fail.
                raise ServiceUnavailable(f"a partition of {table.name} refuses: {error}") from None
            if not end:
                return False
            place = int(end, 16)
        return True


def load(executor: ItemExecutor, table: Table, items: Sequence[SizedItem]) -> Pending[bytes]:
    """Write a batch, parsing it only if indexes need that. Raises or fails with DynamoDBError."""
    if not table.is_plain:
        return put_all(executor, table, [orjson.loads(item) for _, item, _ in items])
    commit, identifier = executor.commit, table.identifier
    writes = item_batches.plain_writes(identifier, items, executor.write_view().stamp())
    executor.writes[identifier] = executor.writes.get(identifier, 0) + len(writes)
    return commit.answer_after(commit.stage_together(writes), b"")


def put_all(executor: ItemExecutor, table: Table, items: list[Item]) -> Pending[bytes]:
    """Write items unchecked: one that is older than an index may not fit that index's key."""
    if executor.disk_reads.is_checking:
        executor.disk_reads.need(_reads_of(table, items))
    puts = [(table, PutItem(table.name, each, item_size(each))) for each in items]
    return then(executor.write_all(puts, is_free=True), lambda _: b"")


def put_in_use(
    executor: ItemExecutor, table: Table, request: Request, start: int
) -> Pending[bytes]:
    """Write a bulk put's records at a replica whose hashes begin at `start`.

    The result is the answer of `bulk_put/writes.py`. Raises, or fails with, DynamoDBError.
    """
    anchor = place_key(table.identifier, start)
    step = partial(bulk_writes.write, table, request, anchor, executor.stage)
    return run_step(executor, (table,), step)


def _reads_of(table: Table, items: Iterable[Item]) -> Iterator[PointRead]:
    for item in () if table.is_plain else items:
        yield from point_reads_at(table, keys.item_key(table, item))


def _place(item: SizedItem | Put) -> int:
    return hash_of(item[0])
