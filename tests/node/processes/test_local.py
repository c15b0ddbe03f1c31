"""`stator local`: a client need not wait after it has changed a table."""

from __future__ import annotations

from contextlib import closing

import pytest

from support.api.control_plane import attributes, index, table_body
from support.blackbox import Connection, Start


@pytest.mark.long
def test_a_change_of_a_table_is_done_when_it_is_answered(start_stator: Start) -> None:
    """Suites that were written for other local servers use no waiters."""
    item, name = {"pk": {"S": "a"}, "x": {"S": "b"}}, {"TableName": "Quick"}
    added = {
        "AttributeDefinitions": attributes(x="S"),
        "GlobalSecondaryIndexUpdates": [{"Create": index("by-x", "x")}],
    }
    stream = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
    dropped = {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "by-x"}}]}
    expiry = {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "until"}}
    life = [
        ("CreateTable", table_body(**name)),
        ("Scan", name),
        ("PutItem", name | {"Item": item}),
        ("UpdateTimeToLive", name | expiry),
        ("UpdateTable", name | added),
        ("Scan", name | {"IndexName": "by-x"}),
        ("UpdateTable", name | stream),
        ("UpdateTable", name | dropped),
        ("DeleteTable", name),
        ("ListTables", {}),
    ]
    with closing(Connection(start_stator("--no-sync").url)) as connection:
        for _ in range(10):
            answers = [connection.call(*request) for request in life]
            assert [each.message for each in answers] == [None] * len(life)
            made, empty, *_, indexed, _, _, deleted, listed = (each.body for each in answers)
            assert made["TableDescription"]["TableStatus"] == "CREATING"
            assert (empty["Items"], indexed["Items"]) == ([], [item])
            assert deleted["TableDescription"]["TableStatus"] == "DELETING"
            assert listed["TableNames"] == []
