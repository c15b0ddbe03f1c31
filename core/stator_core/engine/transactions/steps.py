"""The steps of a transaction at one partition: what each writes, and what it answers.

    prepare   not at the primary: evaluate the actions, and lock their items with the new values
    decide    at the primary: evaluate its actions, and write them with the decision and the receipt
    abort     at the primary, when an old lock is found: unless committed, the attempt never will be
    finish    replace a lock by its new item, or just remove it

A token's home has steps of its own, in `tokens.py`. A *receipt* is a memo of the actions' answers,
from which a replay takes its units. One process needs only `decide`, and has all receipts under one
anchor. A step's answer may leave once its writes, and all that it has read, are durable. The
package's docstring says why the steps are atomic together. No clock, however wrong, lets an aborted
attempt commit.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final

import orjson

from stator_core.clock import stamp_at
from stator_core.engine.partitions.partition import Evaluation, View, WriteRequest, evaluate_write
from stator_core.engine.transactions import invocations
from stator_core.engine.transactions.evaluation import WriteView, try_actions
from stator_core.engine.transactions.messages import (
    ABORTED,
    CANCELLED,
    UNDECIDED,
    Outcome,
    Verdict,
    Votes,
)
from stator_core.errors import IdempotentParameterMismatchException
from stator_core.limits import CLIENT_REQUEST_TOKEN_SECONDS
from stator_core.model.formats import item_format
from stator_core.model.formats import transaction_format as records
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.formats.transaction_format import (
    DECISION,
    LOCK,
    MEMO,
    NO_DIGEST,
    Attempt,
    Decision,
    Effect,
    Lock,
    Memo,
)
from stator_core.model.keys import keys
from stator_core.model.tables.table import Table
from stator_core.requests.items.delete_item import DeleteItem
from stator_core.requests.items.put_item import PutItem
from stator_core.requests.transactions.actions import Action

TOKEN_SPAN: Final = stamp_at(CLIENT_REQUEST_TOKEN_SECONDS * 1000)
# An older attempt is refused, so its abort can be forgotten.
ATTEMPT_SPAN: Final = stamp_at(60_000)
MISMATCH: Final = (
    "Specified idempotent token was used with different request parameters within the "
    "idempotency window"
)
_UNITS: Final = "ConsumedCapacity"

Step = tuple[list[StoredWrite], Verdict]


def attempt_id(stamp: int, chance: int, lock_seconds: int = 0) -> bytes:
    """Return an id that sorts by the attempt's start. `chance` has up to 56 bits."""
    return stamp.to_bytes(8, "big") + bytes((lock_seconds,)) + chance.to_bytes(7, "big")


def records_of(attempt: Attempt) -> list[bytes]:
    """Return the keys of the records that the primary's steps may read."""
    of_token = [MEMO + attempt.primary + attempt.token] if attempt.token != NO_DIGEST else []
    kinds = (MEMO, DECISION) if attempt.id != NO_DIGEST else ()
    return of_token + [kind + attempt.primary + attempt.id for kind in kinds]


def prepare(attempt: Attempt, actions: Sequence[Action], write_view: WriteView) -> Step:
    """Lock all of these items, or none."""
    trial = try_actions(attempt, actions, write_view)
    stamp = write_view.stamp()
    if trial.is_too_slow:
        return [], Verdict(Outcome.TOO_SLOW, stamp)
    if trial.has_twin:
        return [], Verdict(Outcome.WAIT, stamp)
    if any(trial.reasons):
        return [], Verdict(Outcome.CANCELLED, stamp, reasons=trial.reasons)
    locks = [records.lock_write(_lock(each, attempt, stamp)) for each in trial.evaluations]
    changed = trial.index_keys(write_view.view)
    return locks, Verdict(Outcome.DONE, stamp, trial.answers(), index_keys=changed)


