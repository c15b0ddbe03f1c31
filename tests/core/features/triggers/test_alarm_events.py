"""The events of alarms' actions, member by member."""

import orjson
import pytest

from stator_core.features.monitoring.cloudwatch import alarms
from stator_core.features.triggers.alarm_events import (
    actions_of,
    event_of,
    for_target,
    function_arn,
)
from support.monitoring.past_minutes import BEGIN, alarm, stat

ARN = "arn:aws:cloudwatch:eu-west-1:111122223333:alarm:Busy"
TOPIC = "arn:aws:sns:eu-west-1:111122223333:ops"
FUNCTION = "arn:aws:lambda:eu-west-1:111122223333:function:page"
MADE, CHANGED = "2027-01-15T08:00:00.000+0000", "2027-01-15T08:01:00.250+0000"
MATH = dict.fromkeys(("Namespace", "MetricName", "Dimensions", "Statistic", "Period")) | {
    "Metrics": [{"Id": "e", "Expression": "FILL(m, 0)"}, stat("m", "a", ReturnData=False)]
}
METRIC = {"namespace": "AWS/DynamoDB", "name": "Reads", "dimensions": {"TableName": "a"}}


def change(*name, **members):
    before = alarms.made(alarms.settings_of(alarm(*name, **members)), None, ARN, BEGIN)
    return before, alarms.in_state(before, "ALARM", "Too many", BEGIN + 60.25, "{}")


def notification(*name, **members):
    return event_of(TOPIC, *change(*name, **members))["Records"][0]["Sns"]


def test_an_arn_names_a_function_by_its_topic_or_without_its_alias():
    arns = [TOPIC, FUNCTION, f"{FUNCTION}:live", f"{TOPIC}:subscription", "arn:aws:ssm:r:a:item"]

    assert [*actions_of(change(AlarmActions=arns)[1], {}.get).values()] == ["ops", "page", "page"]
    assert not actions_of(change(OKActions=arns)[1], {}.get)


def test_a_bound_topic_or_queue_comes_before_the_function_of_its_name():
    bound = {TOPIC: "topic", TOPIC.replace("sns", "sqs"): "queue"}
    arns = [*bound, TOPIC.replace("sns", "sqs") + "2"]

    assert actions_of(change(AlarmActions=arns)[1], bound.get) == bound


def test_a_real_topic_gets_message_and_subject_and_a_queue_the_notification():
    event = event_of(TOPIC, *change())
    sns = event["Records"][0]["Sns"]
    topic, queue, function = (for_target(event, "Busy", it) for it in ("sns", "sqs", "invoke"))

    assert (topic.json().decode(), topic.subject) == (sns["Message"], sns["Subject"])
    assert orjson.loads(queue.json()).keys() - sns.keys() == {"SigningCertURL", "UnsubscribeURL"}
    assert orjson.loads(function.json()) == event
    other = for_target(event_of(TOPIC, *change(AlarmDescription="d")), "Busy", "sns")
    assert other.records[0].event_id != topic.records[0].event_id


def test_a_topic_gets_the_event_of_sns_with_cloudwatchs_message():
    (record,) = event_of(TOPIC, *change(AlarmActions=[TOPIC]))["Records"]

    sns = record["Sns"]
    assert (record["EventSource"], sns["TopicArn"]) == ("aws:sns", TOPIC)
    assert sns["Subject"] == 'ALARM: "Busy" in EU (Ireland)'
    assert sns["Timestamp"] == "2027-01-15T08:01:00.250Z"
    assert orjson.loads(sns["Message"]) == {
        "AlarmName": "Busy",
        "AlarmDescription": None,
        "AWSAccountId": "111122223333",
        "AlarmConfigurationUpdatedTimestamp": MADE,
        "NewStateValue": "ALARM",
        "NewStateReason": "Too many",
        "StateChangeTime": CHANGED,
        "Region": "EU (Ireland)",
        "AlarmArn": ARN,
        "OldStateValue": "INSUFFICIENT_DATA",
        "OKActions": [],
        "AlarmActions": [TOPIC],
        "InsufficientDataActions": [],
        "Trigger": {
            "MetricName": "Reads",
            "Namespace": "AWS/DynamoDB",
            "StatisticType": "Statistic",
            "Statistic": "SUM",
            "Unit": None,
            "Dimensions": [{"value": "a", "name": "TableName"}],
            "Period": 60,
            "EvaluationPeriods": 1,
            "ComparisonOperator": "GreaterThanThreshold",
            "Threshold": 5.0,
            "TreatMissingData": "",
            "EvaluateLowSampleCountPercentile": "",
        },
    }


def test_a_long_name_is_cut_in_the_subject():
    subject = notification("n" * 255)["Subject"]

    assert len(subject) == 100 and subject.endswith('n..." in EU (Ireland)')


def test_the_message_shows_percentiles_and_metric_math():
    percentile, math = (
        orjson.loads(notification(**members)["Message"])["Trigger"]
        for members in ({"Statistic": None, "ExtendedStatistic": "p99"}, MATH)
    )

    assert percentile["StatisticType"] == "ExtendedStatistic"
    assert percentile["ExtendedStatistic"] == "p99"
    expression, metric = math["Metrics"]
    assert expression == {"Id": "e", "Expression": "FILL(m, 0)", "ReturnData": True}
    assert metric["MetricStat"]["Metric"]["Dimensions"] == [{"value": "a", "name": "TableName"}]
    assert math["Period"] == 60


@pytest.mark.parametrize("members", [{}, MATH])
def test_a_function_gets_cloudwatchs_own_event(members):
    event = event_of(FUNCTION, *change(**members))

    *others, metric = event["alarmData"].pop("configuration")["metrics"]
    assert metric["metricStat"] == {"metric": METRIC, "period": 60, "stat": "Sum"}
    assert others == [{"id": "e", "expression": "FILL(m, 0)", "returnData": True}] * bool(members)
    assert event == {
        "source": "aws.cloudwatch",
        "alarmArn": ARN,
        "accountId": "111122223333",
        "time": CHANGED,
        "region": "eu-west-1",
        "alarmData": {
            "alarmName": "Busy",
            "state": {
                "value": "ALARM",
                "reason": "Too many",
                "reasonData": "{}",
                "timestamp": CHANGED,
            },
            "previousState": {
                "value": "INSUFFICIENT_DATA",
                "reason": "Unchecked: Initial alarm creation",
                "timestamp": MADE,
            },
        },
    }


def test_a_function_is_called_by_the_arn_that_the_action_has_or_beside_its_topic():
    assert function_arn(f"{FUNCTION}:live") == f"{FUNCTION}:live"
    assert function_arn("arn:aws:sns:eu-west-1:111122223333:f") == (
        "arn:aws:lambda:eu-west-1:111122223333:function:f"
    )
    assert function_arn(f"{FUNCTION}:a\nb") == ""
