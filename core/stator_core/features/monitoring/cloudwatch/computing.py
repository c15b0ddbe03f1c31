"""Computes metric queries, as a generator that requests its data and pauses between steps.

Whoever runs a `Work` answers each `Read` with minutes and each `Find` with series, and may do other
things at every yield. Invariant: one `Computing` reads and makes a bounded number of points.
"""

from __future__ import annotations

from collections.abc import Generator
from typing import Any, Final, NamedTuple

from stator_core.errors import ValidationException
from stator_core.features.monitoring.cloudwatch import metric_math
from stator_core.features.monitoring.cloudwatch.formulas import Call, Reference
from stator_core.features.monitoring.cloudwatch.metric_math import FILLING, Line, Value
from stator_core.features.monitoring.cloudwatch.queries import (
    AllMetrics,
    Found,
    Queries,
    Query,
    said_of,
)
from stator_core.features.monitoring.cloudwatch.search import Search
from stator_core.features.monitoring.cloudwatch.statistics import (
    Metric,
    add_up,
    has_enough_samples,
    namespace_of,
    statistic,
)
from stator_core.model.samples import Point, Series

DAY: Final = 86_400
KEPT_SECONDS: Final = 15 * DAY
LISTED_SECONDS: Final = 14 * DAY
MINUTES_MAX: Final = 1_000_000  # One request may read this many stored minutes.
MINUTES_PER_READ_MIN: Final = 50  # A read of an empty day counts as this many minutes.
SEARCHES_MAX: Final = 20  # Each search walks through the names of all series.
VALUES_MAX: Final = 500_000  # Intermediate results count too.
FOUND_MAX: Final = 500  # One SEARCH may find this many series.


class Read(NamedTuple):
    """Asks for a series' minutes in [start, end), as `deltas.MinuteHistory.minutes` gives them."""

    series: Series
    start: float
    end: float


class Find(NamedTuple):
    """Asks for up to `most` matching series whose names follow `after`, in the order of names."""

    search: Search
    since: float
    most: int
    after: str = ""


type Work[T] = Generator[Read | Find | None, Any, T]


class TooMuch(ValidationException):
    def __init__(self, what: str) -> None:
        super().__init__(
            f"The request needs more than {what}. Ask for a shorter time, a longer Period or "
            "fewer metrics."
        )


class Computing:
    """Periods begin at `start`. With `only_sure`, percentiles of too few samples are left out."""

    def __init__(self, start: int, end: float, now: float, *, only_sure: bool = False) -> None:
        self._start, self._end, self._now = start, end, now
        self._only_sure = only_sure
        self._minutes = self._values = self._searches = 0
        self._known: dict[tuple[str, int], Value] = {}

    def periods(self, metric: Metric, period: int) -> Work[dict[int, Point]]:
        """Return the metric's points by period, oldest first. It reads one day at a time."""
        periods: dict[int, Point] = {}
        first = max(self._start, int(self._now) - KEPT_SECONDS)
        end = min(self._end, self._now + 1) if metric.can_have_points else 0
        while first < end:
            minutes = yield Read(metric.series, first, min(first + DAY, end))
            self._minutes += max(len(minutes), MINUTES_PER_READ_MIN)
            if self._minutes > MINUTES_MAX:
                raise TooMuch(f"{MINUTES_MAX} stored minutes")
            add_up(periods, minutes, self._start, period)
            first += DAY
        self._spend(len(periods))
        return periods

    def lines(self, queries: Queries, query: Query) -> Work[list[Line]]:
        value = yield from self._value(queries, query, queries.periods[query.id])
        with said_of(query.id):
            return metric_math.lines_of(value)

    def _value(self, queries: Queries, query: Query, period: int) -> Work[Value]:
        if (query.id, period) not in self._known:
            value: Value
            if query.metric is not None:
                label = queries.label_of(query)
                value = yield from self._line(query.metric, query.statistic, period, label)
            else:
                value = yield from self._run(queries, query, period)
                if isinstance(value, Line):
                    value = Line(value.points, query.label or query.id)
            self._known[query.id, period] = value
        return self._known[query.id, period]

    def _run(self, queries: Queries, query: Query, period: int) -> Work[Value]:
        stack: list[Value] = []
        periods = range(self._start, -int(-self._end // 1), period)
        for step in query.steps:
            if isinstance(step, Reference):
                stack.append((yield from self._value(queries, queries.by_id[step.id], period)))
            elif isinstance(step, AllMetrics):
                lines: list[Line] = []
                for each in queries.metrics(step.part):
                    lines += metric_math.lines_of((yield from self._value(queries, each, period)))
                self._spend(len(lines))
                stack.append(lines)
            elif isinstance(step, Found):
                stack.append((yield from self._found(step, period)))
            elif isinstance(step, Call):
                at = len(stack) - step.operands
                self._spend(_cost(step.name, stack[at:], len(periods)))
                with said_of(query.id):
                    stack[at:] = [(yield from metric_math.call(step.name, stack[at:], periods))]
                yield None
            else:
                stack.append(step)
        return stack.pop()

    def _found(self, step: Found, period: int) -> Work[list[Line]]:
        self._searches += 1
        if self._searches > SEARCHES_MAX:
            raise TooMuch(f"{SEARCHES_MAX} searches")
        found: list[Series] = yield Find(step.search, self._now - LISTED_SECONDS, FOUND_MAX + 1)
        if len(found) > FOUND_MAX:
            raise TooMuch(f"{FOUND_MAX} metrics from one SEARCH")
        lines, is_one_metric = [], len({series.metric for series in found}) == 1
        for series in found:
            words = [value for _, value in series.dimensions]
            label = " ".join(words if words and is_one_metric else [*words, series.metric])
            metric = Metric(namespace_of(series), series)
            lines.append((yield from self._line(metric, step.statistic, period, label)))
        return lines

    def _line(self, metric: Metric, name: str, period: int, label: str) -> Work[Line]:
        periods = yield from self.periods(metric, period)
        points = {
            at: value
            for at, point in periods.items()
            if not self._only_sure or has_enough_samples(name, point)
            if (value := statistic(name, point)) is not None
        }
        properties = (
            *(("Namespace", metric.namespace), ("MetricName", metric.series.metric)),
            *(("Stat", name), ("Period", str(period))),
            *((f"Dim.{each}", its) for each, its in metric.series.dimensions),
        )
        return Line(points, label, properties)

    def _spend(self, values: int) -> None:
        self._values += values
        if self._values > VALUES_MAX:
            raise TooMuch(f"{VALUES_MAX} values")


def _cost(name: str, operands: list[Value], periods: int) -> int:
    """Bound the points that a call reads. Single operands are read once for each array member."""
    arrayed = [line for each in operands if isinstance(each, list) for line in each]
    single = sum(len(each.points) for each in operands if isinstance(each, Line))
    single += 1 + (periods if name in FILLING else 0)
    return sum(len(line.points) for line in arrayed) + single * max(1, len(arrayed))
