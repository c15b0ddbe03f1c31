"""The setting of contributor insights: its states, its rules' names, and its stored form."""

from __future__ import annotations

import pytest

from stator_core.errors import ResourceNotFoundException, ValidationException
from stator_core.features.operator_api.specs import desired_table
from stator_core.model.tables.status import index_removed
from stator_core.requests.tables import contributor_insights as insights
from support.table_bodies import (
    NOW,
    active,
    create_body,
    created,
    index,
    new_index,
    ranged_body,
    updated,
)

TABLE = active(
    ranged_body(
        GlobalSecondaryIndexes=[index("by-a", "a")], LocalSecondaryIndexes=[index("own", "pk", "b")]
    )
)
RULE = "DynamoDBContributorInsights-{}-Music-1700000000250"


def switch(table, action="ENABLE", *, now=NOW, in_force=True, **members):
    body = {"TableName": table.name, "ContributorInsightsAction": action, **members}
    return insights.parse_update(body).apply(table, now, lambda *_: in_force)


def described(table, *, now=NOW + 9, in_force=True, **members):
    target = insights.parse_describe({"TableName": table.name, **members})
    return target.description(table, now, lambda *_: in_force)


def test_a_table_and_its_index_are_switched_apart():
    table = switch(TABLE)

    assert described(table) == {
        "TableName": "Music",
        "ContributorInsightsStatus": "ENABLED",
        "ContributorInsightsMode": "ACCESSED_AND_THROTTLED_KEYS",
        "ContributorInsightsRuleList": [RULE.format(it) for it in ("PKC", "SKC", "PKT", "SKT")],
        "LastUpdateDateTime": NOW,
    }
    assert described(table, IndexName="by-a")["ContributorInsightsStatus"] == "DISABLED"
    assert switch(table, now=NOW + 1) is table
    assert switch(table, "DISABLE", now=NOW + 1).insights == ()
    assert switch(TABLE, "DISABLE") is TABLE


def test_each_change_passes_through_its_state_and_mode_and_time_outlast_the_setting():
    status = lambda table, now: described(table, now=now)["ContributorInsightsStatus"]
    listed = lambda now: insights.parse_list({}).answer([off], now, max)
    on = switch(TABLE, ContributorInsightsMode="THROTTLED_KEYS")
    off = switch(on, "DISABLE", now=NOW + 5)

    assert described(TABLE) == {"TableName": "Music", "ContributorInsightsStatus": "DISABLED"}
    assert [status(on, NOW), status(on, NOW + 1)] == ["ENABLING", "ENABLED"]
    assert status(off, NOW + 5) == "DISABLING"
    assert described(off) == {
        "TableName": "Music",
        "ContributorInsightsStatus": "DISABLED",
        "ContributorInsightsMode": "THROTTLED_KEYS",
        "LastUpdateDateTime": NOW + 5,
    }
    assert [len(listed(NOW + at)["ContributorInsightsSummaries"]) for at in (5, 6)] == [1, 0]
    assert switch(off, "DISABLE", now=NOW + 9) is off
    assert len(switch(off, now=NOW + 9).insight_updates) == 1


def test_another_mode_is_enabling_again_and_keeps_the_names_of_its_rules():
    narrowed = switch(switch(TABLE), now=NOW + 5, ContributorInsightsMode="THROTTLED_KEYS")

    shown = described(narrowed, now=NOW + 5)

    assert shown["ContributorInsightsStatus"] == "ENABLING"
    assert shown["ContributorInsightsRuleList"] == [RULE.format("PKT"), RULE.format("SKT")]
    assert shown["LastUpdateDateTime"] == NOW + 5


def test_rules_follow_mode_and_sort_key_and_their_names_are_short_enough():
    table = switch(TABLE, IndexName="by-a", ContributorInsightsMode="THROTTLED_KEYS")
    long = switch(active(create_body(TableName="x" * 255)))

    assert described(table, IndexName="by-a")["ContributorInsightsRuleList"] == [
        RULE.format("PKT").replace("Music", "Music-by-a")
    ]
    assert [len(name) for name in described(long)["ContributorInsightsRuleList"]] == [126, 126]


def test_what_is_enabling_cannot_be_disabled():
    assert described(switch(TABLE), in_force=False)["ContributorInsightsStatus"] == "ENABLING"
    with pytest.raises(ValidationException, match="must be ENABLED or FAILED to perform DISABLE"):
        switch(switch(TABLE), "DISABLE", now=NOW + 9, in_force=False)
    with pytest.raises(ValidationException, match="must be ENABLED or FAILED to perform DISABLE"):
        switch(switch(TABLE), "DISABLE")


def test_what_is_not_there_yet_or_is_local_has_no_insights():
    with pytest.raises(ValidationException, match="TableStatus must be ACTIVE"):
        switch(created(create_body()))
    with pytest.raises(ValidationException, match="IndexStatus must be ACTIVE"):
        switch(updated(TABLE, **new_index("new", "c")), IndexName="new")
    for name in ("own", "absent"):
        with pytest.raises(ResourceNotFoundException):
            switch(TABLE, IndexName=name)


def test_a_new_index_does_not_inherit_the_setting_of_a_deleted_one_of_its_name():
    deletion = [{"Delete": {"IndexName": "by-a"}}]
    table = updated(switch(TABLE, IndexName="by-a"), GlobalSecondaryIndexUpdates=deletion)
    table = updated(index_removed(table, "by-a"), **new_index("by-a", "a"))

    assert described(table, IndexName="by-a")["ContributorInsightsStatus"] == "DISABLED"
    assert [each.identifier for each in switch(table).insights] == [table.identifier]
    assert len(switch(table).insight_updates) == 1


def test_no_object_speaks_of_the_setting():
    assert desired_table.body_of(switch(TABLE)) == desired_table.body_of(TABLE)


def test_the_list_comes_in_pages_without_what_is_disabled():
    tables = [
        switch(switch(TABLE), IndexName="by-a"),
        TABLE.changed(name="Off"),
        switch(TABLE.changed(name="Art")),
    ]

    first = insights.parse_list({"MaxResults": 2}).answer(tables, NOW, max)
    second = insights.parse_list({"NextToken": first["NextToken"]}).answer(tables, NOW, max)

    listed = first["ContributorInsightsSummaries"] + second["ContributorInsightsSummaries"]
    names = [(each["TableName"], each.get("IndexName")) for each in listed]
    assert names == [("Art", None), ("Music", None), ("Music", "by-a")]
    assert "NextToken" not in second


@pytest.mark.parametrize(
    "parse,members,text",
    [
        (insights.parse_update, {}, "Value null at 'contributorInsightsAction'"),
        (insights.parse_update, {"ContributorInsightsAction": "ON"}, r"set: \[ENABLE, DISABLE\]"),
        (insights.parse_update, {"ContributorInsightsMode": "A"}, "at 'contributorInsightsMode'"),
        (insights.parse_describe, {"IndexName": "a"}, "Value 'a' at 'indexName'"),
        (insights.parse_list, {"MaxResults": 101}, "less than or equal to 100"),
        (insights.parse_list, {"NextToken": "x"}, "Invalid NextToken"),
    ],
)
def test_wrong_members_are_refused(parse, members, text):
    with pytest.raises(ValidationException, match=text):
        parse({"TableName": "Music", **members})
