"""The one request that every protocol makes: a POST that is bounded in time and size."""

from __future__ import annotations

from collections.abc import Awaitable, Mapping, Sequence
from typing import Final, NamedTuple, Protocol

from stator_core.answers import error_of
from stator_core.features.triggers import outcomes
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Target

ANSWER_BYTES_MAX: Final = 6_291_556  # Lambda's
AWAY_STATUSES: Final = (429, 503)
DENIED_STATUSES: Final = (401, 403)
ERROR_HEADER: Final = "X-Amz-Function-Error"
ERROR_TYPE_HEADER: Final = "X-Amzn-ErrorType"  # the code of an error of Lambda itself
ARN_HEADER: Final = "X-Stator-Function-Arn"  # in a request: the ARN by which it is called
LOCAL_HEADER: Final = "X-Stator-Local-Function"  # in each answer of a function of `stator local`


class Answer(NamedTuple):
    """An HTTP answer of any status. The names of `headers` are looked up ignoring case."""

    status: int
    headers: Mapping[str, str]
    body: bytes

    @property
    def is_error(self) -> bool | None:
        """Whether the function has failed, or None if the headers do not tell."""
        if ERROR_HEADER in self.headers:
            return True
        return False if LOCAL_HEADER in self.headers else None

    def failure(self, done: int = 0) -> Outcome:
        """Return the outcome of a status that is no success.

        The text of a denial is not shown, because it may quote the secret.
        """
        members = outcomes.members_of(self.body)
        name, message = error_of(members)
        said = members.get("errorMessage") or message
        problem, cause = f"The target answers {self.status}", ""
        if 300 <= self.status < 400:
            problem += ": no redirect is followed"
        elif self.status not in DENIED_STATUSES and said:
            # With such a status, a local function's listener speaks, and no handler.
            problem, cause = f"{problem}: {said}", "" if LOCAL_HEADER in self.headers else problem
        code = self.headers.get(ERROR_TYPE_HEADER, name).partition(":")[0]
        is_away = self.status in AWAY_STATUSES or outcomes.blames_clock(self.status, code, message)
        return outcomes.failed(problem, done, is_away=is_away, cause=cause)


class NoAnswer(Exception):
    """A POST got no answer. The message shows no header, and only the URL's host and port."""

    def __init__(self, problem: str, *, is_away: bool = False) -> None:
        super().__init__(problem)
        self.is_away = is_away

    def failure(self, done: int = 0) -> Outcome:
        return outcomes.failed(str(self), done, is_away=self.is_away)


class Post(Protocol):
    def __call__(
        self, target: Target, body: bytes, headers: Mapping[str, str], /, *, method: str = "POST"
    ) -> Awaitable[Answer]:
        """Send a body with these headers and the target's own. Raises NoAnswer."""


async def note_result(
    requests: outcomes.Requests,
    part: Sequence[object],
    asking: Awaitable[Answer],
    *,
    may_bisect: bool = False,
) -> None:
    """Await the request that carries `part` of the records, and note its answer or its failure.

    No record is at fault when a service does not answer, so that is waited out. With `may_bisect`
    a timeout halves the batch first, because a smaller request may end in time.
    """
    try:
        answer = await asking
    except NoAnswer as error:
        requests.note_failure(error.failure()._replace(is_away=error.is_away or not may_bisect))
    else:
        requests.note_answer(part, answer.status, answer.body)
