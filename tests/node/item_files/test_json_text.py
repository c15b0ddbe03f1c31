"""Exact JSON, and the lines of its mistakes."""

import pytest

from stator_node.item_files.json_text import WrongText, line_of, read, written
from support.console.console_items import DIGITS


def test_a_number_keeps_its_digits_and_is_no_string():
    text = f'[{DIGITS},"1",1e-130,{"9" * 5000}]'

    assert written(read(text)) == text


def test_what_cannot_be_seen_is_escaped():
    assert written("é\u202e\x85\r") == r'"é\u202e\u0085\r"'


@pytest.mark.parametrize(
    "text, said",
    [
        ('{\n"a": 1,\n}', "Line 2, column 7: Remove this last comma."),
        ('{\n"a": 1\n"b": 2}', "Line 3, column 1: Expecting ',' delimiter."),
        ("{\n“a”: 1}", "Line 2, column 1: JSON takes only straight double quotes."),
        ('{"a": 1\n\n', "Line 1, column 8: The JSON ends too early."),
        ('{"a": "b\n}', "Line 1, column 9: A string is not closed"),
        ("{}\n{}", "Line 2, column 1: Text follows the end"),
        ("", "Line 1, column 1: The JSON ends too early."),
        pytest.param("[" * 100_000, "Line 1, column 1: This is nested too deeply.", id="deep"),
    ],
)
def test_a_mistake_has_its_line_and_cause(text, said):
    with pytest.raises(WrongText) as raised:
        read(text)

    assert str(raised.value).startswith(said)


def test_a_path_leads_to_its_line_as_far_as_it_goes():
    text = '\n{"a": "\\"b\\": [",\n"b": [1,\n{"c":\n2}], "d": []}'
    paths = (), ("b",), ("b", 1), ("b", 1, "c"), ("b", 7), ("d", 0), ("a", "b")

    assert [line_of(text, path) for path in paths] == [2, 3, 4, 5, 3, 5, 2]
