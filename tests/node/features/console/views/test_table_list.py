"""The list of tables, and the sample table."""

import re

import pytest

from support.blackbox import Connection
from support.console.console import ConsoleProcess
from support.console.console_tables import HOSTILE, forbid, page_of
from support.console.console_visitor import Visitor
from support.table_bodies import create_body


def names_in(shown):
    return re.findall(r'<a href="/tables/([^"/]+)">', shown.html)


def test_a_search_finds_part_of_a_name_and_shows_a_table_that_may_not_be_described(
    visitor, client, create_table
):
    name = create_table()
    forbid(client, name, "DescribeTable")

    assert visitor.get("/").location == "/tables"
    shown = visitor.send("GET", f"/tables?search={name[1:].upper()}", headers={"X-Console": "1"})
    assert f"{name} You may not describe it." in shown.text
    assert "No table was found" in page_of(visitor, "/tables", search=HOSTILE).text
    visitor.post(f"/tables/{name}/policy/delete", confirm=name)


def test_samples_are_made_once(visitor, client):
    assert visitor.post("/samples").location == "/tables/Garden/items"
    try:
        assert len(client.scan(TableName="Garden")["Items"]) == 20
        assert "It was left as it is" in visitor.post("/samples").text
    finally:
        client.delete_table(TableName="Garden")


@pytest.mark.long
def test_a_search_and_its_pages_reach_all_of_300_tables(start_stator, tmp_path):
    server = start_stator()
    connection, names = Connection(server.url), [f"t-{each:04}" for each in range(300)]
    for name in names:
        assert connection.call("CreateTable", create_body(TableName=name)).error is None
    connection.close()
    console = ConsoleProcess(tmp_path / "console", server.url).start()
    try:
        visitor = Visitor(console.url)
        for query, found in (({}, names[:25]), ({"search": "299"}, names[-1:])):
            assert names_in(page_of(visitor, "/tables", **query)) == found
        first = visitor.get("/tables", search="7")
        second = visitor.get(first.link("Next page"))
        assert names_in(first) + names_in(second) == [it for it in names if "7" in it][:50]
    finally:
        console.stop()
