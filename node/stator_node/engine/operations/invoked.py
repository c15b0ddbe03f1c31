"""Tells a client what has come of an attempt that has an invocation id.

The core's `transactions/invocations.py` has the rules. Invariant: a resent call gets a refusal that
looks final only if that is its stored outcome.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from stator_core.clock import stamp_at
from stator_core.engine.transactions import invocations
from stator_core.engine.transactions.invocations import Invocation
from stator_core.errors import TransactionCanceledException, ValidationException
from stator_core.json_types import Body
from stator_core.requests.transactions.actions import Token
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import Pending, as_pending


def answer_of(outcome: Pending[bytes], is_resent: bool) -> Pending[bytes]:
    """Return the answer in a partition's outcome. Fails with the refusal in it, or the error."""
    answer: Pending[bytes] = Pending()
    outcome.listen(partial(_tell, answer, is_resent))
    return answer


def _tell(answer: Pending[bytes], is_resent: bool, outcome: Pending[bytes]) -> None:
    error = outcome.error
    if error is None:
        error = invocations.refusal_in(outcome.result())
    elif isinstance(error, ValidationException):  # such as for a disabled key
        error = invocations.unstored_refusal(error, is_resent)
    if error is None:
        answer.resolve(outcome.result())
    else:
        answer.fail(error)


def run_transaction(operation: ApiOperation, body: Body, caller: Caller) -> bytes | Pending[bytes]:
    """Run a transaction. Only its primary's verdict settles a resent one, not a check before."""
    if not caller.is_resent:
        return operation(body, caller)
    try:
        return answer_of(as_pending(operation(body, caller)), is_resent=True)
    except (ValidationException, TransactionCanceledException) as error:
        raise invocations.unstored_refusal(error, is_resent=True) from None


def token_and_invocation(
    token_of: Callable[[str, bytes], Token | None], caller: Caller
) -> tuple[Token | None, Invocation | None]:
    """Return what identifies a transaction. One with an invocation id always has a token."""
    if not caller.invocation:
        return token_of(caller.account, b""), None
    call = invocations.call_of(caller.principal, caller.invocation)
    token = token_of(caller.account, call)
    assert token is not None
    arrived_at = stamp_at(int(caller.invoked_at * 1000))
    return token, Invocation(invocations.name_of(call, token.name), arrived_at, caller.is_resent)
