"""Counts a gateway's requests by principal, table and operation, for StatorListCallers.

A request only raises a number in a dictionary. The numbers move into the history's sketches when
the minute has ended, when there are many, or when somebody asks, so no timer is needed.
"""

from __future__ import annotations

from math import inf
from typing import Final

from stator_core.features.monitoring.callers.history import (
    MINUTE,
    CallerHistory,
    Row,
    Summary,
    shortened,
)
from stator_node.interfaces import Caller, Clock

FRESH_MAX: Final = 1_000  # Moving this many rows takes about three milliseconds.


class Tally:
    """A row's fresh counts. Until the monotonic time `until`, its first caller may raise them."""

    __slots__ = ("access_key", "denied", "principal", "requests", "throttled", "until")

    def __init__(self, caller: Caller | None, until: float) -> None:
        self.access_key = None if caller is None else shortened(caller.access_key)
        self.principal: object = None if caller is None else caller.principal
        self.until = until
        self.requests = 0
        self.denied = 0
        self.throttled = 0


class CallerCounts:
    """Its users pass only existing tables and known operations, so those names are short."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._history = CallerHistory(clock.now())
        self._fresh: dict[tuple[str, str, str], Tally] = {}
        self._fresh_since = 0.0  # by the wall clock
        self._fresh_until = -inf  # the end of that minute, by the monotonic clock

    def count(self, caller: Caller | None, table: str, operation: str, monotonic: float) -> Tally:
        """Count one request, and return its row. `caller` is None if it was not authenticated."""
        if monotonic >= self._fresh_until:
            self._move_to_history()
        name = ""
        if caller is not None:
            principal = caller.principal
            name = caller.access_key if principal is None else principal.arn
        tally = self._fresh.get((name, table, operation))
        if tally is None:
            if len(self._fresh) >= FRESH_MAX:
                self._move_to_history()
            row = shortened(name), table, operation
            tally = self._fresh.setdefault(row, Tally(caller, self._fresh_until))
        tally.requests += 1
        return tally

    def summary(self, minutes: int, table: str | None) -> Summary:
        self._move_to_history()
        return self._history.summary(self._clock.now(), minutes, table)

    def _move_to_history(self) -> None:
        for (name, table, operation), tally in self._fresh.items():
            row = Row(name, table, operation)
            self._history.add(self._fresh_since, row, tally.requests, tally.denied, tally.throttled)
            tally.until = -inf
        self._fresh.clear()
        self._fresh_since = self._clock.now()
        self._fresh_until = self._clock.monotonic() + MINUTE - self._fresh_since % MINUTE
