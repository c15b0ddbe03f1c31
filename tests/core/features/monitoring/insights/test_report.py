"""Reports: periods, both orders, and rules over several tables."""

from __future__ import annotations

from stator_core.features.monitoring.insights.history import History
from stator_core.features.monitoring.insights.report import Asked, Report
from stator_core.features.monitoring.insights.rules import Rule, managed
from stator_core.model.keys import keys
from support.monitoring.insight_tables import BY_A, MINUTE, MUSIC, SONGS, count, stored

ENTRY = {"pk": {"S": "p"}, "sk": {"S": "s"}, "a": {"S": "red"}, "b": {"N": "7"}}
HISTORY = count(
    History(), MINUTE, (keys.entry_key(MUSIC, BY_A.index, ENTRY), "read", 9), subject=BY_A
)
for minute in range(4):
    count(HISTORY, MINUTE + 60 * minute, (stored("steady"), "read", 3))
count(HISTORY, MINUTE + 120, (stored("sudden"), "read", 8))
ASKED = Asked("rule", MINUTE + 1, MINUTE + 600, 120, 10, "Sum", ())
PKC = next(iter(managed(SONGS).values()))


def answer(rule=PKC, subjects=(SONGS,), **changes):
    report = Report(ASKED._replace(**changes), rule)
    for subject in subjects:
        report.add(subject, HISTORY)
    return report.answer()


def top(shown):
    return [(*each["Keys"], each["ApproximateAggregateValue"]) for each in shown["Contributors"]]


def test_contributors_are_ranked_by_their_sum_and_shown_by_period():
    shown = answer(metrics=("Sum", "MaxContributorValue", "Average"))

    assert top(shown) == [("steady", 12), ("sudden", 8)]
    assert (shown["AggregateValue"], shown["ApproximateUniqueCount"]) == (20, 2)
    assert shown["Contributors"][1]["Datapoints"] == [
        {"Timestamp": MINUTE + 120, "ApproximateValue": 8}
    ]
    assert shown["MetricDatapoints"] == [
        {"Timestamp": MINUTE, "Sum": 6, "MaxContributorValue": 6},
        {"Timestamp": MINUTE + 120, "Sum": 14, "MaxContributorValue": 8},
    ]


def test_by_maximum_the_busiest_period_decides():
    assert top(answer(order_by="Maximum", limit=1)) == [("sudden", 8)]


def test_a_rule_of_ones_own_ranks_the_keys_of_all_tables_and_indexes():
    shown = answer(Rule("{}", {"read": 1}, "item"), (SONGS, BY_A), limit=2)

    assert shown["KeyLabels"] == ["PartitionKey", "SortKey", "TableName"]
    assert top(shown) == [("steady", "1", "Music", 12), ("red", "7", "Music/by-a", 9)]
