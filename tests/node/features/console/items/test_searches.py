"""The builder's fields as a request. views/test_item_grid.py asks a server with each operator."""

from urllib.parse import parse_qsl

import pytest
from multidict import MultiDict

from stator_node.features.console.items.searches import Search
from stator_node.features.console.web.visit import BadInput
from stator_node.item_files.schemas import Key, Schema

KEYS = Key("a", "S", False), Key("b", "N", False), Key("c", "N", True), Key("d", "S", True)
SCHEMA = Schema("Things", {"": (Key("pk", "S", False),), "wide": KEYS})


def request_of(query):
    return Search.of(MultiDict(parse_qsl(query, keep_blank_values=True)), SCHEMA).request(SCHEMA)


def test_a_query_takes_every_attribute_of_an_index_s_keys():
    asked = "mode=query&index=wide&key0=x&key1=1&op2=between&key2=2&to2=3&key3=&descending=on"

    assert request_of(asked) == {
        "TableName": "Things",
        "IndexName": "wide",
        "KeyConditionExpression": "#n0 = :v0 AND #n1 = :v1 AND #n2 BETWEEN :v2 AND :v3",
        "ExpressionAttributeNames": {"#n0": "a", "#n1": "b", "#n2": "c"},
        "ExpressionAttributeValues": {":v0": {"S": "x"}} | {f":v{n}": {"N": n} for n in "123"},
        "ScanIndexForward": False,
    }


def test_a_path_has_a_placeholder_for_each_name():
    request = request_of('name=a b[2][0]."c.d".size&op=exists&type=S&columns=a b, "e,f"')

    assert request["FilterExpression"] == "attribute_exists(#n0[2][0].#n1.#n2)"
    assert request["ProjectionExpression"] == "#n3, #n0, #n4"
    assert [*request["ExpressionAttributeNames"].values()] == ["a b", "c.d", "size", "pk", "e,f"]


@pytest.mark.parametrize(
    "query, said",
    [
        ("mode=query", "pk: A Query needs a value"),
        ("index=other", 'Things has no index "other"'),
        ("name=a.&op=eq&type=S", "Filter 1: Write a path as"),
        ("name=&op=eq&type=S&value=a", "The attribute is missing"),
        ("name=a&op=eq&type=N&value=1,5", '"1,5" is no number'),
        ("name=a&op=eq&type=BOOL&value=1", "true or false"),
        ("name=a&op=eq&type=M&value=[]", "Write a map as plain JSON"),
        ('name=a&op=in&type=S&value="a', "Write them as"),
        ("name=a&op=like&type=S", "Choose a condition"),
    ],
)
def test_a_wrong_field_is_named(query, said):
    with pytest.raises(BadInput, match=said):
        request_of(query)
