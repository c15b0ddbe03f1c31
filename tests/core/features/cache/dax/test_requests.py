"""Arguments become the bodies of DynamoDB's API. tests/clients has what real clients send."""

from __future__ import annotations

import pytest

from stator_core.errors import ValidationException
from stator_core.features.cache.dax import requests
from stator_core.features.cache.dax.attribute_lists import Lists, Lookup
from stator_core.features.cache.dax.cbor import Malformed
from stator_core.features.cache.dax.requests import Dialect
from stator_core.features.cache.dax.stream import Method, read_request
from stator_core.model.tables.table import KeyAttribute, KeySchema
from support.dax_wire import INDEX, SELECT, START, STRONG, expression, joined, path, request

SCHEMA = KeySchema((KeyAttribute("pk", "S"),), ())
KEY = {"pk": {"S": "k"}}


def body(method, *arguments, agent="tests"):
    (lists := Lists()).add([(10, ("a", "b")), (11, ("pk",))])
    sent = read_request(request(method, *arguments))
    return requests.translate(sent, Dialect.of(agent), lambda _: SCHEMA, Lookup(lists)).body


def test_an_item_is_its_key_and_the_values_of_its_list():
    assert body(Method.PutItem, b"t", b"k", joined(10, 1, "x"), {7: 2, 1: "ignored"}) == {
        "TableName": "t",
        "Item": KEY | {"a": {"N": "1"}, "b": {"S": "x"}},
        "ReturnValues": "ALL_OLD",
    }


def test_a_list_cannot_replace_the_key():
    with pytest.raises(ValidationException):
        body(Method.PutItem, b"t", b"k", joined(11, "other"), None)


def test_a_start_key_is_named_only_for_an_index_and_may_be_empty():
    assert body(Method.Scan, b"t", {START: b"k"})["ExclusiveStartKey"] == KEY
    named = {START: joined({"pk": "k"}), INDEX: b"i"}
    assert body(Method.Scan, b"t", named)["ExclusiveStartKey"] == KEY
    assert body(Method.Scan, b"t", {START: b""}) == {"TableName": "t"}


@pytest.mark.parametrize(
    "agent, of_one, of_none",
    [
        ("DaxJSV3Client-3.1.0", "ALL_ATTRIBUTES", None),
        ("DaxGoV2Client-1.0.3", None, "ALL_ATTRIBUTES"),
        ("DaxGoV2Client-1.1.0", None, None),
    ],
)
def test_select_is_what_the_clients_caller_meant(agent, of_one, of_none):
    assert body(Method.Scan, b"t", {SELECT: 1}, agent=agent).get("Select") == of_one
    assert body(Method.Scan, b"t", {}, agent=agent).get("Select") == of_none
    assert "Select" not in body(Method.GetItem, b"t", b"k", None, agent=agent)


def test_the_arrays_of_a_transaction_run_side_by_side():
    columns = [7, 12], [b"t", b"u"], [b"k", b"k"], None, None, [1, 2]
    conditions = [None, expression([11, path("a")])]

    deletion, check = body(Method.TransactWriteItems, *columns, conditions, None, None)[
        "TransactItems"
    ]

    assert deletion == {"Delete": {"TableName": "t", "Key": KEY}}
    assert check["ConditionCheck"] == {
        "TableName": "u",
        "Key": KEY,
        "ConditionExpression": "attribute_exists(#0)",
        "ExpressionAttributeNames": {"#0": "a"},
        "ReturnValuesOnConditionCheckFailure": "ALL_OLD",
    }


@pytest.mark.parametrize(
    "sent",
    [
        (Method.PutItem, b"t", b"k", joined(10, 1), None),
        (Method.PutItem, b"t", b"k", b"", None),
        (Method.PutItem, b"t", b"k", joined(2**60), None),
        (Method.Scan, 1, None),
        (Method.Scan, b"t", {SELECT: 5}),
        (Method.Scan, b"t", {13: 2**70}),
        (Method.BatchGetItem, {"t": [False]}, None),
        (Method.BatchWriteItem, {"t": [b"k"]}, None),
        (Method.TransactGetItems, [b"t"], [], None, None),
    ],
)
def test_what_no_client_sends_is_malformed(sent):
    with pytest.raises(Malformed):
        body(*sent)


@pytest.mark.parametrize("options", ["f6", "bfff", "bf02f4ff", "bf0300ff", "bf02f40300ff"])
def test_the_plain_get_of_each_client_takes_the_fast_path(options):
    sent = request(Method.GetItem, b"t", b"k") + bytes.fromhex(options)
    assert requests.plain_get(sent) == ("t", b"k")


@pytest.mark.parametrize("size", [1, 23, 24, 255])
def test_only_a_whole_plain_get_is_taken_for_one(size):
    table, key = b"t" * size, b"k" * size
    sent = request(Method.GetItem, table, key, None)

    assert requests.plain_get(sent) == (table.decode(), key)
    assert not any(requests.plain_get(sent[:end]) for end in range(len(sent)))
    assert requests.plain_get(sent + sent) is None
    assert requests.plain_get(request(Method.GetItem, table, key, {STRONG: True})) is None
