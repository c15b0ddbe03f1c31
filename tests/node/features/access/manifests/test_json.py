"""Valid JSON is read as JSON, also where YAML's parser would refuse or change it."""

import json

import pytest

from stator_core.located import FileRefused, place_of
from stator_node.documents import documents


@pytest.mark.parametrize(
    "text",
    [
        r'{"a": "\ud842\udfb7\u7530", "\uD83D\uDE00": ["\/", "\\ud842"]}',
        '{"a": "x\x7f\x80\ufffe"}',
        '{"a": "x \x85 y \u2028 z"}',
        '{"a": "x\u200by:\xa0z"}',
        '{"a"\n:\n"b"}',
        '{"' + "k" * 2000 + '": "b"}',
        '{"a": "\\"\u200b\\": \\\\", "": ["", "\\u0000"]}',
        '{"<<": {"a": "b"}, "c": [null, "null", {}, []]}',
    ],
    ids=["pairs", "controls", "ends", "invisible", "colon below", "long name", "quotes", "merge"],
)
def test_valid_json_is_read_as_json_reads_it(text):
    assert documents(text.encode(), "f") == [json.loads(text)]


def test_a_second_byte_order_mark_changes_no_string():
    text = '{"a": "x:\xa0y\u200bz\x85"}'

    assert documents(f"\ufeff\ufeff{text}".encode(), "f") == [json.loads(text)]


def test_a_surrogate_pair_is_read_in_json_that_was_pasted_into_yaml():
    text = b'# mine\na: {"b": "\\ud842\\udfb7"}\nc: |\n  "\\ud842\\udfb7"\n'

    assert documents(text, "f") == [{"a": {"b": "\U00020bb7"}, "c": '"\\ud842\\udfb7"\n'}]


@pytest.mark.parametrize(
    "text, cause",
    [
        (b'{\n"a": "\\ud842"}', "half of a surrogate pair"),
        (b'# mine\na: "\\ud842"', "half of a surrogate pair"),
        (b'{"a": 1,\n"a": 2}', "a is in line 1 already"),
    ],
)
def test_a_refusal_of_json_names_the_line(text, cause):
    with pytest.raises(FileRefused, match=f"^f, line 2: {cause}"):
        documents(text, "f")


def test_json_keeps_its_lines_and_its_numbers_as_written():
    (found,) = documents(b'\xef\xbb\xbf{\r\n\t"a": [1.50,\r\n true]}', "f")

    assert found == {"a": ["1.50", "true"]}
    assert place_of(found, ["a", 1]).line == 3
