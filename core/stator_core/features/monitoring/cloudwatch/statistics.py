"""Aggregates the points of minutes into statistics of periods, and parses a request's metric."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from stator_core.features.monitoring.cloudwatch.members import STATISTICS, invalid_value
from stator_core.json_types import Members
from stator_core.model.samples import CLUSTER_ID, LATENCY_MILLISECONDS, Point, Series

NAMESPACE: Final = "AWS/DynamoDB"
MINUTE: Final = 60
_PERCENTILE: Final = re.compile(r"[pP](\d{1,2}(?:\.\d{1,10})?|100(?:\.0{1,10})?)", re.ASCII)
_UNITS: Final = {"Latency": "Milliseconds", "Utilization": "Percent"} | dict.fromkeys(
    ("Bytes", "BytesIn", "BytesOut", "DbSize", "EvictedSize"), "Bytes"
)
# AWS: "Percentile-based alarms and low data samples": so many must lie beyond the percentile.
SAMPLES_BEYOND_MIN: Final = 10


@dataclass(frozen=True, slots=True)
class Metric:
    namespace: str
    series: Series
    unit: str | None = None  # the unit that the request asks for

    @classmethod
    def of(cls, members: Members, unit: str | None) -> Metric:
        dimensions = ((each["Name"], each["Value"]) for each in members.get("Dimensions", ()))
        series = Series(members["MetricName"], tuple(sorted(set(dimensions))))
        return cls(members["Namespace"], series, unit)

    @property
    def can_have_points(self) -> bool:
        is_there = self.namespace == namespace_of(self.series)
        return is_there and self.unit in (None, unit_of(self.series.metric))


def namespace_of(series: Series) -> str:
    return "AWS/DAX" if any(name == CLUSTER_ID for name, _ in series.dimensions) else NAMESPACE


def unit_of(metric: str) -> str:
    return next((unit for end, unit in _UNITS.items() if metric.endswith(end)), "Count")


def is_percentile(name: str) -> bool:
    return _PERCENTILE.fullmatch(name) is not None


def check_percentile(name: str) -> None:
    if not is_percentile(name):
        raise invalid_value(
            f"The statistic {name[:100]} is not supported. Stator has {', '.join(STATISTICS)} "
            "and the percentiles p0 to p100."
        )


def check_period(period: int) -> None:
    if period % MINUTE:
        raise invalid_value("The parameter Period must be a multiple of 60.")


def span_of(body: Members) -> tuple[int, float]:
    """Return the request's start and end. The start is rounded down to a whole minute."""
    start, end = body["StartTime"], body["EndTime"]
    if start == end:
        raise invalid_value("The parameter StartTime must not equal parameter EndTime.")
    if start > end:
        raise invalid_value("The parameter StartTime must be less than parameter EndTime.")
    return int(start // MINUTE) * MINUTE, end


def add_up(
    periods: dict[int, Point], minutes: Iterable[tuple[int, Point]], start: int, period: int
) -> None:
    """Add each minute's point to `periods`, which are keyed by their start."""
    for minute, point in minutes:
        if point.number:
            at = minute - (minute - start) % period
            periods[at] = periods[at].plus(point) if at in periods else point


def statistic(name: str, point: Point) -> float | None:
    """Compute a statistic. A percentile is None if the values differ and have no histogram."""
    match name:
        case "SampleCount":
            return float(point.number)
        case "Average":
            return point.total / point.number
        case "Sum":
            return float(point.total)
        case "Minimum":
            return float(point.least)
        case "Maximum":
            return float(point.most)
    return _percentile(float(name[1:]) / 100, point)


def has_enough_samples(name: str, point: Point) -> bool:
    share = float(name[1:]) / 100 if is_percentile(name) else 0.0
    beyond = min(share, 1 - share)
    return not beyond or round(point.number * beyond, 6) >= SAMPLES_BEYOND_MIN


def _percentile(share: float, point: Point) -> float | None:
    """Interpolate a percentile, as if the values were spread evenly within its bucket."""
    if share == 1 or point.least == point.most:
        return float(point.most)
    if share == 0:
        return float(point.least)
    rank, bounds = share * sum(point.buckets), (0.0, *LATENCY_MILLISECONDS, float("inf"))
    for count, above, up_to in zip(point.buckets, bounds, bounds[1:], strict=False):
        if count and rank <= count:
            low, high = (min(max(each, point.least), point.most) for each in (above, up_to))
            return low + (high - low) * rank / count
        rank -= count
    return None
