"""Pages of items as files."""

import asyncio
import json

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from stator_node.features.console.client.api import Problem
from stator_node.features.console.items.downloads import broken_off, csv_pieces, json_pieces
from stator_node.item_files.schemas import Key, Schema
from support import sample_values
from support.backups.item_files import checked, items_in
from support.console.console_items import AWKWARD, DIGITS, SCHEMA, canonical


def file_of(write, option, *readings):
    """Each reading is a list of pages."""
    left = iter(readings)

    async def pages():
        for page in next(left):
            yield page

    async def join():
        return "".join([piece async for piece in write(pages, option)])

    return asyncio.run(join())


# Texts that a spreadsheet or a reader could take for something else.
MISLEADING = [
    *(
        "",
        " ",
        "'",
        "''",
        "' ",
        " a ",
        "\t",
        "\r",
        "\r\n",
        "\ufeff",
        "\x1a",
        "\xa0",
        '"',
        "a,b",
        "a;=b",
    ),
    *(
        "=1+1",
        "'=1",
        "-5",
        "@a",
        "007",
        "12.500",
        "3,50",
        "1e5",
        "1E+15",
        "true",
        "null",
        "[]",
        '{"S": "a"}',
    ),
    *("pk", "PK", "pk (S)", "PK (s) ", "a (N)", "Total", "sep=;", "Item", "Items"),
    *("$dynamodb_types", "$$dynamodb_types"),
]
texts = st.sampled_from(MISLEADING) | sample_values.texts
values = texts.map(lambda text: {"S": text}) | sample_values.values
EVERY_TEXT = [
    {"pk": {"S": text or "empty"}, text or "empty": {"S": text or "a"}, "v": {"S": text}}
    | {"tags": {"SS": [text]}, "n": {"N": "1.234"}}
    for text in MISLEADING
]


@st.composite
def tables(draw):
    """A key type, and items with different keys."""
    kind = draw(st.sampled_from("SSNB"))
    contents = texts.filter(bool) if kind == "S" else sample_values.key_contents(kind)
    drawn = draw(
        st.lists(
            st.tuples(contents, st.dictionaries(texts.filter(bool), values, max_size=3)), max_size=3
        )
    )
    made = [canonical(others | {"pk": {kind: key}}) for key, others in drawn]
    return kind, list({item["pk"][kind]: item for item in made}.values())


@settings(max_examples=settings().max_examples // 4 + 1)
@given(tables())
@example(("S", [AWKWARD, *EVERY_TEXT]))
@example(("S", [{"pk": {"S": text}} for text in MISLEADING if text]))
@example(("N", [{"pk": {"N": "1.234"}}, {"pk": {"N": DIGITS}}]))
@example(("S", [{"pk": {"S": str(at)}, "v": it} for at, it in enumerate(AWKWARD.values())]))
def test_a_download_in_any_format_uploads_as_equal_items(table):
    kind, items = table
    schema, pages = Schema("Things", {"": (Key("pk", kind, False),)}), [items[:1], [], items[1:]]
    typed = file_of(json_pieces, False, pages)

    assert items_in(typed, schema) == json.loads(typed) == items
    assert items_in(file_of(json_pieces, True, pages), schema) == items
    assert items_in(file_of(csv_pieces, schema.keys, pages, pages), schema) == items


@pytest.mark.long
def test_the_largest_item_comes_back_from_csv():
    item = {"pk": {"S": "a"}, "l": {"L": [{"S": '\x00"' * 204_000}]}}

    assert items_in(file_of(csv_pieces, SCHEMA.keys, [[item]])) == [item]


def test_plain_json_has_every_digit():
    assert DIGITS in file_of(json_pieces, True, [[{"n": {"N": DIGITS}}]])


def test_csv_has_the_names_of_all_pages_and_no_formula():
    first = {"pk": {"S": "=1+1"}, "n": {"N": "-5"}}
    pages = [[first], [{"pk": {"S": 'a"\nb'}, "@x": {"SS": ["c"]}, "n": {"NULL": True}}]]

    assert file_of(csv_pieces, SCHEMA.keys, pages, pages) == (
        '\ufeff"pk (S)","\'@x (SS)","n (N)","n (NULL)"\r\n'
        '"\'=1+1",,-5,\r\n"a""\nb","[""c""]",,null\r\n'
    )


def test_csv_does_not_drop_an_attribute_that_came_meanwhile():
    with pytest.raises(Problem, match='"late" was added during the download'):
        file_of(csv_pieces, SCHEMA.keys, [[], []], [[{"pk": {"S": "a"}, "late": {"N": "1"}}]])


@pytest.mark.parametrize("start", ['[\n{"pk": "a"}', '"pk (S)"\r\n"a"\r\n'])
def test_a_file_that_broke_off_does_not_upload(start):
    assert checked(start + broken_off(Problem('It is "away".'))).faults
