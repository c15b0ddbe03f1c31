"""One call through all its attempts: whether it is sent again, and what the application hears.

There is no input, output or clock here. A write is *in doubt* once an attempt may have taken effect
without its answer. From then on, the application hears a result, a refusal that the server has
recorded as final, OutcomeUnknown or TimeoutError, but never that nothing was done.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from stator_core import errors
from stator_node.client.effects import Effect
from stator_node.client.retries import RetryPolicy

# The server remembers a write for ten minutes, and an attempt may take some to get there.
RESEND_SECONDS_MAX: Final = 180.0
# A client that has never reached a gateway more likely has a wrong address than bad luck.
FIRST_CONNECTION_ATTEMPTS_MAX: Final = 5
RENEWALS_MAX: Final = 3  # in a row

THROTTLES: Final = (
    errors.ProvisionedThroughputExceededException,
    errors.RequestLimitExceeded,
    errors.ThrottlingException,
)
PASSING: Final = (
    *THROTTLES,
    errors.InternalServerError,
    errors.ReplicatedWriteConflictException,
    errors.ServiceUnavailable,
    errors.TransactionInProgressException,
)
# What a gateway answers when a call's time is up. That may arrive before the caller looks.
OUT_OF_TIME: Final = (errors.InternalServerError, errors.ServiceUnavailable)
STALE_CREDENTIALS: Final = (
    errors.ExpiredTokenException,
    errors.InvalidSignatureException,
    errors.MissingAuthenticationTokenException,
    errors.UnrecognizedClientException,
)
# When a resent write gets one of these, no other attempt of it has taken effect, or ever will.
FINAL: Final = (
    errors.ConditionalCheckFailedException,
    errors.DuplicateItemException,
    errors.ItemCollectionSizeLimitExceededException,
    errors.SerializationException,
    errors.TransactionCanceledException,
    errors.ValidationException,
)


@dataclass(frozen=True, slots=True)
class Failure:
    """How an attempt ended without a result."""

    error: Exception
    may_have_run: bool = False
    is_silence: bool = False  # The client gave up on a stream that said nothing.
    is_first_connection: bool = False  # No gateway has ever greeted this client.
    may_renew: bool = False  # The credentials were refused, and others may be had.


@dataclass(slots=True, eq=False)
class Call:
    """`deadline` is on the monotonic clock, and `sent_at` on the wall clock.

    Only the wall clock goes on while a machine sleeps, and the server forgets a write meanwhile.
    """

    operation: str
    request: bytes
    effect: Effect
    deadline: float
    invocation_id: str = ""
    traceparent: str = ""
    failures: int = 0
    silences: int = 0
    renewals: int = 0
    is_in_doubt: bool = False
    sent_at: float = 0.0  # of the first attempt that is in doubt, else of the last
    # Of the current attempt. `waiter` is whatever wakes the caller.
    outcome: bytes | Failure | None = None
    waiter: Any = None

    def depart(self, now: float, wall_now: float) -> Failure | None:
        """Note that an attempt is sent now, or return why it must not be."""
        if now >= self.deadline:
            return self.timeout(is_sent=False)
        if not self.is_in_doubt:
            self.sent_at = wall_now
        elif wall_now - self.sent_at > RESEND_SECONDS_MAX:
            return Failure(self._unknown("It is too old to be sent again safely."))
        return None

    def timeout(self, *, is_sent: bool) -> Failure:
        if not is_sent and not self.is_in_doubt:
            text = "timed out while it waited for a gateway, or for earlier calls. Nothing was done"
        elif self.effect is Effect.NONE:
            text = "got no answer in time"
        else:
            text = "got no answer in time, and may have taken effect"
        return Failure(TimeoutError(f"{self.operation} {text}."))

    def pause_after(
        self, failure: Failure, policy: RetryPolicy, chance: Callable[[], float], now: float
    ) -> float:
        """Return the seconds until the next attempt, or raise what the application is to hear."""
        error = failure.error
        self.failures += 1
        self.silences += failure.is_silence
        self.renewals = self.renewals + 1 if failure.may_renew else 0
        if failure.may_have_run and self.effect is not Effect.NONE:
            self.is_in_doubt = True

        if isinstance(error, TimeoutError | errors.OutcomeUnknown):
            raise error
        if now >= self.deadline and isinstance(error, OUT_OF_TIME):
            raise self.timeout(is_sent=failure.may_have_run).error from error
        if self._may_retry(failure, policy):
            seconds = policy.pause_seconds(self.failures, chance())
            # An attempt at the last moment would turn a plain throttle into an unknown outcome.
            spare = seconds if isinstance(error, THROTTLES) and not self.is_in_doubt else 0.0
            if now + seconds + spare < self.deadline:
                return seconds
        if not self.is_in_doubt:
            raise error
        if self.effect is Effect.DEDUPLICATED and isinstance(error, FINAL):
            raise error
        cause = f"Its last attempt ended with {type(error).__name__}: {error}"
        raise self._unknown(cause) from error

    def _unknown(self, cause: str) -> errors.OutcomeUnknown:
        return errors.OutcomeUnknown(
            f"{self.operation} may have taken effect, or may yet. "
            f"Repeat it only with a condition, or if twice does no harm. {cause}"
        )

    def _may_retry(self, failure: Failure, policy: RetryPolicy) -> bool:
        attempts_max = policy.attempts_max
        if attempts_max is None and failure.is_first_connection:
            attempts_max = FIRST_CONNECTION_ATTEMPTS_MAX
        if attempts_max is not None and self.failures >= attempts_max:
            return False
        if self.is_in_doubt:
            if self.effect is Effect.UNREPEATABLE:
                return False
            if isinstance(failure.error, errors.TransactionConflictException):
                return True  # The lock may be that of this call's own earlier attempt.
        if failure.may_renew:
            return self.renewals <= RENEWALS_MAX
        return isinstance(failure.error, PASSING)
