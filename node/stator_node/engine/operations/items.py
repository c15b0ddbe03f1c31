"""Item operations: from a JSON body to the answer, in DynamoDB's order of checks.

Each operation parses its body (`stator_core.requests`), looks up its table, checks the request
against it, and hands it to `commit/item_executor.py`. Of several mistakes, the first one is raised.
`DiskReads.need` and `KeyGuard.check` come before any change, because both may have the request
handled again.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, Any, Final

import orjson

from stator_core.capacity import merge_consumed, read_units
from stator_core.engine.partitions.partition import WriteRequest
from stator_core.engine.throttling.refusals import THROTTLED
from stator_core.errors import DynamoDBError, ResourceNotFoundException
from stator_core.limits import BATCH_GET_PARTITION_BYTES_MAX, PAGE_BYTES_MAX, READ_UNIT_BYTES
from stator_core.model.expressions.translated import (
    BYTES_BEFORE,
    END_PLACE,
    PAGE_BYTES,
    START_PLACE,
    Translated,
)
from stator_core.model.feeds import index_keys
from stator_core.model.formats import item_format
from stator_core.model.keys import keys
from stator_core.model.keys.bounds import bound_from_text
from stator_core.model.keys.key_format import PREFIX_BYTES
from stator_core.model.tables.table import Table
from stator_core.requests.items import (
    batch_get_item,
    batch_write_item,
    delete_item,
    get_item,
    put_item,
    update_item,
)
from stator_core.requests.items.batch_get_item import BatchGetAnswer, BatchGetItem
from stator_core.requests.items.batch_write_item import BatchWriteAnswer, BatchWriteItem
from stator_core.requests.items.put_item import PutItem
from stator_core.requests.ranges import query, scan
from stator_core.requests.ranges.read import RangeRead
from stator_node.engine.commit.item_executor import Charge, ItemExecutor
from stator_node.engine.commit.request_steps import STEP_BYTES, RequestSteps, in_steps
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS, for_client
from stator_node.engine.disk_reads.misses import Walk
from stator_node.engine.operations.write_portions import write_in_portions, write_portions
from stator_node.pending import Pending, after, as_pending, then

if TYPE_CHECKING:
    from stator_node.engine.operations.key_guard import KeyGuard

Answer = bytes | Pending[bytes]
ItemOperation = Callable[[dict[str, Any]], Answer]
ParseWrite = Callable[[dict[str, Any]], WriteRequest]


# Members that a gateway adds to a Scan, besides those of `translated.py`.
IS_OWN: Final = "StatorIsOwn"  # whether the body was an `OwnScan`
IS_STATEMENT: Final = "StatorIsStatement"  # whether it was `Translated` from PartiQL
# With a Limit, what exceeds this for each item is not loaded ahead.
USUAL_ITEM_BYTES: Final = 2_048


class OwnScan(dict[str, Any]):
    """The body of a Scan that no client has sent: it costs no units."""

    __slots__ = ()


class ItemOperations:
    """The operations on items of one replica."""

    def __init__(
        self, serving: Callable[[str], Table], executor: ItemExecutor, guard: KeyGuard | None = None
    ) -> None:
        """`serving` finds the table of a name or ARN, or raises ResourceNotFoundException.

        `guard` is None where one replica holds everything.
        """
        self._serving = serving
        self._executor = executor
        self._guard = guard

    def by_name(self) -> dict[str, ItemOperation]:
        """Return the operations by DynamoDB's names."""
        return {
            "PutItem": partial(self._write, put_item.parse),
            "GetItem": self._get_item,
            "UpdateItem": partial(self._write, update_item.parse),
            "DeleteItem": partial(self._write, delete_item.parse),
            "Query": self._query,
            "Scan": self._scan,
            "BatchGetItem": self._batch_get_item,
            "BatchWriteItem": self._batch_write_item,
        }

    def put(self, request: PutItem) -> Answer:
        """Execute a put whose item a gateway has validated and measured."""
        return self._write(lambda _: request, {})

    def _write(self, parse: ParseWrite, body: dict[str, Any]) -> Answer:
        request = parse(body)
        table = self._serving(request.table_name)
        request.check(table)
        if (disk := self._executor.disk_reads).is_checking:
            disk.need(self._executor.reads_of(table, request))
        if self._guard is not None:
            self._guard.check(keys.item_key(table, request.key_item()))
        return self._executor.write(table, request)

    def _get_item(self, body: dict[str, Any]) -> Answer:
        request = get_item.parse(body)
        table = self._serving(request.table_name)
        request.check(table)
        if (disk := self._executor.disk_reads).is_checking:
            disk.need([("items", keys.item_key(table, request.key))])
        if self._guard is not None:
            self._guard.check(keys.item_key(table, request.key))
        if table.strong and request.consistent_read:
            return self._caught_up([table], partial(self._executor.get, table, request))
        return self._executor.get(table, request)

    def _caught_up(self, tables: list[Table], read: Callable[[], Answer]) -> Answer:
        """Run `read` once these strong tables have applied their cross-Region logs.

        A storage node has caught up before it gets here, since it must confirm its lead afterwards.
        """
        if not tables or self._guard is not None:
            return read()
        rest = partial(self._caught_up, tables[1:], read)
        return after(self._executor.strong_items.catch_up(tables[0]), rest)

    def _query(self, body: dict[str, Any]) -> Answer:
        request = query.parse(body)
        read = request.bind(self._serving(request.table_name))
        is_global = read.index is not None and read.index.is_global
        if is_global and self._guard is not None and START_PLACE in body:
            _take_part(self._guard, read, body)
        if self._executor.disk_reads.is_checking:
            self._need_page(read)
        if self._guard is not None:
            self._guard.check_query(read)
        if type(body) is Translated and type(left := body.get(PAGE_BYTES)) is int:
            read.page_bytes_max = min(read.page_bytes_max, left)
        prefix = read.ranges[0][0][:PREFIX_BYTES] if read.ranges else b""
        operation = "ExecuteStatement" if type(body) is Translated else "Query"
        return self._page(read, self._admitted(read, operation, prefix))

    def _scan(self, body: dict[str, Any]) -> Answer:
        request = scan.parse(body)
        read = request.bind(self._serving(request.table_name))
        is_own, is_statement = type(body) is OwnScan, type(body) is Translated
        if self._guard is not None:
            is_own, is_statement = body.get(IS_OWN, False), body.get(IS_STATEMENT, False)
            _take_part(self._guard, read, body)
        if self._executor.disk_reads.is_checking:
            self._need_page(read)
        if is_own:
            return self._page(read, lambda _units, _items: None)
        operation = "ExecuteStatement" if is_statement else "Scan"
        return self._page(read, self._admitted(read, operation, b""))

    def _need_page(self, read: RangeRead) -> None:
        fetched = self._executor.fetched_by(read) if read.fetch_base else None
        self._executor.disk_reads.need((), _walks(read), fetched)

    def _admitted(self, read: RangeRead, operation: str, prefix: bytes) -> Charge:
        """Admit a page or raise a throttling error, and return the function that charges it.

        A page that `goes_on` from another partition was admitted there, and must be able to end.
        """
        meters = self._executor.meters
        meter = meters.of(read.table)
        budget = meter.reads_of(read.index)
        if prefix and meter.watcher is not None:
            prefix = read.partition_key()
        if not read.goes_on:
            meter.admit(budget, prefix)

        def charge(units: float, items: int) -> None:
            meter.charge(budget, prefix, units)
            if units > 1 and prefix:
                self._executor.on_large_read(prefix, units)
            meters.returned(read.table, operation, items)

        return charge

    def _page(self, read: RangeRead, charge: Charge) -> Answer:
        if read.table.strong and read.consistent_read:
            page = self._caught_up([read.table], partial(self._executor.read_page, read, charge))
        else:
            page = self._executor.read_page(read, charge)
        return page if isinstance(page, bytes) else self._unless_deleted([read.table], page)

    def _unless_deleted(self, tables: list[Table], reading: Pending[bytes]) -> Pending[bytes]:
        """Fail a read that outlasts one of its tables, since its later steps found no items."""

        def checked(answer: bytes) -> bytes:
            if any(self._serving(each.name).identifier != each.identifier for each in tables):
                raise ResourceNotFoundException("Requested resource not found")
            return answer

        return then(reading, checked)

    def _batch_get_item(self, body: dict[str, Any]) -> Answer:
        request = batch_get_item.parse(body)
        tables = [self._serving(wanted.table_name) for wanted in request.tables]
        for wanted, table in zip(request.tables, tables, strict=True):
            wanted.check(table)
        stored_keys = [
            [keys.item_key(table, key) for key in wanted.keys]
            for wanted, table in zip(request.tables, tables, strict=True)
        ]
        if (disk := self._executor.disk_reads).is_checking:
            disk.need([("items", key) for wanted in stored_keys for key in wanted])
        if self._guard is not None:
            self._guard.check_all([key for wanted in stored_keys for key in wanted])
        steps = self._answer_batch_get(request, tables, stored_keys)
        asked = zip(request.tables, tables, strict=True)
        strong = [table for wanted, table in asked if table.strong and wanted.consistent_read]
        answer = self._caught_up(strong, lambda: in_steps(steps))
        return answer if isinstance(answer, bytes) else self._unless_deleted(tables, answer)

    def _answer_batch_get(
        self, request: BatchGetItem, tables: list[Table], stored_keys: list[list[bytes]]
    ) -> RequestSteps[bytes]:
        try:
            return (yield from self._batch_get(request, tables, stored_keys))
        except STORAGE_ERRORS as error:
            raise for_client(error, tables) from None

    def _until_durable(self, stored_keys: list[list[bytes]]) -> RequestSteps[None]:
        """Wait until what the store shows under these keys is durable."""
        prefixes = [key[:PREFIX_BYTES] for wanted in stored_keys for key in wanted]
        if isinstance(durable := self._executor.read_durable(prefixes, bytes), Pending):
            yield durable
            durable.result()

    def _next_step(self, stored_keys: list[list[bytes]]) -> RequestSteps[None]:
        """Let other requests run. A split may take keys away meanwhile: raises OutsideRange."""
        yield None
        yield from self._until_durable(stored_keys)
        if self._guard is not None:
            for key in chain.from_iterable(stored_keys):
                self._guard.check_held(key)

    def _batch_get(
        self, request: BatchGetItem, tables: list[Table], stored_keys: list[list[bytes]]
    ) -> RequestSteps[bytes]:
        """Read the keys. Throttled ones become UnprocessedKeys; if all are, raise."""
        yield from self._until_durable(stored_keys)
        answer, step_bytes = BatchGetAnswer(request), 0
        throttled: list[DynamoDBError] = []
        read = item_format.payload_and_size
        # The bytes returned for each partition key, if they are limited.
        given = Counter[bytes]() if request.is_by_partition else None
        for table_number, wanted in enumerate(stored_keys):
            meter = self._executor.meters.of(tables[table_number])
            is_consistent = request.tables[table_number].consistent_read
            for key_number, key in enumerate(wanted):
                if answer.full:
                    answer.leave(table_number, key_number)
                    continue
                if step_bytes >= STEP_BYTES:
                    yield from self._next_step(stored_keys)
                    step_bytes = 0
                stored = self._executor.store.get(key)
                step_bytes += len(stored or b"")
                payload, size = (None, 0) if stored is None else read(key, stored)
                if given and given[key[:PREFIX_BYTES]] + size > BATCH_GET_PARTITION_BYTES_MAX:
                    answer.leave(table_number, key_number)
                    continue
                try:
                    meter.read(key, stored, is_consistent)
                except THROTTLED as error:
                    throttled.append(error)
                    answer.leave(table_number, key_number)
                    continue
                if size > READ_UNIT_BYTES:
                    self._executor.on_large_read(key, read_units(size, is_consistent))
                if given is not None:
                    given[key[:PREFIX_BYTES]] += size
                answer.feed(table_number, key_number, payload, size)
        if len(throttled) == sum(map(len, stored_keys)):
            raise throttled[0]
        response = answer.response()
        if len(response) > PAGE_BYTES_MAX:
            yield None  # Sending it is a step of its own.
        return response

    def _batch_write_item(self, body: dict[str, Any]) -> Answer:
        request = batch_write_item.parse(body)
        tables = [self._serving(wanted.table_name) for wanted in request.tables]
        for wanted, table in zip(request.tables, tables, strict=True):
            wanted.check(table)
        writes = [
            (table, write)
            for wanted, table in zip(request.tables, tables, strict=True)
            for write in wanted.writes
        ]
        if (disk := self._executor.disk_reads).is_checking:
            disk.need([read for each in writes for read in self._executor.reads_of(*each)])
        if self._guard is not None:
            self._guard.check_all([keys.item_key(of, write.key_item()) for of, write in writes])
        if self._guard is None and len(write_portions(writes)) > 1:  # A gateway divides its own.
            written = as_pending(in_steps(write_in_portions(self._executor, self._serving, writes)))
        else:
            written = self._executor.write_all(writes)
        return then(written, partial(_batch_answer_with_index_keys, request, tables))


