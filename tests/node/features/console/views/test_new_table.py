"""Creating a table."""

import pytest

from support.blackbox import wait_until_active
from support.console.console_tables import HOSTILE, described, page_of

FORM = {"name": "new-table", "partition": HOSTILE, "sort": "at", "sort-type": "N"}


def test_a_table_gets_its_keys_indexes_units_and_stream(visitor, client):
    indexes = {"index-1-name": "near", "index-1-kind": "local", "index-1-sort": "size"}
    indexes |= {"index-3-name": "far", "index-3-partition": "size", "index-3-included": "a, b"}
    settings = {"mode": "PROVISIONED", "read": 3, "write": 4, "view": "KEYS_ONLY"}

    made = visitor.post(
        "/new-table", **FORM, **indexes, **settings, **{"index-3-projection": "INCLUDE"}
    )

    wait_until_active(client, "new-table")
    table, shown = described(client, "new-table"), page_of(visitor, made.location)
    client.delete_table(TableName="new-table")
    assert f"Partition key {HOSTILE} String Sort key at Number" in shown.text
    (local,), (far,) = table["LocalSecondaryIndexes"], table["GlobalSecondaryIndexes"]
    assert [each["AttributeName"] for each in local["KeySchema"]] == [HOSTILE, "size"]
    assert far["Projection"]["NonKeyAttributes"] == ["a", "b"]
    assert far["ProvisionedThroughput"]["WriteCapacityUnits"] == 4
    assert table["StreamSpecification"]["StreamViewType"] == "KEYS_ONLY"


@pytest.mark.parametrize(
    "wrong, field, said",
    [
        ({"partition": " "}, "partition", "The partition key is missing"),
        ({"mode": "PROVISIONED", "read": "1e3"}, "read", "must be a whole number"),
        ({"index-1-name": "far", "index-1-partition": "at"}, "index-1-partition-type", "type N"),
        ({"name": "a b"}, "", "ValidationException"),
    ],
)
def test_a_mistake_is_told_with_its_field(visitor, wrong, field, said):
    shown = visitor.post("/new-table", **FORM | wrong)

    assert shown.status == 400
    assert said in shown.text
    assert f'data-field="{field}"' in shown.html
