"""Deduplicates an SDK's retries of a single write: done once, answered alike for ten minutes.

Used where a server has put the SDK's id of the call into the `Caller`. The answer is stored with
the write, as a transaction's token is. A write that was refused is not remembered.
"""

from __future__ import annotations

from collections.abc import Callable
from hashlib import blake2b
from typing import TYPE_CHECKING, Final

import orjson

from stator_core.engine.full_disk import check_writes
from stator_core.engine.partitions.partition import WriteRequest
from stator_core.engine.transactions import steps
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.json_types import Body
from stator_core.model.formats.transaction_format import ANCHOR_BYTES, DIGEST_BYTES, MEMO
from stator_core.model.keys import keys
from stator_core.model.tables.table import Table
from stator_core.requests.items import delete_item, put_item, update_item
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.transactions.step_runner import run_step
from stator_node.interfaces import Caller
from stator_node.pending import Pending

if TYPE_CHECKING:
    from stator_node.engine.operations.key_guard import KeyGuard

SINGLE_WRITES: Final[dict[str, Callable[[Body], WriteRequest]]] = {
    "PutItem": put_item.parse,
    "UpdateItem": update_item.parse,
    "DeleteItem": delete_item.parse,
}


class Repeatable:
    """A checked single write that may be an SDK's retry. Creating it raises DynamoDBError.

    `sent` is the JSON of the operation, body and call. A request is a repeat only if all are equal.
    """

    __slots__ = ("key", "request", "sent", "table")

    def __init__(
        self, operation: str, body: Body, call: str, serving: Callable[[str], Table]
    ) -> None:
        self.request = SINGLE_WRITES[operation](body)
        self.table = serving(self.request.table_name)
        self.request.check(self.table)
        self.key = keys.item_key(self.table, self.request.key_item())
        # Some SDKs write the members of a map in another order each time.
        self.sent = orjson.dumps((operation, body, call), option=orjson.OPT_SORT_KEYS)

    def write(self, executor: ItemExecutor, guard: KeyGuard | None = None) -> Pending[bytes]:
        """Write, or repeat the stored answer. Raises what the guard raises."""
        if self.table.strong is not None:  # Its cross-Region log carries no answers.
            if guard is not None:
                guard.check(self.key)
            return executor.write(self.table, self.request)
        name = blake2b(self.sent, digest_size=DIGEST_BYTES).digest()
        memo_key = MEMO + self.key[:ANCHOR_BYTES] + name
        if (disk := executor.disk_reads).is_checking:
            disk.need([("transactions", memo_key), *executor.reads_of(self.table, self.request)])

        def step(write_view: WriteView) -> bytes:
            if (memo := steps.remembered(memo_key, write_view)) is not None:
                return memo.answer  # Before the guard: a later lock on the item does not matter.
            if guard is not None:
                guard.check(self.key)
            if executor.commit.space:
                check_writes(executor.commit.space, ((self.table, self.request),))
            writes, answer = steps.write_and_remember(
                self.table, self.request, memo_key, write_view
            )
            executor.stage(writes)
            return answer

        return run_step(executor, (self.table,), step)


def call_of(caller: Caller) -> str:
    return f"{caller.access_key} {caller.invocation}"
