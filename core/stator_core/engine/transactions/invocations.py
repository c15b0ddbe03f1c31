"""The rules that give all attempts of a client's call one outcome.

A client gives the attempts of a call one id, and marks an attempt as *resent* if an earlier one may
have taken effect. That earlier one may also still be on its way, in a frozen gateway.

The promise: each write of a call takes effect at most once, and not at all once the client has been
told that it was refused. It holds because:

1. The item's partition stores the write's *outcome* as a memo, in the log entry of the write. Every
   later attempt gets that outcome. An outcome is an answer, or a refusal by the item's state.
2. A refusal is stored if its attempt is resent. Otherwise no other attempt can be on its way.
3. No other error settles a resent call. It asks for another attempt, or becomes OutcomeUnknown.
4. Memos outlast attempts. Of their ten minutes a client resends for five, a gateway accepts an
   attempt for one more, and a leader for three after that.

A strong table's write is decided by a log among Regions, which carries no outcomes. Its partition
only notes that the write has begun, and never carries out a resent one.

A memo's name is a digest of the caller, the id and the request, also of the request that a
statement becomes. A resent transaction's cancellation is an empty memo.
"""

from __future__ import annotations

from hashlib import blake2b
from typing import Final, NamedTuple

import orjson

from stator_core.clock import stamp_at
from stator_core.errors import (
    ConditionalCheckFailedException,
    DynamoDBError,
    ItemCollectionSizeLimitExceededException,
    OutcomeUnknown,
    ServiceUnavailable,
    ValidationException,
)
from stator_core.limits import CLIENT_REQUEST_TOKEN_SECONDS
from stator_core.model.formats import transaction_format as records
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.formats.transaction_format import ANCHOR_BYTES, DIGEST_BYTES, MEMO, Memo
from stator_core.model.policies.principal import Principal

KEPT_SPAN: Final = stamp_at(CLIENT_REQUEST_TOKEN_SECONDS * 1000)
ARRIVAL_SPAN: Final = stamp_at(180_000)
# A memo holds an answer's JSON, or begins with one of these.
REFUSED: Final = b"!"
BEGUN: Final = b"?"
REFUSALS: Final[tuple[type[DynamoDBError], ...]] = (
    ConditionalCheckFailedException,
    ItemCollectionSizeLimitExceededException,
    ValidationException,
)
LATE: Final = (
    "The request has waited for minutes on its way, or the servers' clocks differ. "
    "Nothing was begun: try again."
)
OF_STRONG_TABLE: Final = (
    "An earlier attempt of this write may have taken effect, and a strongly consistent global "
    "table keeps no answers. Read the item to find out."
)


class Invocation(NamedTuple):
    """One attempt of a write. All its attempts have the same `name`.

    `arrived_at` is the timestamp at which a gateway accepted it, or 0 if that is not known.
    """

    name: bytes
    arrived_at: int
    is_resent: bool


def call_of(principal: Principal | None, invocation_id: str) -> bytes:
    """Return what identifies a call: its id, and the user or role that makes it.

    Keys and sessions play no part, because they may be renewed between two attempts.
    """
    holder = ""  # the account itself
    if principal is not None and principal.user_id != principal.account:
        holder = principal.user_id.partition(":")[0]  # A session's name follows its role's id.
    return orjson.dumps((holder, invocation_id))


def name_of(call: bytes, content: bytes) -> bytes:
    """Return the name of one write of a call. It reveals neither the caller nor the content."""
    return blake2b(call + content, digest_size=DIGEST_BYTES).digest()


def memo_key(item_key: bytes, invocation: Invocation) -> bytes:
    return MEMO + item_key[:ANCHOR_BYTES] + invocation.name


def remembering(key: bytes, outcome: bytes, now: int) -> StoredWrite:
    return records.memo_write(key, Memo(now + KEPT_SPAN, records.NO_DIGEST, outcome))


def earlier_outcome(
    invocation: Invocation, key: bytes, stored: bytes | None, is_strong: bool, now: int
) -> bytes | None:
    """Return the outcome in a `stored` memo, or None if this attempt is to be carried out.

    Raises OutcomeUnknown or ServiceUnavailable if it may be neither answered nor carried out.
    """
    may_have_run = is_strong
    if stored is not None and now <= (memo := records.read_memo(key, stored)).until:
        if memo.answer != BEGUN:
            return memo.answer
        may_have_run = True  # even if the table is no longer strong
    if may_have_run and invocation.is_resent:
        raise OutcomeUnknown(OF_STRONG_TABLE)
    check_in_time(invocation, now)
    return None


def check_in_time(invocation: Invocation, now: int) -> None:
    """Raise ServiceUnavailable if an attempt is so old that its call's memo may have expired."""
    if 0 < invocation.arrived_at < now - ARRIVAL_SPAN:
        raise ServiceUnavailable(LATE)


def outcome_of(refusal: DynamoDBError) -> bytes:
    """Return the outcome that stands for one of the REFUSALS."""
    return REFUSED + orjson.dumps((refusal.name(), refusal.message, refusal.members))


def refusal_in(outcome: bytes) -> DynamoDBError | None:
    """Return the refusal that an outcome stands for, or None if it is an answer."""
    if not outcome.startswith(REFUSED):
        return None
    name, message, members = orjson.loads(outcome[len(REFUSED) :])
    kinds = {kind.name(): kind for kind in REFUSALS}
    return kinds[name](message, **members)


def unstored_refusal(error: DynamoDBError, is_resent: bool) -> DynamoDBError:
    """Return what an attempt is told of a refusal that is no outcome.

    The tables may have changed between two attempts, so it says nothing about the earlier ones.
    """
    if not is_resent:
        return error
    return OutcomeUnknown(
        f"An earlier attempt may have taken effect, and this one was refused: {error.message}"
    )
