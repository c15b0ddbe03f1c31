"""Transactions where one process holds everything: one iteration of the loop, one batch, one sync.

Nothing is locked, so nothing conflicts. A repeat of a token that is on its way to the disk waits
for it, and is a replay. A transaction with many index entries computes them beforehand, in steps
(`index_preparation.py`). Such transactions run one after the other, which bounds their memory.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import closing
from typing import cast

from stator_core.engine.full_disk import check_writes
from stator_core.engine.transactions import steps, tokens
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.engine.transactions.invocations import Invocation, unstored_refusal
from stator_core.engine.transactions.messages import Outcome, Votes
from stator_core.errors import TransactionCanceledException
from stator_core.model.formats.transaction_format import ANCHOR_BYTES, NO_DIGEST, Attempt
from stator_core.model.tables.table import Table
from stator_core.requests.transactions.actions import Action, Token, Written
from stator_core.requests.transactions.together import checked_keys
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.request_steps import RequestSteps, in_steps
from stator_node.engine.operations.transactions import Found
from stator_node.engine.transactions.index_preparation import IndexPreparation, needs_preparation
from stator_node.engine.transactions.step_runner import need_reads, read_together, run_step
from stator_node.pending import Pending, all_ended, as_pending, then

PRIMARY = bytes(ANCHOR_BYTES)  # and the home of all tokens; no table has the identifier 0


class OneProcess:
    """The `TransactionEngine` of `stator local`."""

    def __init__(self, executor: ItemExecutor, serving: Callable[[str], Table]) -> None:
        self._executor = executor
        self._serving = serving
        self._last_prepared: Pending[None] = as_pending(None)

    def write(
        self, actions: Sequence[Action], token: Token | None, invocation: Invocation | None = None
    ) -> Pending[Written]:
        self._check_space(actions)
        attempt = Attempt(NO_DIGEST, PRIMARY, *(token or ()))
        votes = Votes(invocation=invocation)
        need_reads(self._executor, actions, _records_of(attempt, invocation))
        if not needs_preparation(actions):
            return self._decide(attempt, actions, votes)
        work = self._prepare_and_decide(attempt, actions, votes)
        written: Pending[Written] = as_pending(in_steps(work))
        self._last_prepared = all_ended([written])
        return written

    def _check_space(self, actions: Sequence[Action]) -> None:
        if space := self._executor.commit.space:
            check_writes(space, ((each.table, each.request) for each in actions))

    def _prepare_and_decide(
        self, attempt: Attempt, actions: Sequence[Action], votes: Votes
    ) -> RequestSteps[Written]:
        yield self._last_prepared
        commit = cast(GroupCommit, self._executor.commit)
        with closing(IndexPreparation(self._executor, self._serving)) as preparation:
            yield from preparation.steps(actions)
            yield None
            if commit.room_bytes < 0:
                yield commit.room()
            self._check_space(actions)
            try:
                actions = self._on_current_tables(actions)
            except TransactionCanceledException as error:
                is_resent = votes.invocation is not None and votes.invocation.is_resent
                raise unstored_refusal(error, is_resent) from None
            written = self._decide(attempt, actions, votes, preparation)
            yield written
            if (
                isinstance(written.error, TransactionCanceledException)
                or not written.result().replayed
            ):
                yield from preparation.charge()
        return written.result()

    def _on_current_tables(self, actions: Sequence[Action]) -> Sequence[Action]:
        """Check the actions again if a table has changed. Raises DynamoDBError."""
        tables = [self._serving(each.table.name) for each in actions]
        if tables == [each.table for each in actions]:
            return actions
        requests, sent = [each.request for each in actions], [each.sent for each in actions]
        return list(map(Action, tables, checked_keys(requests, tables), requests, sent))

    def _decide(
        self,
        attempt: Attempt,
        actions: Sequence[Action],
        votes: Votes,
        prepared: IndexPreparation | None = None,
    ) -> Pending[Written]:
        written: Written

        def decide(write_view: WriteView) -> bytes:
            nonlocal written
            if prepared is not None:
                prepared.reuse(actions, write_view)
            call = votes.invocation
            may_commit = not tokens.is_call_cancelled(PRIMARY, call, write_view)
            agreed = votes if may_commit else votes._replace(all_agree=False)
            writes, verdict = steps.decide(attempt, actions, agreed, write_view)
            if verdict.outcome is Outcome.CANCELLED and call is not None and call.is_resent:
                writes = [tokens.call_cancellation(PRIMARY, call.name, write_view.now)]
            self._executor.stage(writes)
            if verdict.outcome is Outcome.CANCELLED:
                raise tokens.cancellation_of(verdict.reasons)
            written = Written(verdict.answers, verdict.outcome is Outcome.REPLAYED)
            return b""

        durable = run_step(self._executor, (each.table for each in actions), decide)
        return then(durable, lambda _: written)

    def read(self, items: Sequence[tuple[Table, bytes]]) -> Pending[list[Found]]:
        return read_together(self._executor, items)


def _records_of(attempt: Attempt, invocation: Invocation | None) -> list[bytes]:
    if attempt.token == NO_DIGEST:
        return []
    return tokens.records_of(PRIMARY + attempt.token, invocation)
