"""CloudWatch's requests for metrics, answered from a few known minutes."""

from stator_core.features.monitoring.cloudwatch import metric_operations
from stator_core.model.samples import Point
from support.monitoring.past_minutes import BEGIN, finish, metric, reads

NOW = BEGIN + 86_400
PAST = reads("a", 1, 2, None, 4, Point(3, 30, 5, 20), 6) | reads("b", None, 7)
SPAN = {"StartTime": BEGIN, "EndTime": BEGIN + 600}


def statistics(past=PAST, now=NOW, **more):
    body = metric("a") | SPAN | {"Period": 60, "Statistics": ["Sum"]} | more
    return finish(metric_operations.get_metric_statistics(body, now), past)["Datapoints"]


def data(queries, past=PAST, **more):
    body = {"MetricDataQueries": queries, **SPAN, **more}
    return finish(metric_operations.get_metric_data(body, NOW), past)


def listed(past, **body):
    return finish(metric_operations.list_metrics(body, NOW), past)
