"""A partition's side of writes that have an invocation id: it stores each outcome with its write.

The core's `transactions/invocations.py` has the rules. A gateway sends its leader a
WRITE_ONCE:

    name | arrived at u64 | is resent u8 | operation u8 | a PLAIN_PUT's body, or the request's JSON

Invariants: a write and its memo share a log entry. The memo is looked up before locks, room and
units, so that none of these hides what an earlier attempt has done.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from struct import Struct
from typing import Final

import orjson

from stator_core.clock import stamp_at
from stator_core.engine.full_disk import check_following_write, check_writes
from stator_core.engine.partitions.partition import NOTHING, WriteRequest, point_reads
from stator_core.engine.transactions import invocations
from stator_core.engine.transactions.invocations import Invocation
from stator_core.errors import DynamoDBError, InternalServerError
from stator_core.model.expressions.translated import from_gateway
from stator_core.model.feeds import index_keys
from stator_core.model.keys import keys
from stator_core.model.tables.table import Table
from stator_core.requests.items import batch_write_item
from stator_core.requests.items.put_item import PutItem
from stator_core.requests.members.return_values import NONE
from stator_node.engine.commit.group_commit import STORAGE_FAILED
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS, for_client
from stator_node.engine.operations import plain
from stator_node.engine.operations.key_guard import KeyGuard
from stator_node.engine.transactions.deduplication import PLAIN_PUT, SINGLE_WRITES, NamedWrite
from stator_node.pending import Pending, after

HEADER: Final = Struct(">16sQ?B")
OPERATIONS: Final = (PLAIN_PUT, "PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem")


def message_of(write: NamedWrite) -> bytes:
    """Return the body of a WRITE_ONCE."""
    name, arrived_at, is_resent = write.invocation
    header = HEADER.pack(name, arrived_at, is_resent, OPERATIONS.index(write.operation))
    if write.operation == PLAIN_PUT and isinstance(write.request, PutItem):
        header += plain.PUT_HEADER.pack(len(write.key), write.request.item_size) + write.key
    return header + write.content


class RememberedWrites:
    """The writes of one replica. Each returns its outcome, or an error that is none."""

    def __init__(
        self,
        executor: ItemExecutor,
        guard: KeyGuard | None = None,
        throttled: Callable[[], DynamoDBError | None] | None = None,
    ) -> None:
        """Only a cluster has a `guard`, and is `throttled` while a global index is behind."""
        self._executor = executor
        self._commit = executor.commit
        self._guard = guard
        self._throttled = throttled

    def receive(self, serving: Callable[[], Table], message: bytes) -> Pending[bytes]:
        """Handle a WRITE_ONCE. Raises as `write` does."""
        name, arrived_at, is_resent, number = HEADER.unpack_from(message)
        invocation, operation = Invocation(name, arrived_at, is_resent), OPERATIONS[number]
        table = serving()
        request: WriteRequest
        if operation == PLAIN_PUT:
            key, payload, size = plain.read_put(message, HEADER.size)
            plain.check_table(table, key)
            if table.is_plain or table.has_only_feed:
                return self._put(table, key, payload, size, invocation)
            request = plain.parsed_put(table, payload, size)
        elif operation == "BatchWriteItem":
            batch = batch_write_item.parse(orjson.loads(message[HEADER.size :]))
            request = batch.tables[0].writes[0]
        else:
            request = SINGLE_WRITES[operation](from_gateway(orjson.loads(message[HEADER.size :])))
        request.check(table)
        return self.write(table, request, keys.item_key(table, request.key_item()), invocation)

    def write(
        self, table: Table, request: WriteRequest, key: bytes, invocation: Invocation
    ) -> Pending[bytes]:
        """Carry out a checked write, or repeat its outcome.

        Raises DynamoDBError, NotInMemory, and what the guard raises.
        """
        executor, commit = self._executor, self._commit
        memo_key = invocations.memo_key(key, invocation)
        milliseconds = int(executor.clock.now() * 1000)
        now = stamp_at(milliseconds)
        try:
            outcome = self._admit(table, request, key, memo_key, invocation, now)
            if outcome is not None:
                return self._repeat(table, outcome)
            if table.strong is not None:
                noted = self._remember(memo_key, invocations.BEGUN, now)
                return after(noted, partial(executor.write, table, request))
            meter, timestamp = executor.meters.of(table), executor.stamps.next(milliseconds)
            try:
                done = meter.evaluate(table, request, executor.view, timestamp)
            except invocations.REFUSALS as refusal:
                if invocation.is_resent:
                    return self._remember(memo_key, invocations.outcome_of(refusal), now)
                group = commit.witness(key)  # The refusal reveals the item's state.
                if group is None:
                    raise
                return commit.answer_after(group, refusal)
        except STORAGE_ERRORS as error:
            raise for_client(error, (table,)) from None
        if done.unchanged:
            return self._remember(memo_key, done.answer, now)
        beside = [*done.beside, invocations.remembering(memo_key, done.answer, now)]
        executor.writes[table.identifier] = executor.writes.get(table.identifier, 0) + 1
        commit.open.may_have_memos = True
        return commit.answer_after(commit.stage(key, done.value, beside), executor.answer_to(done))

    def _put(
        self, table: Table, key: bytes, payload: bytes, size: int, invocation: Invocation
    ) -> Pending[bytes]:
        """`write` for an item that need not be parsed."""
        executor, commit = self._executor, self._commit
        memo_key = invocations.memo_key(key, invocation)
        now = stamp_at(int(executor.clock.now() * 1000))
        try:
            outcome = self._admit(table, None, key, memo_key, invocation, now)
        except STORAGE_ERRORS as error:
            raise for_client(error, (table,)) from None
        if outcome is not None:
            return self._repeat(table, outcome)
        commit.open.may_have_memos = True
        memo = invocations.remembering(memo_key, NOTHING, now)
        return plain.store_put(executor, table, key, payload, size, (memo,))

    def _admit(
        self,
        table: Table,
        request: WriteRequest | None,
        key: bytes,
        memo_key: bytes,
        invocation: Invocation,
        now: int,
    ) -> bytes | None:
        """Return an earlier attempt's outcome, or None if the write may begin, or raise.

        A `request` of None is a plain put.
        """
        executor, commit, guard = self._executor, self._commit, self._guard
        if executor.disk_reads.is_checking:
            reads = point_reads(table, request, key, needs_item=executor.meters.of(table).enforces)
            executor.disk_reads.need([("transactions", memo_key), *reads])
        if guard is not None:
            guard.check_held(key)
        if commit.failed is not None:
            raise InternalServerError(STORAGE_FAILED)
        stored, is_strong = commit.record(memo_key), table.strong is not None
        outcome = invocations.earlier_outcome(invocation, memo_key, stored, is_strong, now)
        if outcome is not None:
            return outcome
        if self._throttled is not None and (late_index := self._throttled()) is not None:
            raise late_index
        if guard is not None:
            guard.check(key)
        if commit.space:
            check_writes(commit.space, ((table, request),))
            if request is not None and request.return_values != NONE:
                check_following_write(commit.space)  # Its memo is as large as the deleted item.
        return None

    def _repeat(self, table: Table, outcome: bytes) -> Pending[bytes]:
        """Answer with an earlier attempt's outcome, which does not say what that has changed."""
        if self._executor.view.feeds_indexes:
            outcome = index_keys.attach(index_keys.any_keys(table), outcome)
        return self._commit.answer_after(self._commit.collecting, outcome)

    def _remember(self, memo_key: bytes, outcome: bytes, now: int) -> Pending[bytes]:
        """Store an outcome that changes no item."""
        group = self._commit.stage_together((invocations.remembering(memo_key, outcome, now),))
        return self._commit.answer_after(group, outcome)
