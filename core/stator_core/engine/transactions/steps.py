"""The steps of a transaction at one partition: what each writes, and what it answers.

    prepare   not at the primary: evaluate the actions, and lock their items with the new values
    decide    at the primary: evaluate its actions, and write them with the decision and the token
    abort     at the primary, when an old lock is found: unless committed, the attempt never will be
    finish    replace a lock by its new item, or just remove it

A transaction within one partition, or in one process, needs only `decide`. A step's answer may
leave once its writes, and all that it has read, are durable. The package's docstring says why the
steps are atomic together. No clock, however wrong, lets an aborted attempt commit.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

import orjson

from stator_core.clock import stamp_at
from stator_core.engine.partitions.partition import Evaluation, View, WriteRequest, evaluate_write
from stator_core.engine.transactions import invocations
from stator_core.engine.transactions.evaluation import ONGOING, WriteView, try_actions
from stator_core.engine.transactions.invocations import Invocation
from stator_core.engine.transactions.messages import ABORTED, UNDECIDED, Outcome, Verdict, Votes
from stator_core.errors import (
    DynamoDBError,
    IdempotentParameterMismatchException,
    TransactionConflictException,
    TransactionInProgressException,
)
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
from stator_core.requests.transactions.actions import Action, cancelled, reason_of

TOKEN_SPAN: Final = stamp_at(CLIENT_REQUEST_TOKEN_SECONDS * 1000)
# An older attempt is refused, so its abort can be forgotten.
ATTEMPT_SPAN: Final = stamp_at(60_000)
IN_PROGRESS: Final = "Transaction from previous request is still in progress"
MISMATCH: Final = (
    "Specified idempotent token was used with different request parameters within the "
    "idempotency window"
)
_INVERTED: Final = bytes(reversed(range(256)))

Step = tuple[list[StoredWrite], Verdict]


def attempt_id(stamp: int, chance: int, lock_seconds: int = 0) -> bytes:
    """Return an id that sorts by the attempt's start. `chance` has up to 56 bits."""
    return stamp.to_bytes(8, "big") + bytes((lock_seconds,)) + chance.to_bytes(7, "big")


def records_of(attempt: Attempt, invocation: Invocation | None = None) -> list[bytes]:
    """Return the keys of the records that the primary's steps may read."""
    of_token = [MEMO + attempt.primary + attempt.token] if attempt.token != NO_DIGEST else []
    if of_token and attempt.id != NO_DIGEST:
        of_token.append(_cancellation_key(attempt))
    if invocation is not None:
        of_token.append(invocations.memo_key(attempt.primary, invocation))
    kinds = (MEMO, DECISION) if attempt.id != NO_DIGEST else ()
    return of_token + [kind + attempt.primary + attempt.id for kind in kinds]


def prepare(attempt: Attempt, actions: Sequence[Action], write_view: WriteView) -> Step:
    """Lock all of these items, or none. Raises DynamoDBError if the token is in use."""
    trial = try_actions(attempt, actions, write_view)
    stamp = write_view.stamp()
    if trial.is_too_slow:
        return [], Verdict(Outcome.TOO_SLOW, stamp)
    if trial.twins:
        # Of attempts with one token the oldest waits and the others fail. If all gave way, none
        # would commit.
        if min(trial.twins).id < attempt.id:
            raise _token_in_use(attempt, min(trial.twins))
        return [], Verdict(Outcome.WAIT, stamp)
    if any(trial.reasons):
        return [], Verdict(Outcome.CANCELLED, stamp, reasons=trial.reasons)
    locks = [records.lock_write(_lock(each, attempt, stamp)) for each in trial.evaluations]
    return locks, Verdict(Outcome.DONE, stamp, trial.answers())


