"""Decides what follows each call for one batch: go on, send again, halve it, or give it up.

Invariants: those that are left keep their order; each record is delivered or given up, and only
one of these.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Sequence
from typing import Final, NamedTuple

from stator_core.features.triggers.outcomes import Outcome, one_line
from stator_core.features.triggers.records import NO_STAMP, Record
from stator_core.features.triggers.trigger import ENDLESS, Settings

PAUSE_SECONDS_MIN: Final = 0.1
PAUSE_SECONDS_MAX: Final = 5.0
RETRIES_USED: Final = "RetryAttemptsExhausted"
TOO_OLD: Final = "RecordAgeExceeded"
REFUSED: Final = "RecordRefused"  # Stator's own word


class GivenUp(NamedTuple):
    """Records that were given up.

    `condition` is Lambda's word for the reason. `calls` counts the attempts, and `problem` is
    theirs.
    """

    records: Sequence[Record]
    condition: str
    calls: int
    problem: str | None


class Attempts:
    """The attempts to deliver one batch.

    A batch without records is the last call of a window. `pause` is how long to wait before the
    next call.
    """

    def __init__(self, records: Sequence[Record], settings: Settings) -> None:
        self.pause = 0.0
        self._parts = deque([records])
        self._settings = settings
        self._failures = 0
        self._problem: str | None = None

    @property
    def is_over(self) -> bool:
        return not self._parts

    @property
    def records(self) -> Sequence[Record]:
        """The records of the next call."""
        return self._parts[0]

    def refused(self, outcome: Outcome) -> list[GivenUp]:
        """Return the records that the call has refused, by reason. Call this before `note`."""
        by_reason = defaultdict(list)
        for at, reason in sorted(outcome.refused):
            by_reason[one_line(reason)].append(self.records[at])
        return [GivenUp(its, REFUSED, self._failures + 1, why) for why, its in by_reason.items()]

    def note(self, outcome: Outcome) -> GivenUp | None:
        records, settings, self._problem = self.records, self._settings, outcome.problem
        if outcome.problem is None:
            self._pass(len(records))
        elif outcome.done or outcome.also_done:
            # The target takes a part, as one that throttles does: go on sooner, but never at once.
            pause = max(self.pause / 2, PAUSE_SECONDS_MIN)
            self._parts[0] = [it for at, it in enumerate(records) if at not in outcome.also_done]
            self._pass(outcome.done)
            self.pause = pause
        elif settings.bisects and len(records) > 1 and not outcome.is_away:
            half = len(records) // 2
            self._parts[0] = records[half:]
            self._parts.appendleft(records[:half])
        else:
            self._failures += not outcome.is_away
            self.pause = min(max(2 * self.pause, PAUSE_SECONDS_MIN), PAUSE_SECONDS_MAX)
            if settings.retries != ENDLESS and self._failures > settings.retries:
                return self._give_up(len(records), RETRIES_USED)
        return None

    def older_than(self, stamp: int) -> GivenUp | None:
        """Give up the next records, as far as they are changes before this timestamp."""
        count = sum(NO_STAMP < each.stamp < stamp for each in self.records)
        return self._give_up(count, TOO_OLD) if count else None

    def _give_up(self, count: int, condition: str) -> GivenUp:
        given_up = GivenUp(self.records[:count], condition, self._failures, self._problem)
        self._pass(count)
        return given_up

    def _pass(self, count: int) -> None:
        """Move past `count` records. Those that are left start a new count of failures."""
        if left := self._parts.popleft()[count:]:
            self._parts.appendleft(left)
        self._failures, self.pause = 0, 0.0
