"""Transactions where one process holds everything: one turn of the loop, one batch, one sync.

Nothing is locked, so nothing conflicts. A repeat of a token that is on its way to the disk waits
for it, and is a replay.
"""

from __future__ import annotations

from collections.abc import Sequence

from stator_core.engine.full_disk import check_writes
from stator_core.engine.transactions import steps
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.engine.transactions.messages import NO_VOTES, Outcome
from stator_core.model.formats.transaction_format import ANCHOR_BYTES, NO_DIGEST, Attempt
from stator_core.model.tables.table import Table
from stator_core.requests.transactions.actions import Action, Token, Written, cancelled, reason_of
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.operations.transactions import Found
from stator_node.engine.transactions.step_runner import (
    charge_reads,
    need_reads,
    read_items,
    run_step,
)
from stator_node.pending import Pending, as_pending, then

PRIMARY = bytes(ANCHOR_BYTES)  # of all tokens; no table has the identifier 0


class OneProcess:
    """The `TransactionEngine` of `stator local`."""

    def __init__(self, executor: ItemExecutor) -> None:
        self._executor = executor

    def write(self, actions: Sequence[Action], token: Token | None) -> Pending[Written]:
        if space := self._executor.commit.space:
            check_writes(space, ((each.table, each.request) for each in actions))
        attempt = Attempt(NO_DIGEST, PRIMARY, *(token or ()))
        need_reads(self._executor, actions, attempt)
        written: Written

        def decide(write_view: WriteView) -> bytes:
            nonlocal written
            writes, verdict = steps.decide(attempt, actions, NO_VOTES, write_view)
            if verdict.outcome is Outcome.CANCELLED:
                raise cancelled(verdict.reasons)
            self._executor.stage(writes)
            written = Written(verdict.answers, verdict.outcome is Outcome.REPLAYED)
            return b""

        durable = run_step(self._executor, (each.table for each in actions), decide)
        return then(durable, lambda _: written)

    def read(self, items: Sequence[tuple[Table, bytes]]) -> Pending[list[Found]]:
        if (disk := self._executor.disk_reads).is_checking:
            disk.need([("items", key) for _, key in items])
        durable = self._executor.read_durable([key[:ANCHOR_BYTES] for _, key in items], bytes)
        if isinstance(durable, bytes):
            return as_pending(self._found(items))
        return then(durable, lambda _: self._found(items))

    def _found(self, items: Sequence[tuple[Table, bytes]]) -> list[Found]:
        found = read_items(self._executor.store, items)
        if any(refusals := charge_reads(self._executor, items, found)):
            raise cancelled([None if each is None else reason_of(each) for each in refusals])
        return [None if each is None else each[:2] for each in found]