def decide(
    attempt: Attempt, actions: Sequence[Action], votes: Votes, write_view: WriteView
) -> Step:
    """Commit at the primary, or say why not. Raises DynamoDBError if the token is in use.

    The writes must be stored atomically, and the clock must have observed `votes.stamp`. For a
    commit, the verdict has the commit time and the answers of all actions.
    """
    stamp = write_view.stamp()
    has_token, token_key = attempt.token != NO_DIGEST, MEMO + attempt.primary + attempt.token
    if has_token and (memo := remembered(token_key, write_view)) is not None:
        if memo.fingerprint != attempt.fingerprint:
            raise IdempotentParameterMismatchException(MISMATCH)
        return [], Verdict(Outcome.REPLAYED, stamp, orjson.loads(memo.answer))
    if votes.invocation is not None:
        invocations.check_in_time(votes.invocation, write_view.now)
    # An aborted attempt may have lost its locks. A late one may be aborted, with the memo gone.
    if votes.anchors and (is_late(attempt, stamp) or is_aborted(attempt, write_view.record)):
        return [], Verdict(Outcome.GIVEN_UP, stamp)
    # While this attempt was delayed, a retry may have committed and its token expired, so it would
    # be applied twice. In one process attempts have no ids, and no such delay.
    may_be_overtaken = has_token and attempt.id != NO_DIGEST
    if may_be_overtaken and is_late(attempt, stamp):
        return [], Verdict(Outcome.GIVEN_UP, stamp)
    # Or the retry was cancelled, and the client relies on that.
    if may_be_overtaken and votes.all_agree:
        if (cancelled_at := _cancelled_at(attempt, write_view)) > votes.since:
            return [], Verdict(Outcome.OVERTAKEN, cancelled_at)
    trial = try_actions(attempt, actions, write_view, stamp)
    if trial.is_too_slow:
        return [], Verdict(Outcome.TOO_SLOW, stamp)
    if trial.twins:
        raise _token_in_use(attempt, trial.twins[0])
    if any(trial.reasons) or not votes.all_agree:
        noted = [_cancellation(attempt, stamp)] if may_be_overtaken else []
        if votes.invocation is not None and votes.invocation.is_resent:
            call_key = invocations.memo_key(attempt.primary, votes.invocation)
            noted.append(invocations.remembering(call_key, b"", write_view.now))
        return noted, Verdict(Outcome.CANCELLED, stamp, reasons=trial.reasons)
    if _is_call_cancelled(attempt, votes.invocation, write_view):
        # The first reasons are not kept, because they may hold other tables' items.
        conflict = reason_of(TransactionConflictException(ONGOING))
        raise cancelled([conflict] * (len(votes.answers) or len(actions)))
    writes = [write for each in trial.evaluations for write in writes_of(each)]
    answers = trial.answers()
    if votes.anchors:
        own = iter(answers)
        answers = [next(own) if each is None else each for each in votes.answers]
        decision = Decision(attempt.id, stamp, list(votes.anchors))
        writes.append(records.decision_write(attempt.primary, decision))
    if has_token:
        memo = Memo(write_view.now + TOKEN_SPAN, attempt.fingerprint, orjson.dumps(answers))
        writes.append(records.memo_write(token_key, memo))
    return writes, Verdict(Outcome.DONE, stamp, answers)


def resolution_of(attempt: Attempt, record: Callable[[bytes], bytes | None]) -> int:
    """Return an attempt's commit time, ABORTED or UNDECIDED, from the primary's records.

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
    if resolution == ABORTED or lock.effect is Effect.NONE:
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


def _is_call_cancelled(
    attempt: Attempt, invocation: Invocation | None, write_view: WriteView
) -> bool:
    """Return whether a resent attempt of the call was cancelled, which its client may rely on."""
    if invocation is None:
        return False
    return remembered(invocations.memo_key(attempt.primary, invocation), write_view) is not None


def _cancellation_key(attempt: Attempt) -> bytes:
    """The name is not the token's own, under which the answer of a commit is remembered."""
    return MEMO + attempt.primary + attempt.token.translate(_INVERTED)


def _cancellation(attempt: Attempt, stamp: int) -> StoredWrite:
    return records.memo_write(_cancellation_key(attempt), Memo(stamp + TOKEN_SPAN))


def _cancelled_at(attempt: Attempt, write_view: WriteView) -> int:
    """Return the timestamp at which the attempt's token was last cancelled, or 0."""
    memo = remembered(_cancellation_key(attempt), write_view)
    return 0 if memo is None else memo.until - TOKEN_SPAN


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


def _token_in_use(attempt: Attempt, twin: Attempt) -> DynamoDBError:
    if twin.fingerprint == attempt.fingerprint:
        return TransactionInProgressException(IN_PROGRESS)
    return IdempotentParameterMismatchException(MISMATCH)
