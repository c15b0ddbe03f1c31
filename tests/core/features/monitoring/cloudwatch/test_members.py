"""Wrong members and tokens get CloudWatch's errors."""

import pytest

from stator_core.features.monitoring.cloudwatch import members
from support.monitoring.metric_requests import data, statistics
from support.monitoring.past_minutes import BEGIN, refusal, stat


@pytest.mark.parametrize(
    "change, said",
    [
        ({"Namespace": None}, "MissingParameter: The parameter Namespace is required."),
        ({"Statistics": []}, "InvalidParameterCombination: Must specify either"),
        ({"ExtendedStatistics": ["p9"]}, "InvalidParameterCombination: Must specify either"),
        ({"Statistics": [], "ExtendedStatistics": ["tm99"]}, "InvalidParameterValue: The stat"),
        ({"Statistics": ["Mean"]}, "'Mean' at 'statistics.1.member' failed"),
        ({"Period": 90}, "InvalidParameterValue: The parameter Period must be a multiple of 60."),
        ({"Period": 0}, "Value '0' at 'period'"),
        ({"Period": "60"}, "SerializationException"),
        ({"EndTime": BEGIN}, "StartTime must not equal parameter EndTime."),
        ({"EndTime": 1}, "StartTime must be less than parameter EndTime."),
        ({"EndTime": 1e300}, "at 'endTime' failed"),
        ({"EndTime": BEGIN + 86_401}, "InvalidParameterCombination: You have requested up to 1441"),
        ({"Dimensions": [None]}, "Value null at 'dimensions.1.member' failed"),
        ({"Dimensions": [{"Name": "a"}]}, "Value null at 'dimensions.1.member.value' failed"),
    ],
)
def test_statistics_are_refused(change, said):
    assert said in refusal(lambda: statistics(**change))


@pytest.mark.parametrize(
    "token", ["x", "ü", members.token("ListMetrics", ""), members.token("GetMetricData", "", 0, 0)]
)
def test_a_token_of_elsewhere_is_refused(token):
    assert refusal(lambda: data([stat("a", "a")], NextToken=token)).startswith("InvalidNextToken")
