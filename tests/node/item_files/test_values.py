"""Values from both forms of JSON."""

import pytest

from stator_core.model.values.item import validate_item
from stator_node.item_files.json_text import read
from stator_node.item_files.values import WrongValue, from_plain, from_typed


def test_plain_json_has_six_types():
    assert from_plain(read('{"a": ["1", 1.50, true, null, {}]}'))["M"]["a"]["L"] == [
        *({"S": "1"}, {"N": "1.5"}, {"BOOL": True}, {"NULL": True}, {"M": {}})
    ]


@pytest.mark.parametrize(
    "reader, text, said, path",
    [
        (from_plain, f'{{"a": [{"1" * 39}]}}', "more than 38 significant digits", ("a", 0)),
        (from_plain, '{"a": NaN}', '"NaN" is no number', ("a",)),
        (from_plain, '{"a": 1, "a": 2}', '"a" is there twice', ("a",)),
        (from_plain, '{"": 1}', "A name cannot be empty", ("",)),
        (from_plain, r'["\ud800"]', "half of a surrogate pair", (0,)),
        (from_typed, '{"S": "a", "s": "b"}', "In DynamoDB JSON a value is like", ()),
        (from_typed, '{"S": "a", "S": "b"}', "In DynamoDB JSON a value is like", ()),
        (from_typed, '{"S": 1}', "A string is written in double quotes", ("S",)),
        (from_typed, '{"B": "a"}', "base64", ("B",)),
        (from_typed, '{"NS": ["1", "1.0"]}', 'has "1" twice', ("NS",)),
        (from_typed, '{"L": [{"SS": []}]}', "cannot be empty", ("L", 0, "SS")),
        (from_typed, '{"BOOL": "true"}', "BOOL takes true or false", ("BOOL",)),
        (from_typed, '{"NULL": false}', "NULL takes true", ("NULL",)),
    ],
)
def test_what_would_be_refused_or_changed_is_named(reader, text, said, path):
    with pytest.raises(WrongValue, match=said) as raised:
        reader(read(text))

    assert raised.value.path == path


def test_as_many_levels_are_taken_as_the_api_takes():
    validate_item(from_plain(read('{"a":' * 32 + "1" + "}" * 32))["M"])

    with pytest.raises(WrongValue, match="at most 32 levels"):
        from_plain(read('{"a":' * 33 + "1" + "}" * 33))