def decide(
    attempt: Attempt, actions: Sequence[Action], votes: Votes, write_view: WriteView
) -> Step:
    """Commit at the primary, or say why not. Raises DynamoDBError for another request's token.

    The writes must be stored atomically, and the clock must have observed `votes.stamp`. For a
    commit, the verdict has the commit time and the answers of all actions.
    """
    stamp = write_view.stamp()
    has_token, token_key = attempt.token != NO_DIGEST, MEMO + attempt.primary + attempt.token
    if has_token and (memo := remembered(token_key, write_view)) is not None:
        if memo.fingerprint != attempt.fingerprint:
            raise IdempotentParameterMismatchException(MISMATCH)
        return [], Verdict(Outcome.REPLAYED, stamp, orjson.loads(memo.answer))
    if votes.is_replay:  # The receipt has gone with its table.
        return [], Verdict(Outcome.REPLAYED, stamp)
    if votes.invocation is not None:
        invocations.check_in_time(votes.invocation, write_view.now)
    # An aborted attempt may have lost its locks. A late one may be aborted, with the memo gone.
    if votes.anchors and (is_late(attempt, stamp) or is_aborted(attempt, write_view.record)):
        return [], Verdict(Outcome.GIVEN_UP, stamp)
    trial = try_actions(attempt, actions, write_view, stamp)
    if trial.is_too_slow:
        return [], Verdict(Outcome.TOO_SLOW, stamp)
    if trial.has_twin:
        return [], Verdict(Outcome.WAIT, stamp)
    if any(trial.reasons) or not votes.all_agree:
        noted: list[StoredWrite] = []
        if has_token and votes.anchors:
            cancellation = Decision(attempt.id, CANCELLED, list(votes.anchors))
            noted.append(records.decision_write(attempt.primary, cancellation))
        return noted, Verdict(Outcome.CANCELLED, stamp, reasons=trial.reasons)
    writes = [write for each in trial.evaluations for write in writes_of(each)]
    answers = trial.answers()
    if votes.anchors:
        own = iter(answers)
        answers = [next(own) if each is None else each for each in votes.answers]
        decision = Decision(attempt.id, stamp, list(votes.anchors))
        writes.append(records.decision_write(attempt.primary, decision))
    if has_token:
        memo = Memo(write_view.now + TOKEN_SPAN, attempt.fingerprint, _receipt(answers))
        writes.append(records.memo_write(token_key, memo))
    return writes, Verdict(
        Outcome.DONE, stamp, answers, index_keys=trial.index_keys(write_view.view)
    )


def resolution_of(attempt: Attempt, record: Callable[[bytes], bytes | None]) -> int:
    """Return an attempt's resolution, from the primary's records.

    A finished commit reads as UNDECIDED, but by then no lock is left that the answer could end.
    """
    key = DECISION + attempt.primary + attempt.id
    stored = record(key)
    if stored is not None:
        return records.read_decision(key, stored).commit_time
    return ABORTED if is_aborted(attempt, record) else UNDECIDED


def abort(attempt: Attempt, write_view: WriteView) -> tuple[list[StoredWrite], int]:
    """Abort an attempt unless it is decided. Return the writes and its resolution."""
    resolution = resolution_of(attempt, write_view.record)
    if resolution != UNDECIDED:
        return [], resolution
    return [records.memo_write(MEMO + attempt.primary + attempt.id, Memo(_end(attempt)))], ABORTED


def is_aborted(attempt: Attempt, record: Callable[[bytes], bytes | None]) -> bool:
    return record(MEMO + attempt.primary + attempt.id) is not None


def is_late(attempt: Attempt, stamp: int) -> bool:
    """Return whether an attempt is so old that its abort may have been forgotten.

    A partition's timestamps never fall, so once true this stays true.
    """
    return stamp > _end(attempt)


def finish(table: Table, lock: Lock, resolution: int, write_view: WriteView) -> list[StoredWrite]:
    """Return the writes that end a lock, to be stored atomically.

    The clock must have observed the commit time. Index entries and the change record are computed
    only now, because the table may have gained an index since the lock was taken.
    """
    unlocked = [records.removal(LOCK + lock.item_key)]
    if resolution in (ABORTED, CANCELLED) or lock.effect is Effect.NONE:
        return unlocked
    if table.is_plain and lock.effect is Effect.PUT:
        stored = item_format.encode(lock.item_key, lock.image, lock.size, write_view.stamp())
        return [("items", lock.item_key, stored), *unlocked]
    request: WriteRequest
    if lock.effect is Effect.PUT:
        request = PutItem(table.name, orjson.loads(lock.image), lock.size)
    else:
        request = DeleteItem(table.name, keys.stored_key_attributes(table, None, lock.item_key))
    of = write_view.view
    view = View(of.item, of.index, of.partition_id, of.feeds_indexes, resolution, True, of.record)
    return writes_of(evaluate_write(table, request, view, write_view.stamp())) + unlocked


def remembered(key: bytes, write_view: WriteView) -> Memo | None:
    """Return the memo under `key`, or None if there is none or it has expired."""
    stored = write_view.record(key)
    memo = None if stored is None else records.read_memo(key, stored)
    return memo if memo is not None and write_view.now <= memo.until else None


def _receipt(answers: Sequence[dict[str, Any]]) -> bytes:
    """Keep only the units. Other members hold keys, perhaps of a table with its own encryption."""
    return orjson.dumps(
        [{_UNITS: answer[_UNITS]} if _UNITS in answer else {} for answer in answers]
    )


def _end(attempt: Attempt) -> int:
    return int.from_bytes(attempt.id[:8], "big") + ATTEMPT_SPAN


def writes_of(evaluation: Evaluation) -> list[StoredWrite]:
    if evaluation.unchanged:
        return []
    return [("items", evaluation.key, evaluation.value), *evaluation.beside]


def _lock(evaluation: Evaluation, attempt: Attempt, stamp: int) -> Lock:
    key, value = evaluation.key, evaluation.value
    if evaluation.unchanged:
        return Lock(key, attempt, stamp, Effect.NONE)
    if value is None:
        return Lock(key, attempt, stamp, Effect.DELETE)
    return Lock(key, attempt, stamp, Effect.PUT, *item_format.payload_and_size(key, value))
