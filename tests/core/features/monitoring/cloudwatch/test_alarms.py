"""What PutMetricAlarm takes, and the state that an alarm's points call for."""

import pytest

from stator_core.errors import ValidationException
from stator_core.features.monitoring.cloudwatch import alarms
from stator_core.features.monitoring.cloudwatch.alarms import filter_of_metric, filter_of_names
from stator_core.model.samples import Point
from support.monitoring.past_minutes import BEGIN, alarm, finish, reads, refusal, stat

_ = None
NO_METRIC = dict.fromkeys(("Namespace", "MetricName", "Dimensions", "Statistic", "Period"))
KEPT = "as it was"


def of_math(expression, **more):
    queries = [stat("a", "a", ReturnData=False), {"Id": "e", "Expression": expression}]
    return NO_METRIC | {"Metrics": queries} | more


def judged(values, **members):
    """Half a minute after the last value's minute has ended."""
    made = alarms.made(alarms.settings_of(alarm(**members)), None, "arn", BEGIN)
    now = BEGIN + 60 * len(values) + 30
    return finish(alarms.judged(made | {"StateValue": KEPT}, now), reads("a", *values, 1_000))


@pytest.mark.parametrize(
    "values, needed, state",
    [
        ([9, 9, 9], 3, "ALARM"),
        ([9, 9, 5], 3, "OK"),
        ([0, 9, 0, 9], 2, "ALARM"),
        ([9, 9, 0, 0], 2, "OK"),
        ([0, 9, 9, _, 9], 3, "ALARM"),
        ([0, _, 9, _, 9], 3, "OK"),
        ([_, _, 9, _, _], 3, KEPT),
        ([0, _, _, _, _, _], 3, KEPT),
    ],
)
def test_so_many_of_the_last_three_points_must_breach(values, needed, state):
    assert judged(values, EvaluationPeriods=3, DatapointsToAlarm=needed)["StateValue"] == state


@pytest.mark.parametrize(
    "comparison, states",
    [
        ("GreaterThanThreshold", "OK OK ALARM"),
        ("GreaterThanOrEqualToThreshold", "OK ALARM ALARM"),
        ("LessThanThreshold", "ALARM OK OK"),
        ("LessThanOrEqualToThreshold", "ALARM ALARM OK"),
    ],
)
def test_comparisons(comparison, states):
    found = [judged([each], ComparisonOperator=comparison)["StateValue"] for each in (4, 5, 6)]

    assert found == states.split()


def test_a_period_ends_with_the_last_whole_minute_and_the_reason_shows_its_point():
    assert judged([9, 2, 2, 2], Period=180)["StateReason"] == (
        "Threshold Crossed: 1 out of the last 1 datapoints [6.0 (15/01/27 08:01:00)] was greater "
        "than the threshold (5.0)."
    )


@pytest.mark.parametrize(
    "treated, state",
    [("breaching", "ALARM"), ("notBreaching", "OK"), ("ignore", KEPT), (_, "INSUFFICIENT_DATA")],
)
def test_missing_points_count_as_told_and_else_not_for_dynamodb(treated, state):
    assert judged([_], TreatMissingData=treated, Namespace="Mine")["StateValue"] == state
    assert judged([_], TreatMissingData=treated)["StateValue"] == (state if treated else KEPT)


@pytest.mark.parametrize(
    "values, needed, states",
    [
        ([0, _, 9, _, 9], 3, ("OK", "OK", "OK", "OK")),
        ([_, _, _, _, _], 3, ("INSUFFICIENT_DATA", KEPT, "ALARM", "OK")),
        ([0, 9, 9, _, 9], 3, ("ALARM", "ALARM", "ALARM", "ALARM")),
        ([_, _, 9, _, _], 3, ("ALARM", KEPT, "ALARM", "OK")),
        ([_, _, _, _, 9], 3, (KEPT, KEPT, "ALARM", "OK")),
        ([0, _, 9, _, _], 2, ("OK", "OK", "ALARM", "OK")),
        ([_, _, _, _, 0], 2, ("OK", "OK", "ALARM", "OK")),
        ([_, _, _, 9, _], 2, ("ALARM", KEPT, "ALARM", "OK")),
    ],
)
def test_points_that_are_too_few_are_filled_up_as_told(values, needed, states):
    how = {"EvaluationPeriods": 3, "DatapointsToAlarm": needed}
    ways = ("missing", "ignore", "breaching", "notBreaching")

    assert tuple(judged(values, TreatMissingData=it, **how)["StateValue"] for it in ways) == states


