"""What came of a call, and what a function's answer says of its batch, by Lambda's rules."""

from __future__ import annotations

from typing import Any, Final, NamedTuple

import orjson

from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.trigger import Settings

PROBLEM_CHARACTERS_MAX: Final = 500


class Outcome(NamedTuple):
    """The first `done` records are delivered. `problem` None: all are, and a window has `state`.

    `is_away`: the others have not reached the function, so no retry is used. `skipped`: so many of
    the first were passed over instead, being too large.
    """

    done: int
    problem: str | None = None
    is_away: bool = False
    state: Any = None
    skipped: int = 0


def failed(problem: str, done: int = 0, *, is_away: bool = False) -> Outcome:
    """The text may be a function's, so it is cut and made one printable line."""
    line = "".join(it if it.isprintable() else " " for it in problem[:PROBLEM_CHARACTERS_MAX])
    return Outcome(done, line, is_away)


def of_answer(
    settings: Settings, event: Event, answer: bytes, *, is_error: bool = False
) -> Outcome:
    """Of Invoke's status 200. `is_error`: it had the header X-Amz-Function-Error."""
    try:
        found = orjson.loads(answer) if answer.strip() else None
    except orjson.JSONDecodeError:
        return failed(f"The answer is no JSON: {answer[:100].decode(errors='replace')}")
    members = found if isinstance(found, dict) else {}
    # AWS's runtime interface emulator never sets the header.
    if is_error or {"errorType", "errorMessage"} <= members.keys():
        return failed(f"{members.get('errorType', 'Error')}: {members.get('errorMessage', found)}")
    if event.window is not None and event.records and "state" not in members:
        return failed("The answer in a tumbling window has no state")
    state, count = members.get("state"), len(event.records)
    if not settings.reports_failures or found is None or found == []:
        return Outcome(count, state=state)
    failures = members.get("batchItemFailures")
    if not isinstance(found, dict) or not isinstance(failures, list | None):
        return failed("The answer is no object with a list of batchItemFailures")
    return (
        _of_failures(event, failures)._replace(state=state)
        if failures
        else Outcome(count, state=state)
    )


def _of_failures(event: Event, failures: list[Any]) -> Outcome:
    places = {it.sequence_number: at for at, it in reversed([*enumerate(event.records)])}
    named = [each.get("itemIdentifier") if isinstance(each, dict) else None for each in failures]
    if not all(isinstance(each, str) and each in places for each in named):
        return failed("An itemIdentifier in batchItemFailures is no SequenceNumber of the batch")
    first = min(places[str(each)] for each in named)
    return failed(f"The function reported record {event.records[first].sequence_number}", first)
