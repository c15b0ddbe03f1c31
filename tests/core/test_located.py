"""The line that a refusal names."""

import pytest

from stator_core.located import Items, Members, Place, place_of


@pytest.mark.parametrize(
    "path, line",
    [
        ((), 1),
        (("list", 0), 3),
        (("list", 1), 2),
        (("list", 0, "deeper"), 3),
        (("other", "list"), 1),
        ((0, "list"), 2),
    ],
)
def test_a_path_leads_to_the_last_member_that_is_there(path, line):
    document, items = Members(Place("f", 1)), Items(Place("f", 3))
    items.append("text")
    items.places[0] = items.place
    document.put("list", items, Place("f", 2))

    assert str(place_of(document, path)) == f"f, line {line}"