def _batch_answer_with_index_keys(
    request: BatchWriteItem, tables: list[Table], answers: list[bytes]
) -> bytes:
    if index_keys.MARK not in [answer[:1] for answer in answers]:
        return batch_write_answer(request, tables, answers)
    parts = list(map(index_keys.detach, answers))
    changed = [key for named, _ in parts for key in named]
    merged = batch_write_answer(request, tables, [answer for _, answer in parts])
    return index_keys.attach(changed, merged)


def _take_part(guard: KeyGuard, read: RangeRead, body: dict[str, Any]) -> None:
    """Narrow a read to the part of its page that the gateway asks of this partition."""
    guard.clip(read, bound_from_text(body[START_PLACE]), bound_from_text(body[END_PLACE]))
    read.page_bytes_max = min(read.page_bytes_max, body.get(PAGE_BYTES, PAGE_BYTES_MAX))
    if (before := body.get(BYTES_BEFORE)) is not None:
        read.bytes_before, read.whole = before, False


def _walks(read: RangeRead) -> list[Walk]:
    """Return what a page is likely to read. A page seldom gets beyond its first range."""
    size = read.page_bytes_max
    if read.limit is not None:
        size = min(size, read.limit * USUAL_ITEM_BYTES)
    return [Walk(read.family, start, end, read.reverse, size) for start, end in read.ranges[:1]]


