"""Writes through the cache: to the table, then into the cache, then the answer.

The item of a put, an update or a delete is kept; those of a transaction are dropped. Before the
answer the cache's other nodes drop them too, so a client reads its own writes at any of them.

An item is also dropped instead of kept if its write returns old or only updated values, or could be
a deduplicated retry.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

import orjson

from stator_core.errors import DynamoDBError
from stator_core.features.cache.contents import Contents, Fill
from stator_core.features.cache.item_answers import ABSENT, answer_of
from stator_core.json_types import Body
from stator_core.model.keys import keys
from stator_core.model.keys.rules import check_key
from stator_core.model.tables.table import Table
from stator_core.requests.items import batch_write_item, delete_item, put_item, update_item
from stator_core.requests.items.put_item import PutItem
from stator_core.requests.members.return_values import NONE
from stator_core.requests.partiql.plans import Plans
from stator_core.requests.partiql.transaction import Transaction
from stator_core.requests.transactions import transact_write_items
from stator_node.engine.operations.items import Answer
from stator_node.engine.operations.statements import Execute
from stator_node.features.cache.freshness import Freshness, hashes_of
from stator_node.interfaces import Caller, Clock
from stator_node.pending import Pending, as_pending, begun, pass_on

Written = tuple[Table, bytes, bytes | None]  # a stored key, and what GetItem answers afterwards
_ALL_NEW: Final = "ALL_NEW"
_ALL_PROCESSED: Final = b'"UnprocessedItems":{}'


class Writes:
    def __init__(
        self,
        contents: Contents,
        freshness: Freshness,
        serving: Callable[[str], Table],
        execute: Execute,
        clock: Clock,
    ) -> None:
        self._contents = contents
        self._freshness = freshness
        self._serving = serving
        self._execute = execute
        self._monotonic = clock.monotonic
        self._plans = Plans(serving)

    def by_name(self) -> dict[str, Callable[[Body, Caller], Answer]]:
        return {
            "PutItem": partial(self._write, "PutItem", self._of_put),
            "DeleteItem": partial(self._write, "DeleteItem", self._of_delete),
            "UpdateItem": self._update_item,
            "BatchWriteItem": partial(self._write, "BatchWriteItem", self._of_batch),
            "TransactWriteItems": partial(self._write, "TransactWriteItems", self._of_transaction),
            "ExecuteTransaction": partial(self._write, "ExecuteTransaction", self._of_statements),
        }

    def _write(
        self, operation: str, read: Callable[[Body], list[Written]], body: Body, caller: Caller
    ) -> Answer:
        written = _or_none(read, body)

        def results(answer: bytes) -> tuple[bytes, list[bytes | None]]:
            is_whole = operation != "BatchWriteItem" or _ALL_PROCESSED in answer
            return answer, [item if is_whole else None for _, _, item in written]

        return self._through(operation, body, caller, written, results)

    def _update_item(self, body: Body, caller: Caller) -> Answer:
        """Update an item.

        If the client wants nothing back, fetch the new item only for the cache.
        """
        wanted = body.get("ReturnValues") or NONE
        written = _or_none(self._of_update, body)
        if written and wanted == NONE and not caller.invocation:  # See `_begin`.
            body = type(body)(body, ReturnValues=_ALL_NEW)

        def results(answer: bytes) -> tuple[bytes, list[bytes | None]]:
            if wanted not in (NONE, _ALL_NEW):
                return answer, [None]
            members = orjson.loads(answer)
            item = members.pop("Attributes", None)
            kept = None if item is None else answer_of(orjson.dumps(item))
            return orjson.dumps(members) if wanted == NONE else answer, [kept]

        return self._through("UpdateItem", body, caller, written, results)

    def _through(
        self,
        operation: str,
        body: Body,
        caller: Caller,
        written: list[Written],
        results: Callable[[bytes], tuple[bytes, list[bytes | None]]],
    ) -> Answer:
        """Execute a write, update the cache, and then answer.

        `results` makes the client's answer, and what is kept of each item.
        """
        if not written:
            return self._execute(operation, body, caller)
        fills = [self._begin(table, key, caller) for table, key, _ in written]
        answer: Pending[bytes] = Pending()

        def ended(done: Pending[bytes]) -> None:
            items: list[bytes | None] = [None] * len(fills)
            if done.error is None:
                told, items = results(done.result())
                done = as_pending(told)
            telling = None
            if _may_have_happened(done.error) or operation == "BatchWriteItem":
                for fill, item in zip(fills, items, strict=True):
                    self._contents.end(fill, item, self._monotonic())
                telling = self._freshness.tell([fill.key for fill in fills])
            else:
                for fill in fills:
                    self._contents.abandon(fill)
            as_pending(telling).listen(lambda _: pass_on(answer, done))

        begun(partial(self._execute, operation, body, caller)).listen(ended)
        return answer

    def _begin(self, table: Table, key: bytes, caller: Caller) -> Fill:
        """Begin a write's fill. An SDK's repeated call is not kept, as its answer may be old."""
        leases = None
        if not caller.invocation and (leases := self._freshness.leases(hashes_of(key))) is None:
            self._freshness.acquire(hashes_of(key))  # for the next one
        fill = Fill(key, None, table, leases, self._monotonic(), is_write=True)
        self._contents.begin(fill)
        return fill

    # What each operation writes.

    def _of_put(self, body: Body) -> list[Written]:
        return [self._of_one(put_item.parse(body))]

    def _of_delete(self, body: Body) -> list[Written]:
        return [self._of_one(delete_item.parse(body))]

    def _of_update(self, body: Body) -> list[Written]:
        request = update_item.parse(body)
        table = self._serving(request.table_name)
        check_key(table, request.key)
        return [(table, keys.item_key(table, request.key), None)]

    def _of_one(self, request: batch_write_item.Write) -> Written:
        table = self._serving(request.table_name)
        request.check(table)
        item = answer_of(orjson.dumps(request.item)) if isinstance(request, PutItem) else ABSENT
        return table, keys.item_key(table, request.key_item()), item

    def _of_batch(self, body: Body) -> list[Written]:
        request = batch_write_item.parse(body)
        return [self._of_one(write) for wanted in request.tables for write in wanted.writes]

    def _of_transaction(self, body: Body) -> list[Written]:
        request = transact_write_items.parse(body, lambda _: False)
        return [(each.table, each.key, None) for each in request.actions(self._serving)]

    def _of_statements(self, body: Body) -> list[Written]:
        actions = Transaction(body, self._plans).actions
        return [(each.table, each.key, None) for each in actions]


def _or_none(read: Callable[[Body], list[Written]], body: Body) -> list[Written]:
    """Return the items that a request writes, or none if it is invalid.

    The router then refuses it, with DynamoDB's first error.

    Parsers make values canonical in place, so `read` gets a copy.
    """
    try:
        return read(type(body)(orjson.loads(orjson.dumps(body))))
    except DynamoDBError, orjson.JSONEncodeError:
        return []


def _may_have_happened(error: BaseException | None) -> bool:
    return not isinstance(error, DynamoDBError) or error.http_status >= 500
