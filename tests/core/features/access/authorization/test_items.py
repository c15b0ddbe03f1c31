"""The condition keys of item requests, however they are written."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.errors import DynamoDBError
from stator_core.features.access.authorization import leading_keys
from support.access.required import ALL, AT, KEY, ON, SOME, TABLE, TEN, P, Q, keys_of


def equals(value: Any, operator: str = "EQ") -> dict[str, Any]:
    return {"ComparisonOperator": operator, "AttributeValueList": [value]}


def values(**given: Any) -> dict[str, Any]:
    return {"ExpressionAttributeValues": {f":{name}": value for name, value in given.items()}}


NAMED = {"ExpressionAttributeNames": {"#n": "x"}}
OLD = {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
CASES = [
    (
        ("GetItem", {**AT, "TableName": "arn:aws:dynamodb:other:999999999999:table/Music"}),
        [{"path": "", "leadingkeys": "p", "attributes": "pk sk", "select": ALL}],
    ),
    (
        ("GetItem", {**AT, "ProjectionExpression": "#n.deep, y[0]", **NAMED}),
        [{"attributes": "pk sk x y", "select": SOME, "returnconsumedcapacity": "NONE"}],
    ),
    (
        ("GetItem", {**AT, "AttributesToGet": ["x.y"]}),
        [{"attributes": "pk sk x.y", "select": SOME}],
    ),
    (("GetItem", {**AT, "IndexName": "far", "Select": SOME}), [{"path": "", "select": ALL}]),
    (
        ("PutItem", {**ON, "Item": {**KEY, "x": P}, "Expected": {"y": {"Exists": False}}}),
        [{"attributes": "pk sk x y", "returnvalues": "NONE", "select": None}],
    ),
    (
        ("UpdateItem", {**AT, "UpdateExpression": "SET #n = y REMOVE z", **NAMED}),
        [{"attributes": "pk sk x z", "enclosingoperation": None}],
    ),
    (
        (
            "UpdateItem",
            {**AT, "AttributeUpdates": {"x": {"Value": P}}, "ReturnValues": "UPDATED_NEW", **OLD},
        ),
        [{"attributes": "pk sk x", "returnvalues": "UPDATED_NEW"}, {"returnvalues": "ALL_OLD"}],
    ),
    (
        ("DeleteItem", {**AT, "ConditionExpression": "size(x) > y", **OLD}),
        [{"attributes": "pk sk x y", "returnvalues": "ALL_OLD"}],
    ),
    (
        ("Query", {**ON, "KeyConditionExpression": "sk = :a AND :b = pk", **values(a=P, b=Q)}),
        [{"leadingkeys": "q"}],
    ),
    (("Query", {**ON, "KeyConditions": {"pk": equals(Q, "GT")}}), [{"leadingkeys": "q"}]),
    (
        ("Query", {**ON, "IndexName": "far", "KeyConditions": {"b": equals(TEN)}}),
        [
            {
                "path": "/index/far",
                "leadingkeys": "10",
                "attributes": "b pk sk",
                "select": "ALL_PROJECTED_ATTRIBUTES",
            }
        ],
    ),
    (
        (
            "Query",
            {
                **ON,
                "IndexName": "near",
                "KeyConditions": {"pk": equals(P)},
                "QueryFilter": {"x": equals(P)},
                "Select": "COUNT",
            },
        ),
        [{"leadingkeys": "p", "attributes": "a pk sk x", "select": "COUNT"}],
    ),
    (
        ("Scan", {**ON, "IndexName": "far", "ExclusiveStartKey": {**KEY, "b": TEN}}),
        [{"leadingkeys": None, "attributes": "b pk sk", "fulltablescan": None}],
    ),
    (
        ("BatchGetItem", {"RequestItems": {"Music": {"Keys": [KEY, {**KEY, "pk": Q}]}}}),
        [{"leadingkeys": "p q", "select": ALL}],
    ),
    (
        (
            "BatchWriteItem",
            {
                "RequestItems": {
                    TABLE.arn: [
                        {"PutRequest": {"Item": {**KEY, "x": P}}},
                        {"DeleteRequest": {"Key": {**KEY, "pk": Q}}},
                    ]
                }
            },
        ),
        [{"leadingkeys": "p q", "attributes": "pk sk x", "returnvalues": None}],
    ),
    (
        (
            "TransactWriteItems",
            {
                "TransactItems": [
                    {"Delete": AT},
                    {
                        "ConditionCheck": {
                            **ON,
                            "Key": {**KEY, "pk": Q},
                            "ConditionExpression": "x = y",
                            **OLD,
                        }
                    },
                ]
            },
        ),
        [
            {
                "action": "DeleteItem",
                "attributes": "pk sk",
                "enclosingoperation": "TransactWriteItems",
            },
            {"action": "ConditionCheckItem", "leadingkeys": "q", "returnvalues": "ALL_OLD"},
        ],
    ),
]


@pytest.mark.parametrize("asked, expected", CASES, ids=[case[0][0] for case in CASES])
def test_a_request_has_the_keys_of_what_it_will_do(asked: Any, expected: list[Any]) -> None:
    found = zip(keys_of(*asked), expected, strict=True)

    assert [{name: keys.get(name) for name in wanted} for keys, wanted in found] == expected


ODD = [{"S": 1}, {"S": None, "N": "1"}, {"S": "p", "N": None}, {"S": ["p"]}, TEN, None, "S", {}]
VALUES = st.sampled_from([P, Q] * 8 + ODD)
KEYS = st.fixed_dictionaries({"pk": VALUES, "sk": st.sampled_from([P, Q])})
HOLDERS = st.fixed_dictionaries({"Key": KEYS, "Item": KEYS})
WRITES = st.dictionaries(
    st.sampled_from(["PutRequest", "DeleteRequest", "Other"]), HOLDERS | st.none(), min_size=1
)
QUERIES = st.builds(
    lambda text, value, names: {
        "KeyConditionExpression": text,
        **values(v=value, **({"w": Q} if ":w" in text else {})),
        **({"ExpressionAttributeNames": {"#a": names[0], "#b": names[1]}} if "#" in text else {}),
    },
    st.sampled_from(
        ["pk = :v", ":v = pk", "sk = :v", "pk > :v", "sk = :w AND pk = :v", "#a = :v AND #b = :w"]
    ),
    VALUES,
    st.permutations(["pk", "sk"]),
)
PARTS = {
    "Query": QUERIES,
    "BatchGetItem": st.fixed_dictionaries({"Keys": st.lists(KEYS, max_size=3)}),
    "BatchWriteItem": st.lists(WRITES, max_size=3),
}
GLANCES = leading_keys.OF_ONE_TABLE | leading_keys.OF_BATCHES


@given(st.data(), st.sampled_from(sorted(GLANCES)))
def test_the_fast_path_sees_the_keys_that_the_parser_does_or_nothing(
    data: Any, operation: str
) -> None:
    part = data.draw(PARTS.get(operation, HOLDERS))
    if operation in leading_keys.OF_BATCHES:
        body = {"RequestItems": {"Music": part}}
    else:
        body = part = {**ON, **part}
    try:
        [parsed] = keys_of(operation, body)
    except DynamoDBError:
        return  # Nothing is executed.
    try:
        seen = GLANCES[operation](part, "pk")
    except leading_keys.UNUSUAL:
        return
    assert " ".join(sorted(seen)) == parsed.get("leadingkeys", "")
