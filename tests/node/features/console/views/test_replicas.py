"""Replicas where the server has no Regions. `test_table_walks.py` has them."""

from support.console.console_tables import page_of


def test_the_page_says_how_to_get_regions(visitor, create_table):
    shown = page_of(visitor, f"/tables/{create_table()}/replicas").text

    assert "Start stator local with --regions" in shown
    assert "Create replica" not in shown
