"""A table's metrics: charts, hot keys and alarms."""

from __future__ import annotations

import time
from typing import Final

from aiohttp import web

from stator_core.features.monitoring.cloudwatch.statistics import NAMESPACE
from stator_core.json_types import Json
from stator_node.features.console.client.api import Api
from stator_node.features.console.tables import fields, series
from stator_node.features.console.tables.parts import described, listed, parts, tab
from stator_node.features.console.tables.value_text import key_text
from stator_node.features.console.web.visit import BadInput, Routes, Visit, url

routes = Routes()

HOT_MINUTES_MAX: Final = 1440  # The server keeps hot keys for this long.
OF_SCALING: Final = "TargetTracking-table/"  # Such alarms can be neither changed nor deleted.
# What an alarm may watch, by its metric and perhaps an operation.
WATCHABLE: Final = {
    "ReadThrottleEvents": "Throttled reads a minute",
    "WriteThrottleEvents": "Throttled writes a minute",
    "ConsumedReadCapacityUnits": "Read units a minute",
    "ConsumedWriteCapacityUnits": "Write units a minute",
}
WATCHABLE_OF_TABLE: Final = WATCHABLE | {
    "ConditionalCheckFailedRequests": "Failed conditions a minute",
    **{
        f"{series.LATENCY}/{each}": f"p99 latency of {each}, in ms"
        for each in ("GetItem", "PutItem", "UpdateItem", "DeleteItem", "Query", "Scan")
    },
}


@routes.get("/tables/{table}/metrics")
async def metrics(visit: Visit) -> web.Response:
    api, table, index = visit.api, await described(visit), visit.text("index")
    span = series.SPANS.get(visit.text("range"), series.SPANS["1h"])
    found = await parts(
        charts=series.charts_of(api, table, index, span, time.time()),
        hot=_hot_keys(api, visit.table, index, min(span.seconds // 60, HOT_MINUTES_MAX)),
        alarms=_alarms(api, visit.table),
        functions=listed(api, "lambda:ListFunctions", "Functions"),
    )
    choices = {"spans": series.SPANS, "watchable": WATCHABLE if index else WATCHABLE_OF_TABLE}
    return await tab(visit, "metrics/tab.html", table, span=span, index=index, **choices, **found)


@routes.post("/tables/{table}/metrics/hot-keys")
async def switch_hot_keys(visit: Visit) -> web.Response:
    is_on = "off" not in visit.fields
    await visit.api(
        "UpdateContributorInsights",
        TableName=visit.table,
        IndexName=visit.text("index") or None,
        ContributorInsightsAction="ENABLE" if is_on else "DISABLE",
    )
    return _back(visit, "Keys are counted from now on." if is_on else "Keys are no longer counted.")


@routes.post("/tables/{table}/metrics/alarms")
async def create_alarm(visit: Visit) -> web.Response:
    name = visit.required("name", "The alarm's name")
    metric, _, operation = visit.required("metric", "The metric").partition("/")
    threshold = fields.amount(visit, "threshold", "The threshold")
    minutes = fields.count(visit, "minutes", "The number of minutes")
    if (await visit.api("monitoring:DescribeAlarms", AlarmNames=[name])).get("MetricAlarms"):
        raise BadInput(f"There is an alarm {name} already, perhaps of another table.", "name")
    named = {"TableName": visit.table, "Operation": operation}
    named["GlobalSecondaryIndexName"] = visit.text("index")
    await visit.api(
        "monitoring:PutMetricAlarm",
        AlarmName=name,
        Namespace=NAMESPACE,
        MetricName=metric,
        Dimensions=series.dimensions({name: each for name, each in named.items() if each}),
        Statistic=None if operation else "Sum",
        ExtendedStatistic="p99" if operation else None,
        Period=60,
        EvaluationPeriods=minutes,
        Threshold=threshold,
        ComparisonOperator="GreaterThanThreshold",
        TreatMissingData="notBreaching",
        AlarmActions=[visit.text("function")] if visit.text("function") else None,
    )
    return _back(visit, f"The alarm {name} was created. It is judged when each minute ends.")


@routes.post("/tables/{table}/metrics/alarms/delete")
async def delete_alarm(visit: Visit) -> web.Response:
    await visit.api("monitoring:DeleteAlarms", AlarmNames=[name := visit.text("alarm")])
    return _back(visit, f"The alarm {name} was deleted.")


def _back(visit: Visit, notice: str) -> web.Response:
    kept = {name: visit.text(name) for name in ("range", "index")}
    return visit.done(url("tables", visit.table, "metrics", **kept), notice)


async def _hot_keys(api: Api, table: str, index: str, minutes: int) -> Json:
    """Return a table's hot keys. `rankings` is None while contributor insights are off."""
    answer = await api("StatorListHotKeys", TableName=table, Minutes=minutes)
    unsplittable = [
        each | {"text": key_text(each["Key"]) if "Key" in each else "an unknown key"}
        for each in answer.get("Unsplittable", ())
    ]
    rankings = None
    for insight in answer["Insights"]:
        if insight.get("IndexName", "") == index:
            rankings = insight["Rankings"]
            for each in (it for ranking in rankings for it in ranking["Keys"]):
                each["text"] = key_text(each["Key"])
    return {"rankings": rankings, "minutes": minutes, "unsplittable": unsplittable}


async def _alarms(api: Api, table: str) -> Json:
    """Return the alarms that watch the table, also through metric math."""
    own, found = {"Name": "TableName", "Value": table}, []
    for alarm in await listed(api, "monitoring:DescribeAlarms", "MetricAlarms", MaxRecords=100):
        watched = [
            it["MetricStat"]["Metric"] for it in alarm.get("Metrics", ()) if "MetricStat" in it
        ]
        if any(own in each.get("Dimensions", ()) for each in (alarm, *watched)):
            found.append(alarm)
    made = [each for each in found if not each["AlarmName"].startswith(OF_SCALING)]
    return {"own": made, "of_scaling": len(found) - len(made)}
