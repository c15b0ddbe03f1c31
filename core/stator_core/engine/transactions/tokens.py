"""A client token's *home*, which is one more participant of each transaction that has the token.

The home is chosen by the token alone, among the system partition's hashes above its records. So a
token belongs to the account, whatever items and tables its requests name. It holds only digests.

    free        -> claimed     `claim`: a lock, taken while the other partitions prepare
    claimed     -> committed   `end_claim`: a memo with the request's fingerprint, for ten minutes
    claimed     -> cancelled   `end_claim`: a memo without one. Later calls may claim the token
    claimed     -> as before   `end_claim`, if the attempt was aborted

The promise: of all calls with one token at most one commits in ten minutes, and none that began
before another was cancelled. It holds because an attempt commits only with the claim, and the claim
ends only as the attempt's primary has decided. One process needs no claims (`one_process.py`).

The primary keeps a *receipt* under the token, which gives a replay its units and stops a repeat
even if the home was lost. The home decides nothing, or its loss would strand the locks of healthy
tables.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, TOKENS_START
from stator_core.engine.transactions import invocations
from stator_core.engine.transactions.evaluation import ONGOING, WriteView
from stator_core.engine.transactions.invocations import Invocation
from stator_core.engine.transactions.messages import ABORTED, CANCELLED, Outcome, Verdict, Votes
from stator_core.engine.transactions.steps import MISMATCH, TOKEN_SPAN, Step, remembered
from stator_core.errors import (
    DynamoDBError,
    IdempotentParameterMismatchException,
    TransactionConflictException,
)
from stator_core.model.formats import transaction_format as records
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.formats.transaction_format import (
    ANCHOR_BYTES,
    LOCK,
    MEMO,
    NO_DIGEST,
    Attempt,
    Effect,
    Lock,
    Memo,
)
from stator_core.model.keys.key_format import HASH_BYTES, IDENTIFIER_BYTES
from stator_core.requests.transactions.actions import Reason, cancelled, reason_of

IN_PROGRESS: Final = "Transaction from previous request is still in progress"
_IDENTIFIER: Final = SYSTEM_IDENTIFIER.to_bytes(IDENTIFIER_BYTES, "big")


def key_of(token: bytes) -> bytes:
    """Return the key of a token's claim and memo. It begins with the anchor of its home."""
    place = TOKENS_START | int.from_bytes(token[:HASH_BYTES], "big")
    return _IDENTIFIER + place.to_bytes(HASH_BYTES, "big") + token


def records_of(key: bytes, invocation: Invocation | None) -> list[bytes]:
    """Return the keys of the memos that decide whether a call may use the token under `key`."""
    return [MEMO + key] + ([invocations.memo_key(key, invocation)] if invocation else [])


def claim(attempt: Attempt, votes: Votes, write_view: WriteView) -> Step:
    """Lock the token for an attempt, or say why not. Raises DynamoDBError for another request."""
    key, stamp, invocation = key_of(attempt.token), write_view.stamp(), votes.invocation
    if (held := write_view.lock(key)) is not None:
        _check_fingerprint(attempt, held.attempt.fingerprint)
        return [], Verdict(Outcome.IN_PROGRESS, stamp)
    memo = remembered(MEMO + key, write_view)
    if memo is not None and memo.fingerprint != NO_DIGEST:
        _check_fingerprint(attempt, memo.fingerprint)
        return [], Verdict(Outcome.REPLAYED, stamp)
    if memo is not None and votes.called_at < memo.until - TOKEN_SPAN:
        return [], Verdict(Outcome.IN_PROGRESS, stamp)  # Its client relies on that cancellation.
    if is_call_cancelled(key, invocation, write_view):
        return [], Verdict(Outcome.CANCELLED, stamp)
    resent_call = invocation.name if invocation is not None and invocation.is_resent else b""
    lock = Lock(key, attempt, stamp, Effect.CLAIM, resent_call)
    return [records.lock_write(lock)], Verdict(Outcome.DONE, stamp)


def end_claim(lock: Lock, resolution: int, now: int) -> list[StoredWrite]:
    """Return the writes that end a claim, to be stored atomically."""
    key, writes = lock.item_key, [records.removal(LOCK + lock.item_key)]
    if resolution == CANCELLED:
        # It is dated by the claim, because the next call may have begun before the claim ends.
        writes.append(records.memo_write(MEMO + key, Memo(lock.prepared_at + TOKEN_SPAN)))
        if lock.image:
            writes.append(call_cancellation(key, lock.image, now))
    elif resolution != ABORTED:
        memo = Memo(min(resolution, now) + TOKEN_SPAN, lock.attempt.fingerprint)
        writes.append(records.memo_write(MEMO + key, memo))
    return writes


def call_cancellation(key: bytes, call_name: bytes, now: int) -> StoredWrite:
    """Return the memo that a resent call was cancelled. An earlier attempt may be on its way."""
    return invocations.remembering(MEMO + key[:ANCHOR_BYTES] + call_name, b"", now)


def is_call_cancelled(key: bytes, invocation: Invocation | None, write_view: WriteView) -> bool:
    if invocation is None:
        return False
    return remembered(invocations.memo_key(key, invocation), write_view) is not None


def cancellation_of(reasons: Sequence[Reason | None]) -> DynamoDBError:
    """Return a cancelled transaction's error. Without a reason, its call was cancelled before.

    The first reasons are not kept, because they may hold items.
    """
    if any(reasons):
        return cancelled(reasons)
    return cancelled([reason_of(TransactionConflictException(ONGOING))] * len(reasons))


def _check_fingerprint(attempt: Attempt, fingerprint: bytes) -> None:
    if fingerprint != attempt.fingerprint:
        raise IdempotentParameterMismatchException(MISMATCH)
