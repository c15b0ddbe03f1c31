"""Requests that the generators draw seldom: `accepted.py` is held against them in every run."""

from __future__ import annotations

import pytest

from differential.compare import TABLE, Pair
from differential.mistakes import MEMBERS
from differential.shapes import IndexShape, Shape

A, ONE, EMPTY = {"S": "a"}, {"N": "1"}, {"S": ""}
KEY = {"pk": A}
SHAPE = Shape("S", None, (IndexShape("global", ("g", "S"), None, ("ALL",), True),))
VALUES = "ExpressionAttributeValues"
BY_PK = {"KeyConditionExpression": "pk = :a", VALUES: {":a": A}}
OLDER = {"KeyConditions": {"pk": {"ComparisonOperator": "EQ", "AttributeValueList": [A]}}}
CONDITION = {"ConditionExpression": "a <> :a", VALUES: {":a": A}}
USUAL = [
    ("PutItem", {"Item": KEY, **CONDITION}),
    ("UpdateItem", {"Key": KEY, **CONDITION}),
    ("DeleteItem", {"Key": KEY, **CONDITION}),
    ("Query", BY_PK),
    ("Query", OLDER),
    ("Scan", {}),
]
UPDATES = (
    "a = if_not_exists(pk, :a)",
    "a = ((:a))",
    "a = (:a + :a) - :a",
    "g = :a",
    "a = pk, b = :a",
)
KEY_CONDITIONS = ("pk <> :a", "NOT pk = :a", "pk = :a AND a = b", ":a = :a", "begins_with(:a, pk)")
FALSE = {"ConditionExpression": "attribute_exists(a)"}
WRONG = {"ReturnValues": "x", "ReturnConsumedCapacity": "x"}
UNITS = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
RARE = [
    *(
        ("UpdateItem", {"Key": KEY, "UpdateExpression": f"SET {text}", VALUES: {":a": ONE}})
        for text in UPDATES
    ),
    *(
        (
            "UpdateItem",
            {"Key": KEY, "UpdateExpression": "SET g = :a", VALUES: {":a": each}, **FALSE},
        )
        for each in (ONE, EMPTY)
    ),
    *(("Query", BY_PK | {"KeyConditionExpression": text}) for text in KEY_CONDITIONS),
    *((name, {"TableName": each, **WRONG}) for name, _ in USUAL[:3] for each in (None, "", "ab")),
    ("UpdateItem", {"TableName": None, "Key": KEY, **WRONG}),
    ("PutItem", {"Item": {"pk": {"N": "x"}}, "Expected": {}, **CONDITION}),
    ("PutItem", {"Item": {"pk": {"N": "x"}}, "ConditionalOperator": "OR"}),
    ("PutItem", {"Item": {"a": {"S": "x" * 409_600}}}),
    ("Query", OLDER | {"ProjectionExpression": "a"}),
    ("Query", OLDER | {"ProjectionExpression": "a", "QueryFilter": {}}),
    ("Query", OLDER | {"ConditionalOperator": "OR", "Select": "x"}),
    ("Query", BY_PK | {"ExclusiveStartKey": KEY}),
    ("Query", BY_PK | {"ExclusiveStartKey": {"pk": EMPTY}}),
    ("Scan", {"ExclusiveStartKey": {"pk": EMPTY}}),
    ("Scan", {"TableName": None, "Limit": 0, "TotalSegments": 0, "ConditionalOperator": "x"}),
    ("BatchGetItem", {}),
    ("UpdateTable", {"BillingMode": "PAY_PER_REQUEST", "ProvisionedThroughput": UNITS}),
    ("UpdateTable", {"TableClass": "STANDARD"}),
    ("DeleteTable", {}),
]


@pytest.mark.parametrize("operation, body", USUAL)
def test_both_answer_each_wrong_member_alike(pair: Pair, operation, body) -> None:
    with pair.table(SHAPE):
        for name, value in MEMBERS:
            pair.agree(operation, {"TableName": TABLE, **body, name: value})


@pytest.mark.parametrize("operation, body", RARE)
def test_both_answer_a_rare_request_alike(pair: Pair, operation, body) -> None:
    with pair.table(SHAPE):
        if pair.agree(operation, {"TableName": TABLE, **body}) and operation == "UpdateItem":
            pair.agree("Scan", {"TableName": TABLE})
