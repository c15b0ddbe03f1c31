"""A wrong value of a request is named by its path, with the form that it must have."""

from __future__ import annotations

import datetime as dt
import pickle

import pytest

from stator_node.client import NotInContract
from stator_node.client.codec import request_of

NUMBER = 'must be a number in a str, such as "1", not int'
UNTYPED = "an attribute value must be a dict, not {}. Name its type, as in {}"


def refusal(operation, **members):
    with pytest.raises(NotInContract) as refused:
        request_of(operation, members)
    assert str(pickle.loads(pickle.dumps(refused.value))) == str(refused.value)
    return str(refused.value).removeprefix(f"{operation}Request")


@pytest.mark.parametrize(
    "value,text",
    [
        ({"N": 1}, f".N: {NUMBER}"),
        ({"S": 1.5}, ".S: must be a str, not float"),
        ({"B": "text"}, ".B: binary must be bytes, not str"),
        ({"BOOL": "yes"}, ".BOOL: must be True or False, not str"),
        ({"NS": ["1", 2]}, f".NS[1]: {NUMBER}"),
        ({"SS": "abc"}, ".SS: must be a list of str, not str"),
        ({"S": "a", "N": "1"}, ": AttributeValue takes one member, not ['S', 'N']"),
        ({"M": {"\udfff": {"S": ""}}}, ".M['\\udfff']: text must be valid in UTF-8"),
        ({"SS": 5}, ".SS: must be a list of str, not int"),
        ({"BS": [b"", "a"]}, ".BS[1]: binary must be bytes, not str"),
        ({"L": [{"S": ""}, {"M": {"b": {"N": 1}}}]}, f".L[1].M['b'].N: {NUMBER}"),
        ({"M": {1: {"S": ""}}}, ".M[1]: a name must be a str, not int"),
        (1927, ": " + UNTYPED.format("int", '{"N": "1"}')),
        (True, ": " + UNTYPED.format("bool", '{"BOOL": True}')),
        (None, ": " + UNTYPED.format("None", '{"NULL": True}')),
        ({"s": ""}, ": AttributeValue has no member 's', only: S, N, B, SS, NS, BS, M, L, BOOL"),
        ({"S": "\ud800"}, ".S: text must be valid in UTF-8"),
    ],
)
def test_a_wrong_attribute_value(value, text):
    item = {"pk": {"S": "right"}, "a": value}

    assert refusal("PutItem", Item=item).startswith(f".Item['a']{text}")


@pytest.mark.parametrize(
    "operation,member,value,text",
    [
        ("Query", "Limit", "10", ": must be an int of 32 bits, not str"),
        ("Query", "Limit", True, ": must be an int of 32 bits, not bool"),
        ("Query", "Select", "count", ": 'count' is not one of: ALL_ATTRIBUTES,"),
        ("PutItem", "Expected", {"a": {"Value": 1}}, "['a'].Value: an attribute value must be"),
        ("Query", "Limit", 2**31, ": is out of range, and must be an int of 32 bits"),
        ("Query", "ExpressionAttributeNames", {"#a": 1}, "['#a']: must be a str, not int"),
        ("Query", "ExpressionAttributeNames", 1, ": must be a dict of str, not int"),
        ("Query", "ExpressionAttributeValues", {":a": {"N": 1}}, f"[':a'].N: {NUMBER}"),
        ("Query", "ExpressionAttributeValues", [], ": must be a dict, not list"),
        ("CreateTable", "BillingMode", [], ": must be one of PROVISIONED, PAY_PER_REQUEST, not l"),
        ("UntagResource", "TagKeys", ["a", None], "[1]: must be a str, not None"),
        ("BatchWriteItem", "RequestItems", {"t": 1}, "['t']: must be a list, not int"),
        ("TransactWriteItems", "TransactItems", [{}, {"Put": {"Key": {}}}], "[1].Put: Put has no"),
        (
            "GetShardIterator",
            "Timestamp",
            dt.datetime.fromisoformat("2020-01-01"),
            ": must be a datetime with a time zone, not a datetime without a time zone",
        ),
    ],
)
def test_a_wrong_member(operation, member, value, text):
    assert refusal(operation, **{member: value}).startswith(f".{member}{text}")


def test_the_path_leads_into_a_generator_that_is_used_up():
    puts = ({"PutRequest": {"Item": {"a": {"N": number}}}} for number in ("0", "1", 2))

    text = refusal("BatchWriteItem", RequestItems={"t": puts})

    assert text == f".RequestItems['t'][2].PutRequest.Item['a'].N: {NUMBER}"


def test_a_value_that_contains_itself_has_a_short_text():
    item = {}
    item["a"] = {"M": item}

    text = refusal("PutItem", Item=item)

    assert text.startswith(".Item['a'].M['a']")
    assert text.endswith("or contains itself")
    assert len(text) < 400


def test_a_value_that_is_too_deep_for_orjson():
    value = {"S": ""}
    for _ in range(130):
        value = {"L": [value]}

    assert "nested too deeply" in refusal("PutItem", Item={"a": value})


def test_a_float_that_json_would_turn_into_null():
    target = {"TargetTrackingScalingPolicyConfiguration": {"TargetValue": float("nan")}}
    update = {"ScalingPolicyUpdate": target}

    text = refusal(
        "UpdateTableReplicaAutoScaling", ProvisionedWriteCapacityAutoScalingUpdate=update
    )

    assert text.endswith(".TargetValue: must be finite, not nan")
