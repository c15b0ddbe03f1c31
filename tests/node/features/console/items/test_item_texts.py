"""An item to the editor's text and back."""

import pytest
from hypothesis import example, given, settings

from stator_node.features.console.items.item_texts import read_edit, text_of
from stator_node.item_files.json_text import WrongText
from stator_node.item_files.schemas import Key, Schema
from support.console.console_items import AWKWARD, SCHEMA, items


@settings(max_examples=settings().max_examples // 4 + 1)
@given(items)
@example(AWKWARD)
@example({"pk": {"S": "a"}, "S": {"M": {"N": {"S": '{\n "S": 1\n}'}}}})
def test_an_edit_of_one_attribute_changes_no_other(item):
    for is_plain, added in ((True, "7"), (False, '{"N": "7"}')):
        text = text_of(item, SCHEMA, is_plain).replace("{", f'{{"one more attribute": {added},', 1)

        edit = read_edit(text.replace("\n", "\r\n"), SCHEMA, item, is_plain, True)

        assert edit == (item | {"one more attribute": {"N": "7"}}, None)


def test_dynamodb_json_has_the_key_first_and_a_line_for_a_scalar():
    text = text_of({"a": {"N": "1"}, "pk": {"S": "b"}}, SCHEMA, False)

    assert text == '{\n  "pk": {"S": "b"},\n  "a": {"N": "1"}\n}'


@pytest.mark.parametrize("is_plain", [True, False])
@pytest.mark.parametrize("text", ['{"pk": "AA=="}', '{"pk": {"B": "AA=="}}'])
def test_the_key_tells_the_form_and_has_its_own_type(text, is_plain):
    schema = Schema("Things", {"": (Key("pk", "B", False),)})

    assert read_edit(text, schema, {}, is_plain, True).item == {"pk": {"B": "AA=="}}


@pytest.mark.parametrize(
    "text, said",
    [
        ("\n[]", "Line 2: An item is an object"),
        ('{"a": 1,\n"pk": 5}', 'Line 2: The key "pk" must be a string, not a number.'),
        ('{"pk": {"S": "a"},\n"l": {"L": [\n{"N": "x"}]}}', 'Line 3: "x" is no number.'),
        ('{"pk": "a",\n"b": 1,\n"b": 2}', 'Line 3: "b" is there twice.'),
    ],
)
def test_a_wrong_value_has_its_line(text, said):
    with pytest.raises(WrongText, match=said):
        read_edit(text, SCHEMA, {}, True, True)
