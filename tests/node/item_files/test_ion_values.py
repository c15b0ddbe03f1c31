"""What an export writes as Ion, an import reads as the same item."""

from decimal import Decimal

import pytest

from stator_core.limits import NESTING_LEVELS_MAX
from stator_node.item_files.ion_values import item_of, text_of
from stator_node.item_files.rows import WrongRow


def read_back(item):
    return item_of(f"{{Item:{text_of(item)}}}")


@pytest.mark.parametrize(
    "number", ["0", "-10", "100.5", "1E-6", "-1.01E-7", "1E-130", "9" * 38 + "E+88"]
)
def test_a_number_keeps_every_digit(number):
    assert Decimal(read_back({"n": {"N": f"{Decimal(number):f}"}})["n"]["N"]) == Decimal(number)


@pytest.mark.parametrize(
    "text",
    [
        "nan",
        "$10",
        "a::b",
        "'",
        "''",
        "a\n",
        "\\u0041",
        "\ufeff\n",
        "\ufffe\n",
        "\x001",
        "// }}",
        "".join(map(chr, range(256))),
    ],
    ids=ascii,
)
def test_a_text_that_looks_like_ion_stays_a_name_or_a_string(text):
    item = {text: {"SS": [text, ""]}}

    assert read_back(item) == item


def test_a_set_may_stand_at_the_deepest_level():
    value = {"SS": ["a"]}
    for _ in range(NESTING_LEVELS_MAX - 1):
        value = {"L": [value]}

    assert read_back({"v": value}) == {"v": value}


def test_the_halves_of_an_escaped_surrogate_pair_are_joined():
    assert item_of(r'{Item:{a:"\ud83d\ude00\U0001F600"}}') == {"a": {"S": "😀😀"}}


@pytest.mark.parametrize("row", ["{}", "{Item:[]}", "{Item:{a:1},Item:{a:2}}", "{Item:{a:1},b:2}"])
def test_a_row_that_is_not_exactly_one_item_is_refused(row):
    with pytest.raises(WrongRow):
        item_of(row)
