"""Converts the reads or writes of a table or index into the rates that a bill is based on.

In: units by minute, and the time that was measured. Out: units a second. Invariant: the mean is no
greater than the peak, nor than what auto scaling would have provisioned.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

MINUTE: Final = 60
HOUR: Final = 3_600
TARGET_PERCENT: Final = 70  # what AWS's console proposes for auto scaling
JITTER_SECONDS: Final = 1.0
RESUMING_SECONDS: Final = 15.0  # until every process has reported what it had kept

Span = tuple[float, float]


class Measured(NamedTuple):
    """The time that was measured. `hours` has the measured seconds of each hour, by its start.

    A minute in which measuring `resumed` may hold what piled up meanwhile, so it is no peak.
    """

    hours: Mapping[int, float]
    resumed: frozenset[int] = frozenset()

    @property
    def seconds(self) -> float:
        return sum(self.hours.values())


class Load(NamedTuple):
    """A load in units a second.

    `peak` is the busiest minute's rate. `scaled` is the mean of what auto scaling provides.
    """

    mean: float
    peak: float
    scaled: float


def spans_of(minutes: Iterable[tuple[int, float]], start: float, now: float) -> list[Span]:
    """Return the measured spans, from each minute's seconds, oldest first.

    Spans that touch are joined.
    """
    spans: list[Span] = []
    for minute, seconds in minutes:
        ends = min(minute + MINUTE, now)
        begins = max(start, ends - seconds)
        while spans and begins <= spans[-1][1] + JITTER_SECONDS:
            begins = min(begins, spans.pop()[0])
        spans.append((begins, ends))
    return spans


def measured(spans: Iterable[Span], start: float) -> Measured:
    """Return the part of these spans that lies after `start`, by hour."""
    hours: dict[int, float] = {}
    resumed: set[float] = set()
    for begins, ends in spans:
        if begins > start:
            resumed |= {begins, begins + RESUMING_SECONDS}
        start = max(start, begins)
        while start < ends:
            hour = int(start // HOUR) * HOUR
            until = min(ends, hour + HOUR)
            hours[hour] = hours.get(hour, 0.0) + until - start
            start = until
    return Measured(hours, frozenset(int(at // MINUTE) * MINUTE for at in resumed))


def load_of(minutes: Iterable[tuple[int, float]], time: Measured) -> Load:
    """Compute the load from the units of each minute.

    Less than a minute counts as a whole one, because a single request says nothing about a month.

    Capacity is billed by the hour, and can be lowered about once in one. So auto scaling is taken
    to hold, for each hour, what puts that hour's busiest minute at the target, and one at least.
    """
    total, peaks = 0.0, dict[int, float]()
    for minute, units in minutes:
        hour = minute // HOUR * HOUR
        total += units
        if minute not in time.resumed:
            peaks[hour] = max(peaks.get(hour, 0.0), units / MINUTE)
    seconds = time.seconds
    mean = total / max(seconds, MINUTE)
    held = sum(_at_target(peaks.get(hour, 0.0)) * part for hour, part in time.hours.items())
    scaled = max(held / seconds if seconds else 0.0, mean * 100 / TARGET_PERCENT, 1.0)
    return Load(mean, max(mean, *peaks.values(), 0.0), scaled)


def _at_target(rate: float) -> int:
    return max(1, math.ceil(rate * 100 / TARGET_PERCENT))
