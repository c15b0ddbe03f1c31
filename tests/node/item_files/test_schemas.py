"""What fits a table."""

import pytest

from stator_node.item_files.schemas import Key, Schema, key_from
from stator_node.item_files.values import WrongValue

PK, RANK = Key("pk", "S", False), Key("rank", "N", True)
SCHEMA = Schema("Things", {"": (PK,), "ranks": (PK, RANK)})


def test_an_entry_of_an_index_has_each_key_once():
    assert SCHEMA.keys_in("ranks") == (PK, RANK)


@pytest.mark.parametrize(
    "item, said",
    [
        ({}, 'The key "pk" is missing'),
        ({"pk": {"S": ""}}, "cannot be empty"),
        ({"pk": {"S": "é" * 1025}}, "at most 2,048 bytes"),
        ({"pk": {"S": "a"}, "rank": {"S": "1"}}, 'index key "rank" must be a number, not a string'),
        ({"pk": {"S": "a"}, "b": {"S": "b" * 409_597}}, "400 KB, and this has 409,601 bytes"),
    ],
)
def test_what_does_not_fit_is_named(item, said):
    with pytest.raises(WrongValue, match=said):
        SCHEMA.check(item)


@pytest.mark.parametrize("texts", [None, ["a"], ["a", "b"], [[], "1"]])
def test_a_key_from_a_url_is_checked(texts):
    with pytest.raises(WrongValue):
        key_from((PK, RANK), texts)
