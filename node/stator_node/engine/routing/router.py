"""A gateway's router: sends a request to its partitions, and merges their answers.

A request is parsed and checked against its table here, so that a mistake costs no call. Its body
then goes to the partitions that hold its keys (`cluster_client/partition_call.py`). A batch or Scan
goes out in parts, and a part that a split has divided is sent anew as smaller ones.
Invariant: an item operation needs only this process's view, and never the supervisor.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

import orjson

from stator_core.capacity import merge_consumed
from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.engine.partitions.partition import WriteRequest
from stator_core.engine.throttling.refusals import THROTTLED
from stator_core.errors import (
    ServiceUnavailable,
    TransactionConflictException,
    UnknownOperationException,
)
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import HASH_SPACE, hash_of, identifier_of
from stator_core.model.tables.table import Table
from stator_core.requests.items import (
    batch_get_item,
    batch_write_item,
    delete_item,
    get_item,
    put_item,
    update_item,
)
from stator_core.requests.ranges import query, scan
from stator_core.requests.ranges.read import RangeRead
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import NO_LEADER, PartitionCalls, Scattered
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.operations.plain import is_plain_get, is_plain_put, put_body
from stator_node.engine.operations.statements import StatementOperations
from stator_node.engine.operations.streams import StreamOperation
from stator_node.engine.operations.transactions import TransactionOperations
from stator_node.engine.routing.pages import ScanOverPartitions
from stator_node.engine.transactions.coordinator import Coordinator
from stator_node.engine.transactions.deduplication import SINGLE_WRITES, Repeatable, call_of
from stator_node.interfaces import Caller
from stator_node.pending import Pending, Tasks, wait

Body = dict[str, Any]
PARTITION_TRIES_MAX = 40
PARTITION_RETRY_SECONDS = 0.2
# Bound once, because an enumeration's members cost a lookup by name each time.
_PLAIN_GET, _PLAIN_PUT = OperationCode.PLAIN_GET, OperationCode.PLAIN_PUT


@dataclass(frozen=True, slots=True)
class BatchEntry:
    """One key or write of a batch: its JSON as the client `sent` it, its table and its hash."""

    table: Table
    name: str  # of the table, as the client has it
    place: int
    sent: Body | orjson.Fragment


class ClusterRouter:
    """The `interfaces.Executor` of a gateway."""

    def __init__(
        self,
        view: ClusterView,
        partition_calls: PartitionCalls,
        others: Mapping[str, StreamOperation],
    ) -> None:
        """`others` are the operations on tables and streams by name."""
        self._view = view
        self._calls = partition_calls
        self._tasks = Tasks()
        self._engine = Coordinator(partition_calls)
        self._others = {
            **others,
            **TransactionOperations(view.serving, self._engine).operations(),
            **StatementOperations(view.serving, self.execute, self._engine).operations(),
        }
        self._items: dict[str, Callable[[Body], bytes | Pending[bytes]]] = {
            "PutItem": self._put_item,
            "UpdateItem": self._update_item,
            "DeleteItem": self._delete_item,
            "GetItem": self._get_item,
            "Query": self._query,
            "Scan": self._scan,
            "BatchGetItem": self._batch_get_item,
            "BatchWriteItem": self._batch_write_item,
        }
        self.operations = frozenset(self._items) | frozenset(self._others)

    def execute(self, operation: str, body: Body, caller: Caller) -> bytes | Pending[bytes]:
        """Answer one operation. Raises, or fails with, DynamoDBError."""
        handler = self._items.get(operation)
        if handler is not None:
            is_repeatable = caller.invocation and operation in SINGLE_WRITES
            # With the SDK's id of the call, the partition remembers the answer for retries.
            if is_repeatable and self._view.all_know_transactions():
                write = Repeatable(operation, body, call_of(caller), self._view.serving)
                return self._engine.write_once(write)
            return handler(body)
        other = self._others.get(operation)
        if other is None:
            raise UnknownOperationException()
        return other(body, caller)

    # One key.

    def _put_item(self, body: Body) -> Pending[bytes]:
        request = put_item.parse(body)
        table = self._view.serving(request.table_name)
        request.check(table)
        key = keys.item_key(table, request.item)
        if is_plain_put(request, table):
            code, data = _PLAIN_PUT, put_body(key, request)
        else:
            code, data = OperationCode.PUT_ITEM, orjson.dumps(body)
        return self._calls.send(table.identifier, (hash_of(key),), code, data, is_write=True)

    def _update_item(self, body: Body) -> Pending[bytes]:
        return self._write(update_item.parse(body), body, OperationCode.UPDATE_ITEM)

    def _delete_item(self, body: Body) -> Pending[bytes]:
        return self._write(delete_item.parse(body), body, OperationCode.DELETE_ITEM)

    def _write(self, request: WriteRequest, body: Body, code: OperationCode) -> Pending[bytes]:
        table = self._view.serving(request.table_name)
        request.check(table)
        place = keys.hash_place(table, request.key_item())
        return self._calls.send(table.identifier, (place,), code, orjson.dumps(body), is_write=True)

    def _get_item(self, body: Body) -> Pending[bytes]:
        request = get_item.parse(body)
        table = self._view.serving(request.table_name)
        request.check(table)
        key = keys.item_key(table, request.key)
        if is_plain_get(request):
            code, data = _PLAIN_GET, key
        else:
            code, data = OperationCode.GET_ITEM, orjson.dumps(body)
        eventual = not request.consistent_read
        return self._calls.send(table.identifier, (hash_of(key),), code, data, eventual=eventual)

    def _query(self, body: Body) -> Pending[bytes]:
        request = query.parse(body)
        table = self._view.serving(request.table_name)
        read = request.bind(table)
        return self._calls.send(
            holder_of(table, read),
            (hash_of(read.ranges[0][0]) if read.ranges else 0,),
            OperationCode.QUERY,
            orjson.dumps(body),
            eventual=not request.consistent_read,
        )

    # Many keys.

    def _scan(self, body: Body) -> Pending[bytes]:
        request = scan.parse(body)
        table = self._view.serving(request.table_name)
        read = request.bind(table)
        start, end = places_of(read.ranges)
        holder = holder_of(table, read)
        eventual = not request.consistent_read
        pages = ScanOverPartitions(body, request.limit)

        async def walk() -> bytes:
            place = start
            while not pages.full:
                partition = await partition_holding(self._view, holder, place)
                behind = partition.range.end
                answer = self._calls.send(
                    holder,
                    (place, behind - 1),
                    OperationCode.SCAN,
                    pages.next_body(place, behind),
                    eventual=eventual,
                )
                try:
                    page = await wait(answer)
                except Scattered:
                    continue  # The partition was split. Ask again, for the smaller range.
                if place == start and behind >= end:
                    return page  # One partition held the whole range.
                pages.take(page)
                place = behind
                if place >= end:
                    break
            return pages.response()

        return self._tasks.start(walk())

    def _batch_get_item(self, body: Body) -> Pending[bytes]:
        request = batch_get_item.parse(body)
        entries: list[BatchEntry] = []
        tables = [self._view.serving(wanted.table_name) for wanted in request.tables]
        for wanted, table in zip(request.tables, tables, strict=True):
            wanted.check(table)
            # As written: the node would take 1 and 1.0, once canonical, for one key given twice.
            entries += [
                BatchEntry(table, wanted.sent_name, keys.hash_place(table, key), sent)
                for key, sent in zip(wanted.keys, map(orjson.Fragment, wanted.written), strict=True)
            ]
        eventual = {wanted.sent_name: not wanted.consistent_read for wanted in request.tables}

        def of(part: list[BatchEntry]) -> Body:
            name = part[0].name
            return {name: {**body["RequestItems"][name], "Keys": [entry.sent for entry in part]}}

        def left(part: list[BatchEntry]) -> Body:
            return {"Responses": {part[0].name: []}, "UnprocessedKeys": of(part)}

        def send(part: list[BatchEntry]) -> Pending[bytes]:
            return self._calls.send(
                part[0].table.identifier,
                [entry.place for entry in part],
                OperationCode.BATCH_GET_ITEM,
                orjson.dumps({**body, "RequestItems": of(part)}),
                eventual=eventual[part[0].name],
            )

        return self._tasks.start(self._in_parts(entries, send, left))

    def _batch_write_item(self, body: Body) -> Pending[bytes]:
        request = batch_write_item.parse(body)
        entries: list[BatchEntry] = []
        tables = [self._view.serving(wanted.table_name) for wanted in request.tables]
        for wanted, table in zip(request.tables, tables, strict=True):
            wanted.check(table)
            entries += [
                BatchEntry(table, wanted.sent_name, keys.hash_place(table, write.key_item()), sent)
                for write, sent in zip(wanted.writes, wanted.sent, strict=True)
            ]

        def of(part: list[BatchEntry]) -> Body:
            return {part[0].name: [entry.sent for entry in part]}

        def send(part: list[BatchEntry]) -> Pending[bytes]:
            return self._calls.send(
                part[0].table.identifier,
                [entry.place for entry in part],
                OperationCode.BATCH_WRITE_ITEM,
                orjson.dumps({**body, "RequestItems": of(part)}),
                is_write=True,
            )

        left = lambda part: {"UnprocessedItems": of(part)}
        return self._tasks.start(self._in_parts(entries, send, left))

    async def _in_parts(
        self,
        entries: list[BatchEntry],
        send: Callable[[list[BatchEntry]], Pending[bytes]],
        left: Callable[[list[BatchEntry]], Body],
    ) -> bytes:
        """Send a batch's entries to their partitions, and merge the answers.

        `left` reports entries as unprocessed: those that a transaction has locked, and throttled
        ones. If all are throttled, the batch fails instead.
        Source: AWS API Reference, BatchWriteItem: "If none of the items can be processed ...".
        """
        parts: dict[tuple[int, int, str], list[BatchEntry]] = {}
        for entry in entries:
            partition = self._view.partition_of(entry.table.identifier, entry.place)
            # While a split is only half known, both halves may have the parent's id.
            known = (0, 0) if partition is None else (partition.partition_id, partition.range_epoch)
            parts.setdefault((*known, entry.name), []).append(entry)

        async def answer_of(part: list[BatchEntry]) -> bytes:
            try:
                return await wait(send(part))
            except Scattered:
                return await self._in_parts(part, send, left)
            except TransactionConflictException:
                # Nothing of the part was begun. Send its entries singly, to find the locked ones.
                if len(part) == 1:
                    return orjson.dumps(left(part))
                return await joined([[entry] for entry in part])

        async def joined(several: list[list[BatchEntry]]) -> bytes:
            answers = []
            throttled: list[BaseException] = []
            found = await asyncio.gather(*map(answer_of, several), return_exceptions=True)
            for part, answer in zip(several, found, strict=True):
                if isinstance(answer, bytes):
                    answers.append(orjson.loads(answer))
                elif isinstance(answer, THROTTLED):
                    throttled.append(answer)
                    answers.append(left(part))
                else:
                    raise answer
            if len(throttled) == len(answers):
                raise throttled[0]
            return merge_batch(answers)

        return await (answer_of(entries) if len(parts) == 1 else joined([*parts.values()]))


async def partition_holding(view: ClusterView, identifier: int, place: int) -> PartitionDescriptor:
    """Return the partition of a hash, waiting for the view. Raises ServiceUnavailable."""
    for _ in range(PARTITION_TRIES_MAX):
        partition = view.partition_of(identifier, place)
        if partition is not None:
            return partition
        await asyncio.sleep(PARTITION_RETRY_SECONDS)
    raise ServiceUnavailable(NO_LEADER)


def holder_of(table: Table, read: RangeRead) -> int:
    """The identifier of the partitions that are read: the table's own, or a global index's."""
    index = read.index
    return index.identifier if index is not None and index.is_global else table.identifier


def places_of(ranges: list[tuple[bytes, bytes]]) -> tuple[int, int]:
    """The hashes [start, end) that ranges of stored keys walk over."""
    if not ranges:
        return 0, 0
    first, last = ranges[0][0], ranges[-1][1]
    start = hash_of(first.ljust(12, b"\0"))
    if identifier_of(last) != identifier_of(first):
        return start, HASH_SPACE
    end = hash_of(last.ljust(12, b"\0"))
    return start, end + 1 if len(last) > 12 else end


def merge_batch(parts: list[Body]) -> bytes:
    """Merge the answers to a batch's parts: join each table's lists, and add up capacity."""
    answer: Body = {}
    consumed: dict[str, list[Body]] = {}
    for part in parts:
        for member in ("Responses", "ItemCollectionMetrics", "UnprocessedItems"):
            if member in part:
                joined = answer.setdefault(member, {})
                for name, entries in part[member].items():
                    joined.setdefault(name, []).extend(entries)
        if "UnprocessedKeys" in part:
            joined = answer.setdefault("UnprocessedKeys", {})
            for name, rest in part["UnprocessedKeys"].items():
                joined.setdefault(name, {**rest, "Keys": []})["Keys"].extend(rest["Keys"])
        for capacity in part.get("ConsumedCapacity", ()):
            consumed.setdefault(capacity["TableName"], []).append(capacity)
    if consumed:
        answer["ConsumedCapacity"] = [merge_consumed(each) for each in consumed.values()]
    return orjson.dumps(answer)
