"""An alarm is found only if it passes every filter that is given."""

import pytest

from stator_core.errors import ValidationException
from stator_core.features.monitoring.cloudwatch.alarm_filters import of_metric, of_names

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
    assert of_names(body)(ALARM) is is_found


def test_names_and_a_prefix_are_refused_together():
    with pytest.raises(ValidationException, match="cannot both be specified"):
        of_names({"AlarmNames": ["Busy"], "AlarmNamePrefix": "B"})


def test_a_metric_is_named_by_all_its_dimensions_in_any_order():
    assert of_metric(METRIC | {"Dimensions": DIMENSIONS[::-1]})(ALARM)
    assert not of_metric(METRIC | {"Dimensions": DIMENSIONS[:1]})(ALARM)
    assert not of_metric(METRIC | {"Statistic": "Average"})(ALARM)
    assert not of_metric(METRIC)({"AlarmName": "of an expression", "Metrics": []})
