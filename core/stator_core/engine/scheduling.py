"""Decides which background work may use the event loop next, and for how long.

The loop runs in iterations. After each iteration, `Schedule.slices` is given how long everything
else took in it. The classes that are behind their least share get slices. If none is, and the
iteration was empty, then no client wants the loop, and the classes take turns. But where clients
wait for a CPU, an empty iteration is no free time: other processes want it. See
docs/design/scheduling.md.

A batch of writes costs the disk and other nodes more than it costs the loop. Its own replication
also fills the loop's iterations, so those do not show whether there are clients: `Clients` does.
While there are, a class is charged for the whole time of its batches (`Schedule.charge_batch`).

Invariants: a class that waits gets its least share of the time, however busy the loop is; a class
that has had its share gets no slice after an iteration in which clients were served.

Requests are not counted to find out whether the loop is busy, because each would pay for that, and
Raft's work would be missed.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping
from enum import StrEnum
from typing import Final, NamedTuple


class WorkClass(StrEnum):
    PAGES = "pages"  # the later slices of a client's Scan or long Query
    REPAIR = "repair"
    FEEDS = "feeds"
    EXPIRY = "expiry"
    JOBS = "jobs"
    HOUSEKEEPING = "housekeeping"


# Each class's guaranteed fraction of the loop's time. Other requests always have the rest.
LEAST_SHARES: Final = {
    WorkClass.PAGES: 0.15,
    WorkClass.REPAIR: 0.10,
    WorkClass.FEEDS: 0.10,
    WorkClass.EXPIRY: 0.05,
    WorkClass.JOBS: 0.10,
    WorkClass.HOUSEKEEPING: 0.05,
}

# These use empty iterations even when CPUs are scarce, since a client waits or data lacks a copy.
URGENT: Final = frozenset({WorkClass.PAGES, WorkClass.REPAIR})

# The worker process's share of a core while clients are served. A low priority is not enough,
# because worker and loop use up the same limit on the pod's CPU time.
WORKER_SHARE: Final = 0.5
# Its shares when CPUs are scarce. Priority does not help a loop that wakes while the worker
# runs, or that runs on the other thread of the same core.
SCARCE_WORKER_SHARES: Final = LEAST_SHARES | {WorkClass.REPAIR: 0.2}

SLICE_SECONDS: Final = 0.000_2
# A step of work counts as at least this long, so a slice ends also where the clock stands still.
STEP_SECONDS_MIN: Final = 0.000_001
# An iteration counts as empty up to twice the shortest iteration plus this. No request is that
# quick.
EMPTY_TURN_SECONDS: Final = 0.000_02
SAVED_SECONDS_MAX: Final = 0.1  # A class can save up its share of so much time.
# A slice may seem long only because the process was preempted, so little of it is held against it.
DEBT_SECONDS_MAX: Final = 0.001
# A slice follows every second iteration, and all classes together may take a little longer than
# those.
TURNS_PER_SLICE: Final = 5

BATCH_SHARE: Final = 0.2  # of the time: a class's limit for batches while clients are served
# A batch may have taken long only because its leader was unavailable, so little of it is held
# against it.
BATCH_DEBT_SECONDS_MAX: Final = 0.2
BATCH_ITEMS = 256
BATCH_BYTES: Final = 256 << 10
BATCH_DIVISOR: Final = 8  # Batches shrink by this factor while clients wait for them.
CLIENTS_UNITS_MIN: Final = 20  # a second
CLIENTS_LOOK_SECONDS: Final = 0.25


class Clients:
    """Reports whether clients are served, from a count of their units that only grows."""

    def __init__(self, units: Callable[[], float]) -> None:
        self._units = units
        self._looked_at = self._seen = 0.0
        self.are_served = True

    def look(self, now: float) -> None:
        if (passed := now - self._looked_at) >= CLIENTS_LOOK_SECONDS:
            before, self._seen, self._looked_at = self._seen, self._units(), now
            self.are_served = self._seen - before >= CLIENTS_UNITS_MIN * passed


def worker_share(work_class: WorkClass, *, beside_clients: bool, is_scarce: bool) -> float | None:
    """Return the fraction of a core that the worker process may use, or None for no limit."""
    if not beside_clients:
        return None
    return SCARCE_WORKER_SHARES[work_class] if is_scarce else WORKER_SHARE


def is_batch(items: int, size: int, *, beside_clients: bool) -> bool:
    """Return whether this many items or bytes make a batch that should be written now."""
    times = BATCH_DIVISOR if beside_clients else 1
    return items * times >= BATCH_ITEMS or size * times >= BATCH_BYTES


class Slice(NamedTuple):
    """Lets the longest-waiting work of a class run for `seconds`."""

    work_class: WorkClass
    seconds: float

    @property
    def steps(self) -> int:
        return round(self.seconds / STEP_SECONDS_MIN)


class Schedule:
    """Shares the loop among classes of work.

    Each has a credit, which grows by its share of the time and shrinks by what it uses.
    """

    def __init__(self, now: float) -> None:
        self._credits = dict.fromkeys(WorkClass, 0.0)  # The class that ran last is the last key.
        self._credited_at = now
        self._shortest_turn = math.inf  # what an empty iteration takes on this machine
        self._next_batch_at = dict.fromkeys(WorkClass, -math.inf)

    def slices(
        self, now: float, turn: float, waiting: Mapping[WorkClass, int], *, is_scarce: bool = False
    ) -> list[Slice]:
        """Return the slices to run next.

        `turn` is the last iteration's length in seconds, and `waiting` counts each class's waiting
        work. `is_scarce` means that clients are served and the process has to wait for a CPU.
        """
        self._add_credit(now)
        self._shortest_turn = min(self._shortest_turn, turn)
        classes = [each for each in self._credits if waiting.get(each)]
        owed = [owed for each in classes for owed in self._owed(each, turn, waiting[each])]
        if owed or turn > 2 * self._shortest_turn + EMPTY_TURN_SECONDS:
            return owed
        free = [each for each in classes if each in URGENT or not is_scarce]
        return [Slice(each, SLICE_SECONDS) for each in free[:1]]

    def seconds_to_rest(self, waiting: Iterable[WorkClass]) -> float:
        """Return how long none of these classes will get a slice, while CPUs are scarce."""
        return min(
            0.0 if each in URGENT else (SLICE_SECONDS - self._credits[each]) / LEAST_SHARES[each]
            for each in waiting
        )

    def charge(self, work_class: WorkClass, seconds: float) -> None:
        """Deduct the time that a slice has taken from its class's credit."""
        credit = self._credits.pop(work_class)
        # Time that clients left is free: it uses up credit, but makes no debt.
        least = -DEBT_SECONDS_MAX if credit >= SLICE_SECONDS else min(credit, 0.0)
        self._credits[work_class] = max(least, credit - seconds)

    def charge_batch(self, work_class: WorkClass, now: float, seconds: float) -> float:
        """Charge a batch of `seconds` while clients are served. Return how long its work must wait.

        The debts of a class's batches add up. They never delay its slices.
        """
        debt = min(BATCH_DEBT_SECONDS_MAX, seconds / BATCH_SHARE - seconds)
        self._next_batch_at[work_class] = max(now, self._next_batch_at[work_class]) + debt
        return self._next_batch_at[work_class] - now

    def _add_credit(self, now: float) -> None:
        passed, self._credited_at = now - self._credited_at, now
        for each, share in LEAST_SHARES.items():
            credit = self._credits[each] + share * passed
            self._credits[each] = min(credit, share * SAVED_SECONDS_MAX)

    def _owed(self, work_class: WorkClass, turn: float, waiting: int) -> list[Slice]:
        """Return a class's due slices.

        They grow with the iterations, or it would miss its share.
        """
        credit = self._credits[work_class]
        if credit < SLICE_SECONDS:
            return []
        in_proportion = TURNS_PER_SLICE * LEAST_SHARES[work_class] * turn
        seconds = max(SLICE_SECONDS, min(credit, in_proportion))
        count = min(waiting, int(seconds / SLICE_SECONDS))
        return [Slice(work_class, seconds / count)] * count
