"""The tables that a body names are found before it is parsed, whatever else it holds."""

import pytest

from stator_core.requests.references.members import references


@pytest.mark.parametrize(
    "operation, body, names",
    [
        ("GetItem", {"TableName": "a", "TableArn": "ignored"}, "a"),
        ("GetItem", {"TableName": ["a"]}, ""),
        ("BatchGetItem", {"RequestItems": {"a": None, "b": {}}}, "ab"),
        ("BatchGetItem", {"RequestItems": ["a"]}, ""),
        ("TransactGetItems", {"TransactItems": [None, {"Put": 1, "Get": {"TableName": "a"}}]}, "a"),
        ("TransactGetItems", {"TransactItems": [{"Get": {"TableName": "a"}}] * 101}, "a" * 100),
        (
            "BatchExecuteStatement",
            {"Statements": [{"Statement": it} for it in (1, "?!", 'SELECT * FROM "a"."i"')]},
            "a",
        ),
        ("GetRecords", {"ShardIterator": "rubbish"}, ""),
        ("ImportTable", {"TableCreationParameters": {"TableName": "a"}}, "a"),
        ("OfALaterRelease", {"SourceTableName": "a", "BackupArn": "b"}, "ab"),
    ],
)
def test_a_member_of_the_wrong_type_hides_no_other(operation, body, names):
    assert "".join(each.text for each in references(operation, body)) == names
