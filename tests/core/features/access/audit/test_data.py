"""The values of items reach the audit only as far as it is told to show them."""

import pytest

from stator_core.features.access.audit.data import Showing

ITEM = {"pk": {"S": "the key"}, "other": {"S": "hush"}}


def shown(body, values, is_malformed=False):
    key_names = lambda table: ("pk",) if table == "Music" else ()
    return str(Showing(values, key_names, is_malformed).parameters(body))


@pytest.mark.parametrize(
    "body",
    [
        {"TableName": "Music", "Item": ITEM, "ConditionExpression": "a = 'hush'"},
        {"TableName": "Music", "ExclusiveStartKey": ITEM, "ExpressionAttributeNames": ITEM},
        {"RequestItems": {"Music": {"Keys": [ITEM], "AttributesToGet": [ITEM]}}},
        {"RequestItems": {"Music": [{"PutRequest": {"Item": ITEM, "Unknown": "hush"}}]}},
        {"TransactItems": [{"Update": {"TableName": "Music", "Key": ITEM, "Limit": ITEM}}]},
    ],
)
def test_a_value_in_the_wrong_place_is_not_shown_either(body):
    texts = [shown(body, values) for values in ("none", "keys", "all")]

    assert ["the key" in each for each in texts] == [False, True, True]
    assert ["hush" in each for each in texts] == [False, False, True]


def test_the_expression_of_a_malformed_request_may_hold_a_value_without_quotes():
    body = {"FilterExpression": "a = hush"}

    assert "a = hush" in shown(body, "none")
    assert "hush" not in shown(body, "none", is_malformed=True)
