"""Rankings and shares of the last minutes."""

from __future__ import annotations

import pytest

from stator_core.errors import SerializationException, ValidationException
from stator_core.features.monitoring.insights.history import History
from stator_core.features.monitoring.insights.hot_keys import hottest_shares, parse
from support.monitoring.insight_tables import BY_A, MINUTE, SONGS, count, stored

HISTORY = count(History(), MINUTE - 600, (stored("old"), "throttled", 0))
count(HISTORY, MINUTE, (stored("a"), "write", 1), (stored("a", "2"), "read", 3))
count(HISTORY, MINUTE, (stored("b"), "read", 2))


def test_a_ranking_has_the_heaviest_keys_of_its_minutes():
    partitions, items = parse({"Limit": 1}).entry(SONGS, HISTORY, MINUTE)["Rankings"]
    longer = parse({"Minutes": 10}).entry(SONGS, HISTORY, MINUTE)["Rankings"]

    assert partitions == {
        "Kind": "accessed",
        "Grain": "partition",
        "Total": 8,
        "Error": 0,
        "Keys": [{"Key": {"pk": {"S": "a"}}, "Count": 6}],
    }
    assert items["Keys"][0]["Count"] == 3
    assert [each["Kind"] for each in longer] == ["accessed"] * 2 + ["throttled"] * 2
    assert parse({}).entry(BY_A, HISTORY, MINUTE) == {
        "TableName": "Music",
        "IndexName": "by-a",
        "Rankings": [],
    }


def test_the_share_is_of_the_hottest_partition_key():
    assert hottest_shares(SONGS, HISTORY, MINUTE) == {"accessed": 0.75}
    assert hottest_shares(SONGS, HISTORY, MINUTE + 360) == {}


@pytest.mark.parametrize(
    "body", [{"Minutes": 0}, {"Minutes": 1441}, {"Limit": 101}, {"TableName": "a"}, {"Limit": []}]
)
def test_what_is_out_of_range_is_refused(body):
    with pytest.raises((ValidationException, SerializationException)):
        parse(body)
