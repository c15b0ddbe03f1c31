"""Points by minute in a dictionary, on which CloudWatch's work runs, and its requests' members."""

from __future__ import annotations

import pytest

from stator_core.errors import DynamoDBError
from stator_core.features.monitoring.cloudwatch import history_format
from stator_core.features.monitoring.cloudwatch.computing import Find, Read
from stator_core.model.samples import Point, of_table, value

BEGIN = 1_800_000_000  # 2027-01-15 08:00
NAMESPACE = "AWS/DynamoDB"


def minutes(*values):
    """From `BEGIN` on, a value or a point in each minute; None: nothing."""
    return {
        BEGIN + 60 * number: each if isinstance(each, Point) else value(each)
        for number, each in enumerate(values)
        if each is not None
    }


def reads(table, *values):
    return {of_table("Reads", table): minutes(*values)}


def finish(work, past):
    answer = None
    while True:
        try:
            asked, answer = work.send(answer), None
        except StopIteration as end:
            return end.value
        if isinstance(asked, Read):
            points = past.get(asked.series, {}).items()
            answer = [each for each in points if asked.start <= each[0] < asked.end]
        elif isinstance(asked, Find):
            named = sorted((history_format.name_of(each).decode(), each) for each in past)
            answer = [it for name, it in named if name > asked.after and asked.search.finds(it)]
            answer = answer[: asked.most]


def metric(table, name="Reads"):
    dimensions = [{"Name": "TableName", "Value": table}]
    return {"Namespace": NAMESPACE, "MetricName": name, "Dimensions": dimensions}


def stat(its_id, table, statistic="Sum", period=60, **more):
    watched = {"Metric": metric(table), "Period": period, "Stat": statistic}
    return {"Id": its_id, "MetricStat": watched, **more}


def alarm(name="Busy", table="a", **more):
    """Members that are None are left out."""
    members = {"AlarmName": name, **metric(table), "Statistic": "Sum", "Period": 60}
    members |= {"EvaluationPeriods": 1, "Threshold": 5}
    members |= {"ComparisonOperator": "GreaterThanThreshold", **more}
    return {member: each for member, each in members.items() if each is not None}


def refusal(call, *arguments):
    """The error's code and text in one line."""
    with pytest.raises(DynamoDBError) as raised:
        call(*arguments)
    return f"{getattr(raised.value, 'code', raised.value.name())}: {raised.value.message}"
