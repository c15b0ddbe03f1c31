"""Evaluates a transaction's actions on a partition: what each would write, or why it cannot.

Called by `steps.py`. Every action is tried, so that the client gets all cancellation reasons.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

import orjson

from stator_core.engine.partitions.partition import NOTHING, Evaluation, View, evaluate_write
from stator_core.engine.throttling.bill import Bill
from stator_core.engine.throttling.meter import Meter
from stator_core.errors import DynamoDBError, TransactionConflictException
from stator_core.model.feeds.index_keys import changed_keys, to_text
from stator_core.model.formats.transaction_format import (
    DIVIDED_LOCK_SECONDS,
    LOCK,
    NO_DIGEST,
    Attempt,
    Lock,
    read_lock,
)
from stator_core.model.tables.table import Table
from stator_core.requests.transactions.actions import Action, ConditionCheck, Reason, reason_of

ONGOING: Final = "Transaction is ongoing for the item"


@dataclass(slots=True)
class WriteView:
    """A partition as its leader sees it: the applied state, overlaid by the writes in flight.

    `record` reads the family `transactions`. No item outside `locked` has a lock. `stamp` returns
    the next timestamp, and `now` is the wall clock as a timestamp. `throttled`, if set, is the
    error with which every action fails. `meter_of` returns a table's meter. `is_step_full` says
    that so much of large items was read that further work should wait for another step.
    """

    view: View
    record: Callable[[bytes], bytes | None]
    locked: Container[bytes]
    stamp: Callable[[], int]
    now: int
    throttled: DynamoDBError | None = None
    meter_of: Callable[[Table], Meter] | None = None
    is_step_full: Callable[[], bool] = lambda: False

    def lock(self, item_key: bytes) -> Lock | None:
        stored = self.record(LOCK + item_key) if item_key in self.locked else None
        return None if stored is None else read_lock(LOCK + item_key, stored)


@dataclass(slots=True)
class ActionResults:
    """The outcome of each action. `evaluations` is complete only if no action has a reason.

    `has_twin`: another attempt with the same client token holds a lock on one of the items.
    `is_too_slow` says that the evaluation was given up, and nothing else is valid.
    """

    evaluations: list[Evaluation] = field(default_factory=list)
    reasons: list[Reason | None] = field(default_factory=list)
    has_twin: bool = False
    is_too_slow: bool = False

    def answers(self) -> list[dict[str, Any]]:
        return [
            {} if each.answer == NOTHING else orjson.loads(each.answer) for each in self.evaluations
        ]

    def index_keys(self, view: View) -> Sequence[str]:
        """Return the keys that each action changes in indexes that follow the feed."""
        if not (view.feeds_indexes and any(done.index_changes for done in self.evaluations)):
            return ()
        return [
            "" if done.unchanged else to_text(changed_keys(done.index_changes))
            for done in self.evaluations
        ]


def try_actions(
    attempt: Attempt, actions: Sequence[Action], write_view: WriteView, commit_time: int = 0
) -> ActionResults:
    """Evaluate the actions and charge for them, without changing any item."""
    trial, below, bill = ActionResults(), write_view.view, Bill(write_view.meter_of, attempt.id)
    written: dict[bytes, bytes | None] = {}  # Items of one collection share its counter.

    def index(key: bytes) -> bytes | None:
        return written[key] if key in written else below.index(key)

    view = View(below.item, index, below.partition_id, below.feeds_indexes, commit_time)
    view.record, view.index_work = below.record, below.index_work
    for action in actions:
        lock = write_view.lock(action.key)
        try:
            if lock is not None and lock.attempt.id != attempt.id:
                if attempt.token != NO_DIGEST and lock.attempt.token == attempt.token:
                    trial.has_twin = True
                raise TransactionConflictException(ONGOING)
            if write_view.throttled is not None:
                raise write_view.throttled
            evaluation = _evaluated(action, view, write_view.stamp(), bill)
        except DynamoDBError as error:
            trial.reasons.append(reason_of(error))
            evaluation = None
        if write_view.is_step_full() and attempt.lock_seconds <= DIVIDED_LOCK_SECONDS:
            return ActionResults(is_too_slow=True)
        if evaluation is None:
            continue
        if isinstance(action.request, ConditionCheck):
            evaluation.unchanged = True
        if action.table.local_indexes:
            written.update({key: value for of, key, value in evaluation.beside if of == "indexes"})
        trial.evaluations.append(evaluation)
        trial.reasons.append(None)
    if not trial.has_twin:  # With a twin the actions are tried again, and charged then.
        bill.settle()
    return trial


def _evaluated(action: Action, view: View, stamp: int, bill: Bill) -> Evaluation:
    try:
        evaluation = evaluate_write(action.table, action.request, view, stamp)
    except DynamoDBError:
        bill.failure(action.table, action.key, view)
        raise
    bill.write(action.table, evaluation, view)
    return evaluation
