"""Asks CloudWatch for the metrics of a table or global index, and makes charts of them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from stator_core.features.monitoring.cloudwatch.statistics import NAMESPACE
from stator_core.json_types import Json
from stator_node.features.console.client.api import Api
from stator_node.features.console.tables.charts import DAY, Chart, Line
from stator_node.features.console.tables.parts import listed

LATENCY: Final = "SuccessfulRequestLatency"
PERCENTILES: Final = ("p50", "p90", "p99")
LEVEL_SECONDS: Final = 300  # Provisioned units are told so often.


class Span(NamedTuple):
    label: str
    seconds: int
    period: int
    period_name: str

    def periods(self, now: float) -> range:
        """Return the starts of the span's periods. The last period is still under way."""
        last = int(now) // self.period * self.period
        return range(last - self.seconds, last + 1, self.period)


SPANS: Final = {
    "15m": Span("15 minutes", 900, 60, "minute"),
    "1h": Span("Hour", 3600, 60, "minute"),
    "6h": Span("6 hours", 21_600, 300, "5 minutes"),
    "1d": Span("Day", DAY, 900, "15 minutes"),
    "1w": Span("Week", 7 * DAY, 7200, "2 hours"),
    "2w": Span("2 weeks", 14 * DAY, 14_400, "4 hours"),
}


class _Wanted(NamedTuple):
    """A line to ask CloudWatch for. Its sums are divided by `per`."""

    label: str
    metric: str
    of: Mapping[str, str]
    statistic: str = "Sum"
    per: int = 1

    @property
    def is_limit(self) -> bool:
        return self.metric.startswith("Provisioned")


_Plan = dict[tuple[str, str], list[_Wanted]]  # by a chart's title and unit


def dimensions(named: Mapping[str, str]) -> list[Json]:
    return [{"Name": name, "Value": value} for name, value in named.items()]


async def charts_of(api: Api, table: Json, index: str, span: Span, now: float) -> list[Chart]:
    own = {"TableName": table["TableName"]}
    plan = _of_units(own | ({"GlobalSecondaryIndexName": index} if index else {}), span)
    if not index:
        plan |= await _of_requests(api, own, span)
        plan["Replication latency", "ms, average"] = [
            _Wanted(region, "ReplicationLatency", own | {"ReceivingRegion": region}, "Average")
            for region in (each["RegionName"] for each in table.get("Replicas", ()))
        ]
    periods = span.periods(now)
    found = iter(await _values(api, [it for each in plan.values() for it in each], periods))
    charts = []
    for (title, unit), wanted in plan.items():
        lines = [_line(each, next(found), periods) for each in wanted]
        if lines := [each for each in lines if each.values]:
            charts.append(Chart(title, unit, periods, lines))
    return charts


def _of_units(own: Mapping[str, str], span: Span) -> _Plan:
    plan: _Plan = {}
    for way in ("Read", "Write"):
        plan[f"{way} units", "per second"] = [
            _Wanted("Consumed", f"Consumed{way}CapacityUnits", own, per=span.period),
            _Wanted("Provisioned", f"Provisioned{way}CapacityUnits", own, "Maximum"),
        ]
    plan["Throttle events", f"per {span.period_name}"] = [
        _Wanted(f"{way}s", f"{way}ThrottleEvents", own) for way in ("Read", "Write")
    ]
    return plan


async def _of_requests(api: Api, own: dict[str, str], span: Span) -> _Plan:
    plan: _Plan = {}
    plan["Refused writes", f"per {span.period_name}"] = [
        _Wanted("Failed conditions", "ConditionalCheckFailedRequests", own),
        _Wanted("Transaction conflicts", "TransactionConflict", own),
    ]
    plan["Server errors", f"per {span.period_name}"] = [
        _Wanted(name, "SystemErrors", own | {"Operation": name})
        for name in await _operations(api, own, "SystemErrors")
    ]
    for name in await _operations(api, own, LATENCY):
        plan[f"Latency of {name}", "ms"] = [
            _Wanted(each, LATENCY, own | {"Operation": name}, each) for each in PERCENTILES
        ]
    return plan


async def _operations(api: Api, own: Mapping[str, str], metric: str) -> list[str]:
    """Return the operations for which the table has this metric."""
    asked = {"Namespace": NAMESPACE, "MetricName": metric, "Dimensions": dimensions(own)}
    metrics = await listed(api, "monitoring:ListMetrics", "Metrics", **asked)
    named = ({it["Name"]: it["Value"] for it in each["Dimensions"]} for each in metrics)
    return sorted(each["Operation"] for each in named if each.keys() == {*own, "Operation"})


async def _values(api: Api, wanted: list[_Wanted], periods: range) -> list[dict[int, float]]:
    queries = []
    for number, each in enumerate(wanted):
        metric = {"Namespace": NAMESPACE, "MetricName": each.metric}
        watched = {"Metric": metric | {"Dimensions": dimensions(each.of)}, "Stat": each.statistic}
        queries.append({"Id": f"m{number}", "MetricStat": watched | {"Period": periods.step}})
    results = await listed(
        api,
        "monitoring:GetMetricData",
        "MetricDataResults",
        MetricDataQueries=queries,
        StartTime=periods[0],
        EndTime=periods[-1] + periods.step,
    )
    found: list[dict[int, float]] = [{} for _ in wanted]
    for result in results:
        points = zip(map(int, result["Timestamps"]), result["Values"], strict=True)
        found[int(result["Id"][1:])].update(points)
    return found


def _line(wanted: _Wanted, found: dict[int, float], periods: range) -> Line:
    """Make a line of data points.

    Where a point is missing, a count is zero, a limit keeps its last value, and a latency is
    unknown.
    """
    if wanted.statistic == "Sum":
        return Line(wanted.label, {at: found.get(at, 0) / wanted.per for at in periods})
    if wanted.is_limit:
        held = range(0, LEVEL_SECONDS + 1, periods.step)
        levels = {at + each: found[at] for at in sorted(found) for each in held}
        found = {at: level for at, level in levels.items() if level and at in periods}
    return Line(wanted.label, found, wanted.is_limit)
