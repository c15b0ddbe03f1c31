"""Sets and binaries after an edit in plain JSON."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from stator_node.features.console.items.kept_types import with_kept_types
from stator_node.item_files.json_text import read
from stator_node.item_files.values import WrongValue, from_plain, plain
from support.console.console_items import items

SET, LIST, BYTES = {"SS": ["a"]}, {"L": [{"S": "a"}]}, {"B": "AA=="}


def edited(old, text):
    new, doubt = with_kept_types(from_plain(read(text)), {"M": old})
    return new["M"], doubt and str(doubt)


@pytest.mark.parametrize(
    "old, text, new",
    [
        (SET, '["a", "b"]', {"SS": ["a", "b"]}),
        ({"NS": ["1"]}, "[2]", {"NS": ["2"]}),
        (BYTES, '"AQ=="', {"B": "AQ=="}),
        (SET, "5", {"N": "5"}),
        ({"L": [SET, BYTES]}, '[1, "AA==", ["a"]]', {"L": [{"N": "1"}, BYTES, SET]}),
        ({"L": [BYTES, SET]}, '["AA==", ["b"]]', {"L": [BYTES, {"SS": ["b"]}]}),
        ({"L": [SET, LIST]}, '[["a"], ["a"]]', {"L": [SET, LIST]}),
    ],
)
def test_a_value_keeps_its_type(old, text, new):
    assert edited({"x": old}, f'{{"x": {text}}}') == ({"x": new}, None)


@pytest.mark.parametrize(
    "old, text, said",
    [
        (SET, '{"y": ["a"]}', "The string set x is gone, and y would be a list"),
        (BYTES, '{"x": {"y": "AA=="}}', "The binary x is gone, and x.y would be a string"),
        ({"L": [SET, LIST]}, '{"x": [["a"]]}', "It is unclear which elements of x"),
        ({"L": [SET, {"L": []}]}, '{"x": [["b"], ["c"]]}', "It is unclear which elements of x"),
        ({"L": [SET]}, '{"x": [1, ["b"]]}', "The string set x[0] is gone, and x[1] would"),
    ],
)
def test_what_could_mean_two_things_is_a_doubt(old, text, said):
    assert edited({"x": old}, text)[1].startswith(said)


@pytest.mark.parametrize(
    "old, text", [(SET, "[]"), (SET, '["a", 1]'), (SET, '["a", "a"]'), (BYTES, '"hello"')]
)
def test_what_no_longer_fits_its_type_is_refused(old, text):
    with pytest.raises(WrongValue, match="To give x another type"):
        edited({"x": old}, f'{{"x": {text}}}')


@settings(max_examples=settings().max_examples // 4 + 1)
@given(items, st.data())
def test_no_type_changes_silently_when_values_are_moved_about(item, data):
    old = list(item.values())
    wanted = data.draw(st.permutations(old))[data.draw(st.integers(0, 1)) :]
    if plain({"L": wanted}) == plain({"L": old}):
        return  # The text is as it was.
    for before, after in (
        ({"L": old}, {"L": wanted}),
        ({"M": {"old": {"L": old}}}, {"M": {"renamed": {"L": wanted}}}),
    ):
        new, doubt = with_kept_types(from_plain(plain(after)), before)
        assert doubt or new == after
