"""What a rule's definition means, and which are refused."""

from __future__ import annotations

import json

import pytest

from stator_core.features.monitoring.insights.rules import SCHEMA, defined, managed
from stator_core.services import ServiceError
from support.monitoring.insight_tables import BY_A, SONGS

RULE = {"Schema": SCHEMA, "Metrics": ["ThrottledRequests"], "GroupBy": ["partitionKey"]}


def test_the_metrics_of_a_rule_are_added_up_and_it_may_name_a_table():
    metrics = ["ConsumedThroughputUnits", "ConsumedReadCapacityUnits", "ConsumedThroughputUnits"]
    rule = defined(json.dumps(RULE | {"Metrics": metrics, "TableName": "Art"}))

    assert (rule.weights, rule.grain) == ({"read": 2, "write": 3}, "partition")
    assert not rule.covers(SONGS)
    assert defined(json.dumps(RULE)).covers(BY_A)


def test_managed_rules_count_what_their_names_say():
    found = {name.split("-")[1]: (it.grain, *it.weights) for name, it in managed(SONGS).items()}

    assert found == {
        "PKC": ("partition", "read", "write"),
        "SKC": ("item", "read", "write"),
        "PKT": ("partition", "throttled"),
        "SKT": ("item", "throttled"),
    }


@pytest.mark.parametrize(
    "said,why",
    [
        ("{", "no JSON"),
        ("[" * 8_000, "no JSON"),
        ([], "Schema must be"),
        (RULE | {"Schema": {"Name": "CloudWatchLogRule", "Version": 1}}, "no logs here"),
        (RULE | {"Filters": []}, "Filters is none of"),
        (RULE | {"Metrics": [{}]}, "Metrics must be"),
        (RULE | {"Metrics": []}, "Metrics must be"),
        (RULE | {"GroupBy": ["sortKey"]}, "GroupBy must be"),
        (RULE | {"TableName": 1}, "TableName must be"),
    ],
    ids=range(9),
)
def test_a_wrong_definition_is_told_why(said, why):
    with pytest.raises(ServiceError, match=why) as raised:
        defined(said if isinstance(said, str) else json.dumps(said))

    assert raised.value.code == "InvalidParameterValue"
