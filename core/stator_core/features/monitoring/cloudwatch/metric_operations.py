"""Answers GetMetricStatistics, GetMetricData and ListMetrics."""

from __future__ import annotations

import re
from math import ceil
from typing import Final

from stator_core.features.monitoring.cloudwatch import history_format, members, search, statistics
from stator_core.features.monitoring.cloudwatch.computing import (
    LISTED_SECONDS,
    Computing,
    Find,
    TooMuch,
    Work,
)
from stator_core.features.monitoring.cloudwatch.members import invalid_combination
from stator_core.features.monitoring.cloudwatch.metric_math import Line
from stator_core.features.monitoring.cloudwatch.queries import Queries, Query
from stator_core.features.monitoring.cloudwatch.statistics import Metric, namespace_of, statistic
from stator_core.json_types import Members
from stator_core.model.samples import Point, Series

STATISTICS_POINTS_MAX: Final = 1_440
PAGE_POINTS_MAX: Final = 100_800
PAGE_RESULTS_MAX: Final = 2_000
PAGE_METRICS_MAX: Final = 500
RECENT_SECONDS: Final = 3 * 3_600
LABEL_CHARACTERS_MAX: Final = 2_048
_PLACEHOLDER: Final = re.compile(r"\$\{(?:LABEL|PROP\(['\"]([\w.]+)['\"]\))\}")
_NONE_YET: Final = -1  # In a token, it means that no point of that line has been returned.


def get_metric_statistics(body: Members, now: float) -> Work[Members]:
    body = members.checked("GetMetricStatistics", body)
    plain, extended = body.get("Statistics", []), body.get("ExtendedStatistics", [])
    if bool(plain) == bool(extended):
        raise invalid_combination("Must specify either Statistics or ExtendedStatistics, not both.")
    for name in extended:
        statistics.check_percentile(name)
    statistics.check_period(period := body["Period"])
    start, end = statistics.span_of(body)
    if (asked := ceil((end - body["StartTime"]) / period)) > STATISTICS_POINTS_MAX:
        raise invalid_combination(
            f"You have requested up to {asked} datapoints, which exceeds the limit of "
            f"{STATISTICS_POINTS_MAX}. You may reduce the datapoints requested by increasing "
            "Period, or decreasing the time range."
        )
    metric = Metric.of(body, body.get("Unit"))
    periods = yield from Computing(start, end, now).periods(metric, period)
    unit, points = statistics.unit_of(metric.series.metric), []
    for at, point in periods.items():
        if values := _values(plain or extended, point):
            shown: Members = values if plain else {"ExtendedStatistics": values}
            points.append({"Timestamp": at, **shown, "Unit": unit})
    return {"Label": metric.series.metric, "Datapoints": points}


def get_metric_data(body: Members, now: float) -> Work[Members]:
    """Return one page, which ends when it is full or has reached a limit of `Computing`."""
    yield None  # With 500 queries, each of the next two steps takes milliseconds.
    body = members.checked("GetMetricData", body)
    yield None
    queries = Queries(body["MetricDataQueries"])
    yield None
    computing = Computing(*statistics.span_of(body), now)
    first, first_line, last_given = members.place_of(body, "GetMetricData", 0, 0, _NONE_YET)
    room = min(body.get("MaxDatapoints", PAGE_POINTS_MAX), PAGE_POINTS_MAX)
    order = 1 if body.get("ScanBy") == "TimestampAscending" else -1
    results: list[Members] = []
    answer: Members = {"MetricDataResults": results, "Messages": []}

    def ended(*place: int) -> Members:
        return answer | {"NextToken": members.token("GetMetricData", *place)}

    for number, query in enumerate(queries.returned()):
        try:
            lines = [] if number < first else (yield from computing.lines(queries, query))
        except TooMuch:
            if number <= first:
                raise
            return ended(number, 0, _NONE_YET)
        for place, line in enumerate(lines):
            times = list(line.points)[::order]
            if (number, place) < (first, first_line):
                continue
            if (number, place) == (first, first_line) and last_given != _NONE_YET:
                times = [at for at in times if (at - last_given) * order > 0]
            if (times and not room) or len(results) == PAGE_RESULTS_MAX:
                return ended(number, place, _NONE_YET)
            results.append(_result(query, line, times, room, is_alone=len(lines) == 1))
            if len(times) > room:
                return ended(number, place, times[room - 1])
            room -= len(times)
    return answer


def list_metrics(body: Members, now: float) -> Work[Members]:
    body = members.checked("ListMetrics", body)
    [after] = members.place_of(body, "ListMetrics", "")
    since = now - (RECENT_SECONDS if "RecentlyActive" in body else LISTED_SECONDS)
    found: list[Series] = yield Find(search.of_filters(body), since, PAGE_METRICS_MAX + 1, after)
    page = found[:PAGE_METRICS_MAX]
    answer: Members = {"Metrics": list(map(_metric, page))}
    if len(found) > len(page):
        answer["NextToken"] = members.token(
            "ListMetrics", history_format.name_of(page[-1]).decode()
        )
    return answer


def _values(names: list[str], point: Point) -> Members:
    return {name: value for name in names if (value := statistic(name, point)) is not None}


def _metric(series: Series) -> Members:
    dimensions = [{"Name": name, "Value": value} for name, value in series.dimensions]
    return {
        "Namespace": namespace_of(series),
        "MetricName": series.metric,
        "Dimensions": dimensions,
    }


def _result(query: Query, line: Line, times: list[int], room: int, *, is_alone: bool) -> Members:
    return {
        "Id": query.id,
        "Label": _label(query, line, is_alone=is_alone)[:LABEL_CHARACTERS_MAX],
        "Timestamps": times[:room],
        "Values": [line.points[at] for at in times[:room]],
        "StatusCode": "PartialData" if len(times) > room else "Complete",
    }


def _label(query: Query, line: Line, *, is_alone: bool) -> str:
    """Expand the query's label (AWS: "Use dynamic labels"). A plain one prefixes array members."""
    if not query.label:
        return line.label
    properties, own = dict(line.properties), line.label
    if own == query.label:
        own = properties.get("MetricName", query.id)
    label, count = _PLACEHOLDER.subn(
        lambda found: properties.get(found[1], "") if found[1] else own, query.label
    )
    return label if count or is_alone else f"{label} {own}"
