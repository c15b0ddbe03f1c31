"""A line of DynamoDB JSON is taken whole or refused. No value of it is dropped in silence."""

import pytest

from stator_node.item_files.json_rows import JsonRows

GOOD = '{"Item": {"Item": {"S": "a"}}}'
ITEM = {"Item": {"S": "a"}}


def test_rows_and_their_lines_are_the_same_wherever_the_text_is_cut():
    text = f"{GOOD}\n\n\ufeff{GOOD}\r{GOOD}\n"
    for at in range(len(text)):
        reader = JsonRows()
        rows = [*reader.feed(text[:at], False), *reader.feed(text[at:], True)]

        assert [(row.line, row.item) for row in rows] == [(1, ITEM), (3, ITEM), (4, ITEM)]


@pytest.mark.parametrize(
    "line, said",
    [
        ('{"Item": {}, "Item": {}}', "Item twice"),
        ('{"Item": {}, "more": 1}', "next to Item"),
        ('{"Item": []}', "must be one"),
        ("[]", "must be one"),
    ],
)
def test_a_wrong_row_does_not_cost_the_next(line, said):
    wrong, good = JsonRows().feed(f"{line}\n{GOOD}\n", True)

    assert said in wrong.fault
    assert (wrong.item, good.item) == (None, ITEM)
