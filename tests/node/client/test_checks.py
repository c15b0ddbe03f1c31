"""What the check of a request accepts. test_wrong_values.py has what it refuses."""

from __future__ import annotations

import enum
from types import MappingProxyType

import pytest

from stator_node.client import NotInContract
from stator_node.client.checks import checked_item, checked_request
from stator_node.client.codec import json_of


def test_any_mapping_and_iterable_become_dicts_and_lists_and_none_is_absent():
    keys = (MappingProxyType({"k": {"L": ({"SS": {"é"}},)}}) for _ in range(1))
    members = {"RequestItems": MappingProxyType({"t": {"Keys": keys, "ConsistentRead": None}})}

    copy = checked_request("BatchGetItem", members)

    assert copy == {"RequestItems": {"t": {"Keys": [{"k": {"L": [{"SS": ["é"]}]}}]}}}
    assert checked_request("BatchGetItem", copy) == copy


@pytest.mark.parametrize(
    "operation, members, sent",
    [
        ("Scan", {"ExpressionAttributeNames": {}, "ExpressionAttributeValues": {}}, {}),
        ("BatchExecuteStatement", {"Statements": [{"Parameters": iter(())}]}, {"Statements": [{}]}),
        ("CreateTable", {"GlobalSecondaryIndexes": [], "LocalSecondaryIndexes": ()}, {}),
        ("UpdateTable", {"AttributeDefinitions": [], "GlobalSecondaryIndexUpdates": []}, {}),
    ],
)
def test_an_empty_member_is_absent_as_in_a_unary_call(operation, members, sent):
    assert checked_request(operation, members) == sent


@pytest.mark.parametrize(
    "operation, members",
    [
        ("RestoreTableFromBackup", {"GlobalSecondaryIndexOverride": []}),
        ("Scan", {"ExclusiveStartKey": {}}),
        ("PutItem", {"Item": {"Parameters": {"L": []}}}),
        ("TagResource", {"Tags": []}),
    ],
)
def test_an_empty_member_stays_if_it_is_required_or_has_a_meaning(operation, members):
    assert checked_request(operation, members) == members


def test_the_copy_does_not_change_with_the_original():
    item = {"n": {"N": "1"}, "b": {"B": bytearray(b"a")}}

    copy = checked_item(item)
    item["n"]["N"] = "2"
    item["b"]["B"].clear()

    assert copy == {"n": {"N": "1"}, "b": {"B": b"a"}}


def test_a_subclass_of_str_is_a_name_and_a_value():
    word = enum.StrEnum("Word", {"A": "a"}).A

    assert json_of(checked_item({word: {"S": word}})) == b'{"a":{"S":"a"}}'


def test_an_error_of_the_applications_generator_is_not_hidden():
    with pytest.raises(TypeError, match="len"):
        checked_request("UntagResource", {"TagKeys": (len(number) for number in [1])})


def test_an_unknown_operation_is_refused():
    with pytest.raises(NotInContract, match="no operation 'put_item'"):
        checked_request("put_item", {})
