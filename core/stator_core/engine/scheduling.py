"""Decides which background work may use the event loop next, and for how long.

The loop runs in turns. After each turn, `Schedule.slices` is told how long everything else took in
it. The classes that are behind their least share get slices. If none is, and the turn was empty,
then no client wants the loop, and the classes take turns. See docs/design/scheduling.md.

Invariants: a class that waits gets its least share of the time, however busy the loop is; a class
that has had its share gets no slice after a turn in which clients were served.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from enum import StrEnum
from typing import Final, NamedTuple


class WorkClass(StrEnum):
    PAGES = "pages"  # the later slices of a client's Scan or long Query
    REPAIR = "repair"
    FEEDS = "feeds"
    EXPIRY = "expiry"
    JOBS = "jobs"
    HOUSEKEEPING = "housekeeping"


# Of the loop's time. What they leave, other requests always have.
LEAST_SHARES: Final = {
    WorkClass.PAGES: 0.15,
    WorkClass.REPAIR: 0.10,
    WorkClass.FEEDS: 0.10,
    WorkClass.EXPIRY: 0.05,
    WorkClass.JOBS: 0.10,
    WorkClass.HOUSEKEEPING: 0.05,
}

SLICE_SECONDS: Final = 0.000_2
# A step of work counts as at least this long, so a slice ends also where the clock stands still.
STEP_SECONDS_MIN: Final = 0.000_001
# A turn is empty if it is shorter than twice the shortest one, and this. No request is so quick.
EMPTY_TURN_SECONDS: Final = 0.000_02
SAVED_SECONDS_MAX: Final = 0.1  # A class can save up its share of so much time.
# A slice may seem long only because the process was preempted, so little of it is held against it.
DEBT_SECONDS_MAX: Final = 0.001
# A slice follows every second turn, and all classes together may take a little longer than those.
TURNS_PER_SLICE: Final = 5


class Slice(NamedTuple):
    """The work of this class that has waited longest may run for so long."""

    work_class: WorkClass
    seconds: float

    @property
    def steps(self) -> int:
        return round(self.seconds / STEP_SECONDS_MIN)


class Schedule:
    """Each class has a credit, which grows by its share of the time and shrinks by what it uses."""

    def __init__(self, now: float) -> None:
        self._credits = dict.fromkeys(WorkClass, 0.0)  # The class that ran last is the last key.
        self._credited_at = now
        self._shortest_turn = math.inf  # what an empty turn takes on this machine

    def slices(self, now: float, turn: float, waiting: Mapping[WorkClass, int]) -> list[Slice]:
        """What runs next. The last `turn` took so many seconds, and so many of each class wait."""
        self._add_credit(now)
        self._shortest_turn = min(self._shortest_turn, turn)
        classes = [each for each in self._credits if waiting.get(each)]
        owed = [owed for each in classes for owed in self._owed(each, turn, waiting[each])]
        if owed or turn > 2 * self._shortest_turn + EMPTY_TURN_SECONDS:
            return owed
        return [Slice(each, SLICE_SECONDS) for each in classes[:1]]

    def charge(self, work_class: WorkClass, seconds: float) -> None:
        """A slice has taken so long."""
        credit = self._credits.pop(work_class)
        # Time that clients left is free: it uses up credit, but makes no debt.
        least = -DEBT_SECONDS_MAX if credit >= SLICE_SECONDS else min(credit, 0.0)
        self._credits[work_class] = max(least, credit - seconds)

    def _add_credit(self, now: float) -> None:
        passed, self._credited_at = now - self._credited_at, now
        for each, share in LEAST_SHARES.items():
            credit = self._credits[each] + share * passed
            self._credits[each] = min(credit, share * SAVED_SECONDS_MAX)

    def _owed(self, work_class: WorkClass, turn: float, waiting: int) -> list[Slice]:
        """Slices grow with the clients' turns, or long turns would leave a class too little."""
        credit = self._credits[work_class]
        if credit < SLICE_SECONDS:
            return []
        in_proportion = TURNS_PER_SLICE * LEAST_SHARES[work_class] * turn
        seconds = max(SLICE_SECONDS, min(credit, in_proportion))
        count = min(waiting, int(seconds / SLICE_SECONDS))
        return [Slice(work_class, seconds / count)] * count
