"""Pages of items as files."""

import asyncio
import json

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from stator_node.features.console.client.api import Problem
from stator_node.features.console.items.downloads import broken_off, csv_pieces, json_pieces
from stator_node.features.console.items.uploads import Upload
from support.console_items import AWKWARD, DIGITS, SCHEMA, items


def file_of(write, option, *readings):
    """Each reading is a list of pages."""
    left = iter(readings)

    async def pages():
        for page in next(left):
            yield page

    async def join():
        return "".join([piece async for piece in write(pages, option)])

    return asyncio.run(join())


@settings(max_examples=settings().max_examples // 4 + 1)
@given(st.lists(st.lists(items, max_size=1), min_size=1, max_size=3))
@example([[], [AWKWARD, AWKWARD], [], [AWKWARD]])
def test_json_uploads_unchanged(pages):
    text = file_of(json_pieces, False, pages)

    assert list(Upload(text, SCHEMA).items()) == json.loads(text) == [i for p in pages for i in p]


def test_plain_json_has_every_digit():
    assert DIGITS in file_of(json_pieces, True, [[{"n": {"N": DIGITS}}]])


def test_csv_has_the_names_of_all_pages_and_no_formula():
    first = {"pk": {"S": "=1+1"}, "n": {"N": "-5"}}
    pages = [[first], [{"pk": {"S": 'a"\nb'}, "@x": {"SS": ["c"]}, "n": {"NULL": True}}]]

    assert file_of(csv_pieces, ["pk"], pages, pages) == (
        '\ufeff"pk","\'@x","n"\r\n"\'=1+1",,-5\r\n"a""\nb","[""c""]",null\r\n'
    )


def test_csv_does_not_drop_an_attribute_that_came_meanwhile():
    with pytest.raises(Problem, match='"late" was added during the download'):
        file_of(csv_pieces, ["pk"], [[], []], [[{"pk": {"S": "a"}, "late": {"N": "1"}}]])


@pytest.mark.parametrize("start", ['[\n{"pk": "a"}', '"pk"\r\n"a"\r\n'])
def test_a_file_that_broke_off_does_not_upload(start):
    assert Upload(start + broken_off(Problem('It is "away".')), SCHEMA).check().faults
