"""What each process says of a trigger, and the sum of that."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final

DELIVERED: Final = "Delivered"
FILTERED: Final = "Filtered"
ERRORS: Final = "Errors"  # calls; the others count records
DEAD_LETTERS: Final = "DeadLetters"
DROPPED: Final = "Dropped"  # given up while the table of dead letters was full
MISSED: Final = "Missed"  # not delivered within the stream's 24 hours
UNREPORTED: Final = "Unreported"  # given up, and the OnFailure destination could not be notified
SKIPPED: Final = "Skipped"  # too large for Kinesis, so no count of a function
COUNTS: Final = DELIVERED, FILTERED, ERRORS, DEAD_LETTERS, DROPPED, MISSED, UNREPORTED


def delivered_to(place: str) -> str:
    """Return the name of a count that is not shown: the records that one search index has taken."""
    return f"{DELIVERED} to {place}"


@dataclass(slots=True)
class Progress:
    """How far a trigger has come.

    `lag_seconds` is the age of the oldest change that is not sent, and `problem` is what that waits
    for. `called_at` and `failed_at` are the times of the last call and the last failure, or 0.
    Only `last_error` has the target's own words, which may quote an item. `counts` are those
    since the last report. `has_more` stays true until the trigger's last shard has ended, and all
    of it is sent. `first_unsent` and `last_unsent` are the timestamps of the changes that wait, or
    0. Only they prove that a change has left, because a clock that is behind shortens a lag.
    """

    lag_seconds: float = 0.0
    problem: str | None = None
    called_at: float = 0.0
    failed_at: float = 0.0
    last_error: str | None = None
    sends_items: bool = False
    needs_dead_letters: bool = False
    counts: dict[str, int] = field(default_factory=dict)
    has_more: bool = False
    first_unsent: int = 0
    last_unsent: int = 0


def together(reports: Iterable[Progress]) -> Progress:
    its = sorted(reports, key=lambda each: -each.lag_seconds) or [Progress()]
    failed = max(its, key=lambda each: each.failed_at)
    counts = Counter[str]()
    for each in its:
        counts.update(each.counts)
    return Progress(
        its[0].lag_seconds,
        next((each.problem for each in its if each.problem), None),
        max(each.called_at for each in its),
        failed.failed_at,
        failed.last_error,
        any(each.sends_items for each in its),
        any(each.needs_dead_letters for each in its),
        dict(counts),
        any(each.has_more for each in its),
        min((each.first_unsent for each in its if each.first_unsent), default=0),
        max(each.last_unsent for each in its),
    )