def batch_write_answer(request: BatchWriteItem, tables: list[Table], answers: list[bytes]) -> bytes:
    """Merge the answers of the single writes, which come in the order of the request.

    An empty answer means that the write was throttled.
    """
    answer = BatchWriteAnswer(request)
    if not all(answers):
        places = [
            (number, write)
            for number, wanted in enumerate(request.tables)
            for write in range(len(wanted.writes))
        ]
        for place, told in zip(places, answers, strict=True):
            if not told:
                answer.leave(*place)
    if (
        request.return_consumed_capacity == "NONE"
        and request.return_item_collection_metrics == "NONE"
    ):
        return answer.response()
    consumed: list[dict[str, Any]] = []
    metrics: dict[str, list[dict[str, Any]]] = {}
    position = 0
    for wanted, table in zip(request.tables, tables, strict=True):
        count = len(wanted.writes)
        parts = [orjson.loads(part) for part in answers[position : position + count] if part]
        position += count
        if not parts:
            continue
        if request.return_consumed_capacity != "NONE":
            consumed.append(merge_consumed([part["ConsumedCapacity"] for part in parts]))
        if request.return_item_collection_metrics == "SIZE" and table.local_indexes:
            metrics[wanted.sent_name] = merge_metrics(
                [part["ItemCollectionMetrics"] for part in parts]
            )
    return answer.response(
        consumed if request.return_consumed_capacity != "NONE" else None,
        metrics,
    )


def merge_metrics(parts: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the last ItemCollectionMetrics of each item collection."""
    return list({repr(part["ItemCollectionKey"]): part for part in parts}.values())
