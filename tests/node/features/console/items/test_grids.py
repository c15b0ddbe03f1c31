"""Rows, columns and cells."""

from stator_node.features.console.items.grids import cell_of, grid_of, grid_url
from support.console.console_items import AWKWARD, SCHEMA


def test_the_key_and_the_commonest_attributes_are_the_columns():
    wide = {f"a{at:04}": {"N": "1"} for at in range(5000)}
    rows = [wide | {"pk": {"S": "a"}, "z": {"N": "1"}}, {"pk": {"S": "b"}, "z": {"N": "2"}}]

    grid = grid_of(rows, SCHEMA)

    assert (grid.columns[0], grid.columns[-1]) == (("pk", "", [0, 1]), ("z", '"z"', [0, 1]))
    assert grid.columns_left_out == 4972


def test_a_cell_is_short_but_has_every_digit():
    assert cell_of({"N": "1" + "0" * 125}).text == "1" + "0" * 125
    assert len(cell_of({"L": [{"S": "a"}] * 100_000}).text) == 81
    assert [cell_of({"S": it}).text for it in ("", "a ", "a\nb")] == ['""', '"a "', r'"a\nb"']
    assert cell_of(AWKWARD["tags"]) == ('<<"", "a">>', "string set")


def test_the_way_back_leads_only_to_this_table():
    own = "/tables/Things/items"
    wanted = f"{own}?a=b", "//elsewhere.example", f"{own}?\r\n", f"{own}/new"

    assert [grid_url("Things", each) for each in wanted] == [f"{own}?a=b", own, own, own]
