"""A gateway's router: sends a request to its partitions, and merges their answers.

A request is parsed and checked against its table here, so that a mistake costs no call. Its body
then goes to the partitions that hold its keys (`cluster_client/partition_call.py`). A Scan goes out
in parts, as does a batch (`batches.py`). A part that a split has divided is sent again, smaller.
Invariant: an item operation needs only this process's view, and never the supervisor.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from functools import partial
from typing import Final

import orjson

from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.errors import (
    ServiceUnavailable,
    UnknownOperationException,
)
from stator_core.json_types import Body
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import PREFIX_BYTES, hash_of
from stator_core.requests.items import (
    delete_item,
    get_item,
    put_item,
    update_item,
)
from stator_core.requests.ranges import query, scan
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import NO_LEADER, PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.operations.items import ParseWrite
from stator_node.engine.operations.plain import is_plain_get, is_plain_put, put_body
from stator_node.engine.operations.statements import StatementOperations
from stator_node.engine.operations.transactions import TransactionOperations
from stator_node.engine.routing.batches import Batches
from stator_node.engine.routing.index_waits import IndexWaits
from stator_node.engine.routing.page_calls import (
    PARTITION_RETRY_SECONDS,
    PARTITION_TRIES_MAX,
    index_query,
    read_page,
)
from stator_node.engine.transactions.coordinator import Coordinator
from stator_node.engine.transactions.deduplication import Deduplication, NamedWrite
from stator_node.engine.transactions.remembered_writes import message_of
from stator_node.interfaces import ApiOperation, Caller, Clock
from stator_node.pending import Pending, after

# Bound once, because an enumeration's members cost a lookup by name each time.
_PLAIN_GET: Final = OperationCode.PLAIN_GET
_PLAIN_PUT: Final = OperationCode.PLAIN_PUT
_WRITE_ONCE: Final = OperationCode.WRITE_ONCE


class ClusterRouter:
    """The `interfaces.Executor` of a gateway."""

    def __init__(
        self,
        view: ClusterView,
        partition_calls: PartitionCalls,
        others: Mapping[str, ApiOperation],
        table_clock: Clock | None = None,
        index_waits: IndexWaits | None = None,
    ) -> None:
        """`others` are the operations on tables and streams by name.

        `table_clock` is the leaders' time, if `--test-clock` may have moved that. `index_waits`
        are another router's, if the gateway's writes pass that one.
        """
        self._view = view
        self._calls = partition_calls
        self._engine = Coordinator(partition_calls)
        self._index_waits = index_waits or IndexWaits(partition_calls)
        self._others = {
            **others,
            **TransactionOperations(view.serving, self._engine).operations(),
            **StatementOperations(view.serving, self.execute, self._engine).operations(),
        }
        batches = Batches(view, partition_calls)
        self._items: dict[str, Callable[[Body], bytes | Pending[bytes]]] = {
            "PutItem": self._put_item,
            "UpdateItem": partial(self._write, update_item.parse, OperationCode.UPDATE_ITEM),
            "DeleteItem": partial(self._write, delete_item.parse, OperationCode.DELETE_ITEM),
            "GetItem": self._get_item,
            "Query": self._query,
            "Scan": self._scan,
            "BatchGetItem": batches.get,
            "BatchWriteItem": batches.write,
        }
        now = (table_clock or partition_calls.clock).now
        self._invoked = Deduplication(view.serving, self._write_once, now).operations()
        self.operations = frozenset(self._items) | frozenset(self._others)

    def execute(self, operation: str, body: Body, caller: Caller) -> bytes | Pending[bytes]:
        """Answer one operation. Raises, or fails with, DynamoDBError."""
        handler = self._items.get(operation)
        if handler is not None:
            if caller.invocation and operation in self._invoked:
                return self._invoked[operation](body, caller)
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

    def _write(self, parse: ParseWrite, code: OperationCode, body: Body) -> Pending[bytes]:
        request = parse(body)
        table = self._view.serving(request.table_name)
        request.check(table)
        place = keys.hash_place(table, request.key_item())
        return self._calls.send(table.identifier, (place,), code, orjson.dumps(body), is_write=True)

    def _write_once(self, write: NamedWrite) -> Pending[bytes]:
        """The client resends after an unknown outcome, because only it can say that it did."""
        identifier, places = write.table.identifier, (hash_of(write.key),)
        return self._calls.send(identifier, places, _WRITE_ONCE, message_of(write), is_write=True)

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
        if read.index is not None and read.index.is_global:
            prefix = read.ranges[0][0][:PREFIX_BYTES]
            wait = self._index_waits.before_query(table.identifier, prefix)
            if wait is None:
                return index_query(self._calls, body, read)
            return after(wait, partial(index_query, self._calls, body, read))
        return self._calls.send(
            table.identifier,
            (hash_of(read.ranges[0][0]) if read.ranges else 0,),
            OperationCode.QUERY,
            orjson.dumps(body),
            eventual=not request.consistent_read,
        )

    # Many keys.

    def _scan(self, body: Body) -> Pending[bytes]:
        request = scan.parse(body)
        read = request.bind(self._view.serving(request.table_name))
        return read_page(self._calls, OperationCode.SCAN, body, read)


async def partition_holding(view: ClusterView, identifier: int, place: int) -> PartitionDescriptor:
    """Return the partition of a hash, waiting for the view. Raises ServiceUnavailable."""
    for _ in range(PARTITION_TRIES_MAX):
        partition = view.partition_of(identifier, place)
        if partition is not None:
            return partition
        await asyncio.sleep(PARTITION_RETRY_SECONDS)
    raise ServiceUnavailable(NO_LEADER)
