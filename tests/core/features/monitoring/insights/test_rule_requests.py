"""The refusals of the operations on insight rules."""

from __future__ import annotations

import json

import pytest

from stator_core.errors import DynamoDBError
from stator_core.features.monitoring.insights.rule_requests import page, parse_put, parse_report
from stator_core.features.monitoring.insights.rules import SCHEMA

RULE = {"Schema": SCHEMA, "Metrics": ["ThrottledRequests"], "GroupBy": ["partitionKey"]}
PUT = {"RuleName": "new", "RuleDefinition": json.dumps(RULE)}
REPORT = {"RuleName": "new", "StartTime": 0, "EndTime": 60, "Period": 60}


def refusal(parse, *given):
    with pytest.raises(DynamoDBError) as raised:
        parse(*given)
    return raised.value.name()


@pytest.mark.parametrize(
    "wrong",
    [
        {"RuleName": "a\nb"},
        {"RuleName": "DynamoDBContributorInsights-PKC-Music-1"},
        {"RuleState": "ON"},
        {"RuleDefinition": "{}"},
        {"Tags": [{"Key": "a", "Value": "b"}]},
    ],
)
def test_a_wrong_rule_is_not_put(wrong):
    assert refusal(parse_put, PUT | wrong, ()) == "InvalidParameterValueException"


def test_a_hundred_rules_can_be_replaced_and_not_added_to():
    present = [f"{number}" for number in range(100)]

    assert parse_put(PUT | {"RuleName": "7"}, present)[2] == "ENABLED"
    assert refusal(parse_put, PUT, present) == "LimitExceededException"
    assert refusal(parse_put, {"RuleName": "a"}, ()) == "MissingRequiredParameterException"
    assert refusal(parse_put, PUT | {"RuleDefinition": " " * 8_193}, ()) == "ValidationException"


@pytest.mark.parametrize(
    "wrong",
    [
        {"EndTime": 0},
        {"EndTime": 90_000},
        {"Period": 90},
        {"MaxContributorCount": 101},
        {"OrderBy": "Average"},
        {"Metrics": ["p99"]},
    ],
)
def test_a_wrong_report_is_refused(wrong):
    assert parse_report(dict(REPORT)).limit == 10
    assert refusal(parse_report, REPORT | wrong) == "InvalidParameterValueException"


def test_rules_come_in_pages():
    first, token = page({"MaxResults": 2}, "cab")

    assert (first, page({"NextToken": token}, "cab")) == (["a", "b"], (["c"], None))
    assert refusal(page, {"NextToken": "b"}, "cab") == "InvalidNextToken"
    assert refusal(page, {"MaxResults": 0}, "cab") == "ValidationException"
