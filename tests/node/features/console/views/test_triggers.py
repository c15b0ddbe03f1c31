"""Triggers where the server has no function. `test_table_walks.py` has one."""

from support.console.console_tables import page_of


def test_the_page_says_how_to_get_a_function_and_a_stream(visitor, create_table):
    here = f"/tables/{create_table()}/triggers"

    assert "Start it with --function" in page_of(visitor, here).text
    assert "Switch that on first" in visitor.post(here, function="f").text
    assert "has no such trigger" in visitor.get(f"{here}/unknown").text
