"""What follows a failed attempt: another one, or which exception."""

from __future__ import annotations

import pytest

from stator_core import errors
from stator_node.client.calls import RESEND_SECONDS_MAX, Call, Failure
from stator_node.client.effects import Effect
from stator_node.client.retries import RetryPolicy

BROKEN = Failure(errors.ServiceUnavailable("broken"), may_have_run=True)
THROTTLED = Failure(errors.ThrottlingException("slow down"))
EXPIRED = Failure(errors.ExpiredTokenException("expired"), may_renew=True)


def call_of(effect=Effect.DEDUPLICATED, deadline=30.0):
    return Call("Operation", b"{}", effect, deadline)


def fail(call, failure, now=0.0, **policy):
    return call.pause_after(failure, RetryPolicy(**policy), lambda: 1.0, now)


def in_doubt(**options):
    call = call_of(**options)
    fail(call, BROKEN)
    return call


@pytest.mark.parametrize("effect", Effect)
@pytest.mark.parametrize(
    "refusal",
    [
        errors.ServiceUnavailable,
        errors.ThrottlingException,
        errors.ProvisionedThroughputExceededException,
        errors.RequestLimitExceeded,
    ],
)
def test_what_was_not_begun_is_tried_until_the_time_is_up(effect, refusal):
    call, failure = call_of(effect), Failure(refusal())

    pauses = [fail(call, failure) for _ in range(2_000)]

    assert pauses[:3] == [0.05, 0.1, 0.2] and pauses[-1] == 2.0
    assert not call.is_in_doubt
    with pytest.raises(refusal):
        fail(call, failure, now=28.5)


def test_a_throttle_is_raised_rather_than_tried_with_no_time_left_for_the_answer():
    with pytest.raises(errors.ThrottlingException):
        fail(call_of(), THROTTLED, now=29.949)

    assert fail(in_doubt(), THROTTLED, now=29.899) == 0.1  # It has nothing to lose.


def test_an_explicit_limit_bounds_the_attempts():
    call = call_of()
    fail(call, THROTTLED, attempts_max=2)
    with pytest.raises(errors.ThrottlingException):
        fail(call, THROTTLED, attempts_max=2)


def test_a_gateway_that_was_never_reached_is_tried_five_times_unless_more_are_asked_for():
    refused = Failure(errors.ServiceUnavailable(), is_first_connection=True)
    call = call_of()
    for _ in range(4):
        fail(call, refused)
    with pytest.raises(errors.ServiceUnavailable):
        fail(call, refused)
    fail(call, refused, attempts_max=10)


@pytest.mark.parametrize(
    "refusal",
    [
        errors.ValidationException,
        errors.LimitExceededException,
        errors.TransactionConflictException,
        errors.ExpiredTokenException,
    ],
)
def test_a_refusal_is_raised(refusal):
    with pytest.raises(refusal):
        fail(call_of(), Failure(refusal()))


def test_a_read_is_never_in_doubt():
    call = in_doubt(effect=Effect.NONE)
    with pytest.raises(errors.ResourceNotFoundException):
        fail(call, Failure(errors.ResourceNotFoundException()))


def test_what_cannot_be_repeated_is_unknown_at_its_first_doubt():
    with pytest.raises(errors.OutcomeUnknown, match="broken") as raised:
        in_doubt(effect=Effect.UNREPEATABLE)
    assert raised.value.__cause__ is BROKEN.error


@pytest.mark.parametrize(
    "final",
    [
        errors.ConditionalCheckFailedException(),
        errors.TransactionCanceledException(),
        errors.OutcomeUnknown(),
    ],
)
def test_a_final_answer_ends_the_doubt(final):
    with pytest.raises(type(final)) as raised:
        fail(in_doubt(), Failure(final))
    assert raised.value is final


@pytest.mark.parametrize(
    "effect, refusal",
    [
        (Effect.DEDUPLICATED, errors.AccessDeniedException()),
        (Effect.DEDUPLICATED, errors.ResourceNotFoundException()),
        (Effect.DEDUPLICATED, FileNotFoundError("token")),
        (Effect.IDEMPOTENT, errors.ValidationException()),
    ],
)
def test_another_refusal_does_not_say_that_nothing_was_done(effect, refusal):
    with pytest.raises(errors.OutcomeUnknown) as raised:
        fail(in_doubt(effect=effect), Failure(refusal))
    assert raised.value.__cause__ is refusal


@pytest.mark.parametrize(
    "failure", [THROTTLED, EXPIRED, Failure(errors.TransactionConflictException())]
)
def test_the_doubt_outlasts_refusals_that_pass(failure):
    call = in_doubt()
    fail(call, failure)
    with pytest.raises(errors.OutcomeUnknown):
        fail(call, failure, now=29.99)


def test_credentials_are_renewed_three_times_in_a_row():
    call = call_of()
    for failure in (EXPIRED, EXPIRED, THROTTLED, EXPIRED, EXPIRED, EXPIRED):
        fail(call, failure)
    with pytest.raises(errors.ExpiredTokenException):
        fail(call, EXPIRED)


def test_a_write_is_not_resent_once_the_server_may_have_forgotten_it():
    call = call_of(deadline=9_000.0)
    assert call.depart(0.0, 0.0) is None
    fail(call, THROTTLED)
    assert call.depart(1_000.0, 1_000.0) is None, "nothing was in doubt yet"
    fail(call, BROKEN, now=1_000.0)
    assert call.depart(1_001.0, 1_000.0 + RESEND_SECONDS_MAX) is None
    fail(call, BROKEN, now=1_001.0)

    too_old = call.depart(1_002.0, 1_001.0 + RESEND_SECONDS_MAX)  # The machine has slept.

    with pytest.raises(errors.OutcomeUnknown, match="too old"):
        fail(call, too_old, now=1_002.0)


def test_a_timeout_says_whether_anything_may_have_happened():
    assert "Nothing was done" in str(call_of().depart(30.0, 0.0).error)
    assert "may have taken effect" in str(in_doubt().depart(30.0, 0.0).error)
    with pytest.raises(TimeoutError, match="may have taken effect"):
        fail(call_of(), Failure(errors.InternalServerError(), may_have_run=True), now=30.0)
