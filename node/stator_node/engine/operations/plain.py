"""The fast path between gateway and leader for a plain PutItem or GetItem.

The gateway has already parsed and checked the request. It sends the stored key, and for a put the
item's JSON (`put_body`), so that the leader, which is the partition's bottleneck, parses nothing.
`PlainOperations` is the leader's side. If the table needs the item's attributes, as for an index or
a time to live, the item is parsed and takes the usual path, but is not validated again.
Invariants: a key of another table, or outside the range, is not touched; what is stored and
answered is byte for byte what the usual path would store and answer.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from struct import Struct
from typing import Final

import orjson

from stator_core.capacity import read_units, write_units
from stator_core.engine.full_disk import FULL
from stator_core.engine.partitions.partition import (
    NOTHING,
    evaluate_plain_put,
    parse_item,
    point_reads,
)
from stator_core.errors import InternalServerError, ResourceNotFoundException, ServiceUnavailable
from stator_core.limits import READ_UNIT_BYTES
from stator_core.model.formats import item_format
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.keys.key_format import identifier_of
from stator_core.model.tables.table import Table
from stator_core.requests.items.get_item import GetItem
from stator_core.requests.items.put_item import PutItem
from stator_core.requests.members.return_values import NONE
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS, STORAGE_FAILED, for_client
from stator_node.engine.operations.items import Answer
from stator_node.engine.operations.key_guard import KeyGuard
from stator_node.pending import Pending

# The key's length, and the item's size as DynamoDB counts it. The key and the item's JSON follow.
PUT_HEADER: Final = Struct(">HI")
LARGE_ITEM_BYTES: Final = 32 * 1024


def is_plain_put(request: PutItem, table: Table) -> bool:
    """Return whether the put only stores the item, and at most a change record.

    A large item is sent like this to any table, so that the leader does not validate it again.
    """
    return request.is_plain and (
        table.is_plain or table.has_only_feed or request.item_size > LARGE_ITEM_BYTES
    )


def is_plain_get(request: GetItem) -> bool:
    """Return whether the get asks for the whole item and nothing else."""
    return request.projection is None and request.return_consumed_capacity == NONE


def put_body(key: bytes, request: PutItem) -> bytes:
    """Return the body of a PLAIN_PUT."""
    return PUT_HEADER.pack(len(key), request.item_size) + key + orjson.dumps(request.item)


def read_put(body: bytes, start: int) -> tuple[bytes, bytes, int]:
    """Return the key, the item's JSON and its size. Raises struct.error for a short body."""
    key_bytes, size = PUT_HEADER.unpack_from(body, start)
    key_start = start + PUT_HEADER.size
    key_end = key_start + key_bytes
    return body[key_start:key_end], body[key_end:], size


def check_table(table: Table, key: bytes) -> None:
    """Raise ResourceNotFoundException if the gateway made the key for a table that is gone."""
    if identifier_of(key) != table.identifier:
        raise ResourceNotFoundException("Requested resource not found")


def parsed_put(table: Table, payload: bytes, size: int) -> PutItem:
    """Return the request for a table that needs the item's attributes."""
    put = PutItem(table.name, {}, size)
    put.item = orjson.loads(payload) if table.strong else parse_item(table, put, payload)
    return put


def store_put(
    executor: ItemExecutor,
    table: Table,
    key: bytes,
    payload: bytes,
    size: int,
    beside: Sequence[StoredWrite],
) -> Pending[bytes]:
    """Store an item in a table that is plain or `has_only_feed`. Raises DynamoDBError."""
    commit = executor.commit
    if commit.failed is not None:
        raise InternalServerError(STORAGE_FAILED)
    if commit.space:
        raise ServiceUnavailable(FULL)
    meter = executor.meters.of(table)
    timestamp = executor.stamps.next(int(executor.clock.now() * 1000))
    try:
        if table.is_plain:
            meter.write(key, size, commit.item)
            group = commit.stage(key, item_format.encode(key, payload, size, timestamp), beside)
        else:
            stored = commit.item(key)
            done = evaluate_plain_put(table, key, stored, payload, size, executor.view, timestamp)
            meter.take(meter.writes, key, write_units(0, done.size))
            done.beside.extend(beside)
            group = commit.stage(key, done.value, done.beside)
    except STORAGE_ERRORS as error:
        raise for_client(error, (table,)) from None
    identifier = table.identifier
    executor.writes[identifier] = executor.writes.get(identifier, 0) + 1
    return commit.answer_after(group, NOTHING)


class PlainOperations:
    """Answers PLAIN_PUT and PLAIN_GET for one replica."""

    def __init__(
        self,
        table: Callable[[], Table],
        guard: KeyGuard,
        executor: ItemExecutor,
        usual_put: Callable[[PutItem], Answer],
    ) -> None:
        """`table` raises ResourceNotFoundException while the table is not served.

        The parts of `executor` are used directly, to save its calls.
        """
        self._table = table
        self._guard = guard
        self._commit = executor.commit
        self._executor = executor
        self._usual_put = usual_put
        self._meter_of = executor.meters.of
        self._on_large_read = executor.on_large_read
        self._disk = executor.disk_reads

    def put(self, body: bytes) -> Answer:
        """Store the item. Raises DynamoDBError, OutsideRange, or struct.error for a short body."""
        key, payload, size = read_put(body, 0)
        table = self._table_of(key)
        if not (table.is_plain or table.has_only_feed):
            return self._usual_put(parsed_put(table, payload, size))
        if self._disk.is_checking:
            enforces = self._meter_of(table).enforces
            self._disk.need(point_reads(table, None, key, needs_item=enforces))
        self._guard.check(key)
        return store_put(self._executor, table, key, payload, size, ())

    def get(self, key: bytes) -> Answer:
        """Return the item under a stored key. Raises DynamoDBError, OutsideRange."""
        table = self._table_of(key)
        if self._disk.is_checking:
            self._disk.need([("items", key)])
        self._guard.check(key)
        commit = self._commit
        if commit.reads_failed:
            raise InternalServerError(STORAGE_FAILED)
        try:
            stored = commit.store.get(key)
            self._meter_of(table).read(key, stored, not self._guard.is_eventual)
            if stored is None:
                return NOTHING
            if len(stored) > READ_UNIT_BYTES:
                size = item_format.size_of(stored)
                self._on_large_read(key, read_units(size, not self._guard.is_eventual))
            return b'{"Item":' + item_format.payload_of(key, stored) + b"}"
        except STORAGE_ERRORS as error:
            raise for_client(error, (table,)) from None

    def _table_of(self, key: bytes) -> Table:
        table = self._table()
        check_table(table, key)
        return table
