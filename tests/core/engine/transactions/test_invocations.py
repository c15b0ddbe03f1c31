"""Which attempts are one call's, and which are answered, carried out or refused."""

from dataclasses import replace

import pytest

from stator_core.engine.transactions import invocations
from stator_core.engine.transactions.invocations import (
    ARRIVAL_SPAN,
    BEGUN,
    KEPT_SPAN,
    Invocation,
    call_of,
    earlier_outcome,
)
from stator_core.errors import OutcomeUnknown, ServiceUnavailable
from stator_core.model.policies.principal import Principal, PrincipalType, administrator

NOW = 10 * KEPT_SPAN
FIRST, RESENT = (Invocation(b"n" * 16, NOW, is_resent) for is_resent in (False, True))
KEY = invocations.memo_key(b"an item's key", FIRST)
SESSION = Principal(PrincipalType.ASSUMED_ROLE, "arn", "1", "AROA1:monday")


def outcome(invocation, remembered=None, *, is_strong=False, age=0):
    stored = remembered and invocations.remembering(KEY, remembered, NOW - age)[2]
    return earlier_outcome(invocation, KEY, stored, is_strong, NOW)


def test_a_call_is_its_roles_or_its_accounts_whatever_the_session():
    assert call_of(replace(SESSION, user_id="AROA1:tuesday"), "x") == call_of(SESSION, "x")
    assert call_of(administrator("1"), "x") == call_of(None, "x")
    others = (replace(SESSION, user_id="AROA2:monday"), "x"), (None, "x"), (SESSION, "y")
    assert call_of(SESSION, "x") not in [call_of(*other) for other in others]


def test_an_outcome_is_repeated_until_it_expires():
    assert outcome(RESENT, b"{}", age=KEPT_SPAN) == b"{}"
    assert outcome(RESENT, b"{}", age=KEPT_SPAN + 1) is None


def test_an_attempt_that_may_have_outlived_its_memo_is_not_begun():
    late = FIRST._replace(arrived_at=NOW - ARRIVAL_SPAN - 1)

    assert outcome(FIRST._replace(arrived_at=NOW - ARRIVAL_SPAN)) is None
    assert outcome(late, b"{}") == b"{}"
    with pytest.raises(ServiceUnavailable):
        outcome(late)


@pytest.mark.parametrize("remembered, is_strong", [(None, True), (BEGUN, True), (BEGUN, False)])
def test_a_write_that_a_strong_table_may_have_done_is_not_resent(remembered, is_strong):
    assert outcome(FIRST, remembered, is_strong=is_strong) is None
    with pytest.raises(OutcomeUnknown):
        outcome(RESENT, remembered, is_strong=is_strong)


def test_a_table_that_has_become_strong_repeats_what_it_answered_before():
    assert outcome(RESENT, b"{}", is_strong=True) == b"{}"


@pytest.mark.parametrize("kind", invocations.REFUSALS)
def test_a_refusal_comes_back_whole(kind):
    refusal = kind("no", Item={"pk": {"S": "a"}})
    stored = invocations.outcome_of(refusal)

    assert stored == b'!["%b","no",{"Item":{"pk":{"S":"a"}}}]' % kind.name().encode()
    assert invocations.refusal_in(stored).body() == refusal.body()
    assert invocations.refusal_in(b"{}") is None
