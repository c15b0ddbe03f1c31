"""Counts a gateway's requests by principal, table, index and operation, for StatorListCallers.

A request only raises a number in a dictionary. The numbers move into the history's sketches when
the minute has ended, when there are many, or when somebody asks, so no timer is needed.
A row's units are the mean of its measured requests (`unit_samples.py`) times all that were charged.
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
from stator_core.json_types import Body
from stator_node.engine.operations.unit_samples import LEAST_UNITS
from stator_node.interfaces import Caller, Clock

FRESH_MAX: Final = 1_000  # Moving this many rows takes about three milliseconds.
MEASURE_SECONDS: Final = 0.25  # between two measured requests of one key, table and operation
MEASURED_MAX: Final = 50  # of one operation in a second, however many callers there are
DUE_MAX: Final = 4_096
CHARGED_ERROR: Final = "ConditionalCheckFailedException"


class Tally:
    """A row's fresh counts. Until the monotonic time `until`, its first caller may raise them."""

    __slots__ = (
        "access_key", "denied", "errors", "index", "measured", "measured_units", "principal",
        "requests", "throttled", "until",
    )  # fmt: skip

    def __init__(self, caller: Caller | None, index: str, until: float) -> None:
        self.access_key = None if caller is None else shortened(caller.access_key)
        self.principal: object = None if caller is None else caller.principal
        self.index = index
        self.until = until
        self.requests = 0
        self.denied = 0
        self.throttled = 0
        self.errors: dict[str, int] = {}  # by name, with the denials and without throttling
        self.measured = 0
        self.measured_units = 0.0

    def units(self, operation: str) -> float:
        free = sum([count for name, count in self.errors.items() if name != CHARGED_ERROR])
        charged = self.requests - self.throttled - free
        if self.measured:
            return self.measured_units / self.measured * max(charged, self.measured)
        return LEAST_UNITS.get(operation, 0.0) * charged


class CallerCounts:
    """Its users pass only existing tables and indexes and known operations, so those are short."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._history = CallerHistory(clock.now())
        self._fresh: dict[tuple[str, str, str, str, str], Tally] = {}  # by a `Row`'s members
        self._fresh_since = 0.0  # by the wall clock
        self._fresh_until = -inf  # the end of that minute, by the monotonic clock
        self._due: dict[int, float] = {}  # by a hash, since its names are not checked yet
        self._measured: dict[str, int] = {}  # by operation, until `_second_ends`
        self._second_ends = -inf

    def is_due(self, caller: Caller, operation: str, body: Body, monotonic: float) -> bool:
        """Return whether to measure this request's units."""
        try:
            key = hash((caller.access_key, operation, body.get("TableName"), body.get("IndexName")))
        except TypeError:  # It will be refused.
            return False
        if monotonic < self._due.get(key, 0.0):
            return False
        if monotonic >= self._second_ends:
            self._second_ends = monotonic + 1.0
            self._measured.clear()
        measured = self._measured.get(operation, 0)
        if measured >= MEASURED_MAX:
            return False
        self._measured[operation] = measured + 1
        if len(self._due) >= DUE_MAX:
            self._due.clear()
        # Many callers each wait longer, so that the busy ones leave room for a seldom one.
        self._due[key] = monotonic + max(MEASURE_SECONDS, 2 * len(self._due) / MEASURED_MAX)
        return True

    def count(
        self, caller: Caller | None, table: str, operation: str, monotonic: float, index: str = ""
    ) -> Tally:
        """Count one request, and return its row. An unauthenticated `caller` has no access key."""
        if monotonic >= self._fresh_until:
            self._move_to_history()
        tally = self.tally_of(caller, table, operation, index)
        tally.requests += 1
        return tally

    def tally_of(self, caller: Caller | None, table: str, operation: str, index: str) -> Tally:
        name = address = ""
        if caller is not None:
            principal = caller.principal
            name = caller.access_key if principal is None else principal.arn
            address = "" if name else caller.origin.address
        tally = self._fresh.get((name, table, operation, index, address))
        if tally is None:
            if len(self._fresh) >= FRESH_MAX:
                self._move_to_history()
            row = shortened(name), table, operation, index, address
            tally = self._fresh.setdefault(row, Tally(caller, index, self._fresh_until))
        return tally

    def summary(self, minutes: int, table: str | None) -> Summary:
        self._move_to_history()
        return self._history.summary(self._clock.now(), minutes, table)

    def _move_to_history(self) -> None:
        for names, tally in self._fresh.items():
            row = Row(*names)
            counts = tally.requests, tally.denied, tally.throttled
            self._history.add(
                self._fresh_since, row, *counts, tally.units(row.operation), tally.errors
            )
            tally.until = -inf
        self._fresh.clear()
        self._due.clear()
        self._fresh_since = self._clock.now()
        self._fresh_until = self._clock.monotonic() + MINUTE - self._fresh_since % MINUTE
