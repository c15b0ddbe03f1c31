"""Deleted tables are listed, undeleted and purged, and the deletion's dialog says what is kept."""

import json
from contextlib import closing

import pytest

from support import blackbox
from support.console.console import ConsoleProcess
from support.console.console_tables import HOSTILE, page_of
from support.console.console_visitor import Visitor
from support.table_bodies import create_body


@pytest.fixture
def keeping(start_stator, tmp_path):
    """The console of a server that keeps tables, and a client. Music has an item."""
    server = start_stator("--keep-deleted-seconds=600", "--table-delay-seconds=0")
    console = ConsoleProcess(tmp_path / "console", server.url).start()
    with closing(blackbox.boto3_client(server.url)) as client:
        client.create_table(**create_body())
        client.put_item(TableName="Music", Item={"pk": {"S": "a"}})
        expiry = {"Enabled": True, "AttributeName": HOSTILE}
        client.update_time_to_live(TableName="Music", TimeToLiveSpecification=expiry)
        yield console.url, client
    assert console.stop() == 0


def test_a_server_that_keeps_nothing_promises_nothing(visitor, create_table):
    assert "it cannot be undeleted" in page_of(visitor, f"/tables/{create_table()}").text
    assert "--keep-deleted-seconds" in page_of(visitor, "/deleted-tables").text
    page_of(visitor, "/deleted-tables", table=HOSTILE)


def test_no_undeletion_is_offered_where_nothing_is_kept(visitor, create_table):
    table = create_table()

    assert "Undelete" not in visitor.post(f"/tables/{table}/delete", confirm=table).html
    assert "`" not in page_of(visitor, "/deleted-tables").text


@pytest.mark.long
def test_a_deletion_leads_to_its_undeletion_and_a_part_of_a_name_finds_it(keeping):
    visitor, client = Visitor(keeping[0]), keeping[1]
    client.create_backup(TableName="Music", BackupName="nightly")

    text, link = json.loads(visitor.post("/tables/Music/delete", confirm="Music").html)["link"]

    assert text == "Undelete it" and "Undelete table" in page_of(visitor, link).text
    found = visitor.get("/tables/Music").link("Look among the deleted tables")
    assert page_of(visitor, found).link("Music") == link
    for path, name in (("/deleted-tables", "Music"), ("/backups", "nightly")):
        assert name in page_of(visitor, path, table="uS").text
        assert name not in page_of(visitor, path, table="other").text


@pytest.mark.long
def test_a_purge_needs_the_name_and_takes_only_the_chosen_namesake(keeping):
    visitor, client = Visitor(keeping[0]), keeping[1]
    old = client.delete_table(TableName="Music")["TableDescription"]["TableId"]
    client.create_table(**create_body())
    client.delete_table(TableName="Music")
    newest = page_of(visitor, "/deleted-tables").link("Music")

    assert visitor.post(f"{newest}/purge", confirm="yes").status == 400
    assert visitor.post(f"{newest}/purge", confirm="Music").location == "/deleted-tables"

    assert "is not kept" in visitor.get(newest).text
    undeleted = visitor.post(f"/deleted-tables/Music/{old}/undelete", name="Music")
    assert undeleted.location == "/tables/Music"
    blackbox.wait_until_active(client, "Music")
    assert client.scan(TableName="Music")["Count"] == 1


@pytest.mark.long
@pytest.mark.thorough
def test_a_person_deletes_a_table_and_undeletes_it_under_another_name(keeping, open_tab):
    tab, client = open_tab(keeping[0]), keeping[1]
    tab.page.goto("/tables/Music")
    tab.click("Delete table")
    tab.shows("you can undelete it")
    tab.fill("Type Music", "Music")
    tab.click("Delete table")
    tab.shows("The table Music was deleted")
    tab.judge("deletion-notice")
    tab.click("Undelete it")
    tab.shows("It comes back")
    tab.page.goto("/deleted-tables")
    tab.shows("Kept until")
    tab.judge("deleted-tables")

    client.create_table(**create_body())
    tab.click("Music")
    tab.click("Undelete table")
    tab.shows("A table Music exists")
    tab.click("Purge table")
    tab.judge("deleted-table")

    tab.fill("Name", "Back")
    tab.click("Undelete table")
    tab.shows(f"by the attribute {HOSTILE}")
