"""Plain JSON with the types of its sets and binaries."""

import pytest

from stator_node.item_files.json_text import written
from stator_node.item_files.plain_items import plain_item
from support.backups.item_files import fault_in, items_in, thing


def test_only_an_item_with_sets_or_binaries_has_the_member():
    item = {"a": {"L": [{"S": "x"}, {"NS": ["1"]}]}, "b": {"B": ""}}

    assert written(plain_item(thing("a", n=1))) == '{"pk":"a","n":1}'
    assert written(plain_item(item)) == (
        '{"a":["x",[1]],"b":"","$dynamodb_types":{"a":{"1":"NS"},"b":"B"}}'
    )


def test_the_type_of_a_removed_attribute_is_passed_over():
    assert items_in('{"pk": "a", "$dynamodb_types": {"gone": "SS"}}') == [thing("a")]


@pytest.mark.parametrize(
    "types, said",
    [
        ('{"v": "NS"}', "Line 2: A number set holds no string."),
        ('{"v": "B"}', "Line 2: A list cannot be a binary."),
        ('{"v": "N"}', "Line 2: $dynamodb_types does not fit this value."),
        ('"SS"', "Line 1: $dynamodb_types does not fit this value."),
    ],
)
def test_a_type_that_does_not_fit_is_a_fault(types, said):
    assert fault_in(f'{{"pk": "a",\n"v": ["x"], "$dynamodb_types": {types}}}').startswith(said)
