"""A router's side of writes that have an invocation id: it names each, and reports its outcome.

The core's `transactions/invocations.py` has the promise and its reasons, and `remembered_writes.py`
the partition's side. A batch is so many single writes, each with a memo beside its item.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Final

import orjson

from stator_core.clock import stamp_at
from stator_core.engine.partitions.partition import WriteRequest
from stator_core.engine.transactions import invocations
from stator_core.engine.transactions.invocations import Invocation
from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    OutcomeUnknown,
    ServiceUnavailable,
    TransactionConflictException,
    ValidationException,
)
from stator_core.json_types import Body
from stator_core.model.keys import keys
from stator_core.model.tables.storage_quota import quota_message
from stator_core.model.tables.table import Table
from stator_core.requests.items import batch_write_item, delete_item, put_item, update_item
from stator_core.requests.items.batch_write_item import BatchWriteItem
from stator_core.requests.items.put_item import PutItem
from stator_node.engine.commit.item_executor import NOT_WRITTEN
from stator_node.engine.commit.request_steps import RequestSteps, in_steps
from stator_node.engine.operations.invoked import answer_of
from stator_node.engine.operations.items import Answer, batch_write_answer
from stator_node.engine.operations.write_portions import portions_by_weight, write_weights
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import Pending, all_ended, begun, failed

SINGLE_WRITES: Final[dict[str, Callable[[Body], WriteRequest]]] = {
    "PutItem": put_item.parse,
    "UpdateItem": update_item.parse,
    "DeleteItem": delete_item.parse,
}
PLAIN_PUT: Final = "PlainPut"  # in place of an operation's name


class NamedWrite:
    """One attempt of a checked write of one item.

    `content` is the JSON of a request for that write alone, or of the item if it is a PLAIN_PUT.
    Its form must not depend on the table, which may change between two attempts.
    """

    __slots__ = ("content", "invocation", "key", "operation", "request", "table")

    def __init__(
        self, table: Table, request: WriteRequest, operation: str, body: Body, attempt: Invocation
    ) -> None:
        """The name of `attempt` is that of the whole call."""
        if isinstance(request, PutItem) and request.is_plain and request.checks_indexes:
            operation, body = PLAIN_PUT, request.item
        self.table = table
        self.request = request
        self.key = keys.item_key(table, request.key_item())
        self.operation = operation
        # Some SDKs write the members of a map in another order each time.
        self.content = orjson.dumps(body, option=orjson.OPT_SORT_KEYS)
        name = invocations.name_of(attempt.name + operation.encode(), self.content)
        self.invocation = Invocation(name, attempt.arrived_at, attempt.is_resent)


class Deduplication:
    """Each operation raises, or fails with, DynamoDBError."""

    def __init__(
        self,
        serving: Callable[[str], Table],
        write: Callable[[NamedWrite], Pending[bytes]],
        now: Callable[[], float],
    ) -> None:
        """`write` takes a write to its partition, and returns the outcome."""
        self._serving = serving
        self._write = write
        self._now = now

    def operations(self) -> dict[str, ApiOperation]:
        """Return the operations by DynamoDB's names, for callers that have an `invocation`."""
        operations: dict[str, ApiOperation] = {"BatchWriteItem": self._batch}
        for name in SINGLE_WRITES:
            operations[name] = partial(self._single, name)
        return operations

    def _attempt(self, caller: Caller) -> Invocation:
        call = invocations.call_of(caller.principal, caller.invocation)
        arrived_at = stamp_at(int((caller.invoked_at or self._now()) * 1000))
        return Invocation(call, arrived_at, caller.is_resent)

    def _single(self, operation: str, body: Body, caller: Caller) -> Answer:
        request = SINGLE_WRITES[operation](body)  # What this refuses, it refuses in every attempt.
        try:
            table = self._serving(request.table_name)
            request.check(table)
            write = NamedWrite(table, request, operation, body, self._attempt(caller))
            return answer_of(self._write(write), caller.is_resent)
        except ValidationException as error:
            raise invocations.unstored_refusal(error, caller.is_resent) from None

    def _batch(self, body: Body, caller: Caller) -> Answer:
        request = batch_write_item.parse(body)
        try:
            tables = self._checked_tables(request)
        except ValidationException as error:
            raise invocations.unstored_refusal(error, caller.is_resent) from None
        attempt, writes = self._attempt(caller), list[NamedWrite]()
        options = batch_write_item.options_of(body)
        for wanted, table in zip(request.tables, tables, strict=True):
            for write, sent in zip(wanted.writes, wanted.sent, strict=True):
                alone = {**options, "RequestItems": {wanted.sent_name: [sent]}}
                writes.append(NamedWrite(table, write, "BatchWriteItem", alone, attempt))
        return in_steps(self._batch_steps(request, tables, writes, caller.is_resent))

    def _checked_tables(self, request: BatchWriteItem) -> list[Table]:
        tables = [self._serving(wanted.table_name) for wanted in request.tables]
        for wanted, table in zip(request.tables, tables, strict=True):
            wanted.check(table)
            if table.is_over_quota and any(isinstance(write, PutItem) for write in wanted.writes):
                raise ValidationException(quota_message(table.name))  # It must not fail in part.
        return tables

    def _batch_steps(
        self,
        request: BatchWriteItem,
        tables: list[Table],
        writes: list[NamedWrite],
        is_resent: bool,
    ) -> RequestSteps[bytes]:
        ended: list[Pending[bytes]] = []
        for portion in _portions(writes):
            if ended:
                yield None
            for write in writes[portion]:
                outcome: Pending[bytes] = begun(partial(self._write, write))
                ended.append(answer_of(outcome, is_resent))
            yield all_ended(ended[portion])
            away = [end.error for end in ended if isinstance(end.error, ServiceUnavailable)]
            if away:  # Each further portion might wait its own seconds for the same partition.
                ended += [failed(away[0]) for _ in writes[len(ended) :]]
                break
        errors = [end.error for end in ended if end.error is not None]
        _check_batch(errors, len(writes), is_resent)
        return batch_write_answer(request, tables, [end.value or b"" for end in ended])


def _portions(writes: Sequence[NamedWrite]) -> list[slice]:
    """An item's JSON may be far longer than its size, and is what the partition must handle."""
    weights = write_weights([(write.table, write.request) for write in writes])
    lengths = [len(write.content) for write in writes]
    return portions_by_weight([max(pair) for pair in zip(weights, lengths, strict=True)])


def _check_batch(errors: list[BaseException], count: int, is_resent: bool) -> None:
    """Raise unless the writes that got these errors may be given back as UnprocessedItems."""
    for error in errors:
        if isinstance(error, OutcomeUnknown) or not isinstance(error, DynamoDBError):
            raise error
    for error in errors:
        # An earlier attempt may still carry out a write without an outcome.
        is_open = is_resent and not isinstance(error, invocations.REFUSALS)
        if is_open or isinstance(error, InternalServerError):
            raise error
    refused = [error for error in errors if not isinstance(error, TransactionConflictException)]
    for error in refused:
        if len(refused) == count or not isinstance(error, NOT_WRITTEN):
            raise error