def test_an_expression_can_fill_what_is_missing():
    assert judged([9, _], **of_math("a"))["StateValue"] == "ALARM"
    assert judged([9, _], **of_math("FILL(a, 0)"))["StateValue"] == "OK"


@pytest.mark.parametrize("samples, state", [(99, KEPT), (100, "ALARM")])
def test_a_percentile_of_few_samples_can_be_ignored(samples, state):
    how = {"Statistic": _, "ExtendedStatistic": "p90", "EvaluateLowSampleCountPercentile": "ignore"}

    assert judged([Point(samples, 9 * samples, 9, 9)], **how)["StateValue"] == state


@pytest.mark.parametrize(
    "change, said",
    [
        ({"AlarmName": "a\nb"}, "control characters"),
        ({"AlarmName": "a" * 256}, "less than or equal to 255"),
        ({"MetricName": _}, "MetricName must not be null"),
        ({"Threshold": _}, "Threshold must not be null"),
        ({"ExtendedStatistic": "p9"}, "Exactly one of Statistic and ExtendedStatistic"),
        ({"Statistic": _, "ExtendedStatistic": "Sum"}, "The statistic Sum is not supported"),
        ({"Period": 30}, "multiple of 60"),
        ({"DatapointsToAlarm": 2}, "DatapointsToAlarm must be less than or equal to Evaluation"),
        ({"EvaluationPeriods": 1_441}, "more than a day"),
        ({"EvaluationPeriods": 169, "Period": 3_600}, "more than a week"),
        ({"AlarmActions": ["ops@example.com"]}, "Invalid arn syntax"),
        ({"TreatMissingData": "zero"}, "enum value set"),
        ({"ComparisonOperator": "LessThanLowerThreshold"}, "no alarms on anomaly detection"),
        ({"ThresholdMetricId": "band"}, "no alarms with ThresholdMetricId"),
        ({"Dimensions": [{"Name": "n", "Value": "v" * 1_000}] * 20}, "at most 16384 bytes"),
        (of_math("a", Statistic="Sum"), "Statistic should not be set if list of Metrics is set."),
        (NO_METRIC | {"Metrics": [stat("a", "a"), stat("b", "b")]}, "Exactly one element"),
        (NO_METRIC | {"Metrics": [stat("a", "a")] * 21}, "at most 20 members"),
        (of_math("SUM(a)"), "a time series is needed"),
        (of_math("[a, a]"), "must give one time series"),
        (of_math("SUM(SEARCH('Reads', 'Sum'))"), "SEARCH is not supported on Metric Alarms."),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
def test_settings_are_refused(change, said):
    assert said in refusal(alarms.settings_of, alarm(**change))


DIMENSIONS = [{"Name": "TableName", "Value": "Music"}, {"Name": "Operation", "Value": "Scan"}]
METRIC = {"Namespace": "AWS/DynamoDB", "MetricName": "SystemErrors", "Dimensions": DIMENSIONS}
ALARM = METRIC | {"AlarmName": "Busy", "Statistic": "Sum", "InsufficientDataActions": ["arn:a"]}


@pytest.mark.parametrize(
    "body, is_found",
    [
        ({"AlarmNames": [], "AlarmTypes": []}, True),
        ({"AlarmNames": ["Bus"]}, False),
        ({"AlarmNamePrefix": "Bus", "ActionPrefix": "arn:a"}, True),
        ({"AlarmNamePrefix": "Bus", "ActionPrefix": "arn:b"}, False),
        ({"ParentsOfAlarmName": "Busy"}, False),
    ],
)
def test_by_name_and_action(body, is_found):
    assert filter_of_names(body)(ALARM) is is_found


def test_names_and_a_prefix_are_refused_together():
    with pytest.raises(ValidationException, match="cannot both be specified"):
        filter_of_names({"AlarmNames": ["Busy"], "AlarmNamePrefix": "B"})


def test_a_metric_is_named_by_all_its_dimensions_in_any_order():
    assert filter_of_metric(METRIC | {"Dimensions": DIMENSIONS[::-1]})(ALARM)
    assert not filter_of_metric(METRIC | {"Dimensions": DIMENSIONS[:1]})(ALARM)
    assert not filter_of_metric(METRIC | {"Statistic": "Average"})(ALARM)
    assert not filter_of_metric(METRIC)({"AlarmName": "of an expression", "Metrics": []})
