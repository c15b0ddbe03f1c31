"""The pages of items in Chromium."""

import json
import re
from pathlib import Path

import pytest

from support import blackbox
from support.console import ConsoleProcess
from support.console_items import AWKWARD, DIGITS, HOSTILE, named, put, stored
from support.item_files import thing

pytestmark = pytest.mark.long

GUIDE_S_ITEM = """{
  "UserID": "U001",
  "Name": "Villas Varghese",
  "Role": "DevOps Engineer",
  "Skills": ["AWS", "Terraform", "EKS"]
}"""
USERS = {
    "KeySchema": [{"AttributeName": "UserID", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "UserID", "AttributeType": "S"}],
}


def text_in(tab):
    return tab.page.locator("textarea")


def test_the_guide_inserts_an_item_as_plain_json_then_queries_and_scans(tab, create_table, client):
    tab.page.goto(f"/tables/{(table := create_table(**USERS))}/items")
    tab.judge("items-empty")
    tab.click("Create item")
    text_in(tab).fill(wrong := GUIDE_S_ITEM.replace('"DevOps Engineer"', "DevOps"))
    tab.click("Create item")
    tab.shows("Line 4, column 11")
    selected = text_in(tab).evaluate("it => it.value.slice(it.selectionStart, it.selectionEnd)")
    assert (text_in(tab).input_value(), selected) == (wrong, '  "Role": DevOps,')
    text_in(tab).fill(GUIDE_S_ITEM)
    tab.page.keyboard.press("Control+Enter")
    tab.shows("Created U001. Write units: 1.")
    client.put_item(TableName=table, Item={"UserID": {"S": "U002"}})

    tab.page.get_by_label("Query").check()
    tab.fill("UserID", "U001")
    tab.click("Run")
    tab.page.wait_for_url("**/items?mode=query&key0=U001")
    tab.shows('["AWS", "Terraform", "EKS"]')
    assert tab.page.locator("tbody tr").count() == 1
    tab.page.get_by_label("Scan").check()
    tab.click("Run")
    tab.shows("2 items")


@pytest.mark.thorough
def test_items_are_filtered_downloaded_deleted_and_uploaded(tab, create_table, connection):
    items = [each | {"pk": {"S": "a"}, "sk": each["n"]} for each in named(60)]
    items[3] = AWKWARD | items[3]
    put(connection, table := create_table("S", "N"), *items)
    before, page = stored(connection, table), tab.page
    page.goto(f"/tables/{table}/items?size=25")
    tab.click("Download")
    with page.expect_download() as download:
        tab.click("DynamoDB JSON")
    file = Path(download.value.path())

    page.get_by_label("Query").check()
    tab.fill("pk", "a")
    tab.click("Add filter")
    page.keyboard.type("n")
    tab.fill("Condition", "between")
    tab.fill("Type", "N")
    tab.fill("Value", "0")
    tab.fill("and", "28")
    tab.click("Run")
    page.wait_for_url("**op=between**")
    tab.click("This request as code")
    page.get_by_label("Select a / 2", exact=True).check()
    tab.click("Delete selected")
    tab.judge("items")
    tab.click("Next")
    tab.shows("Page 2")
    page.get_by_label("Select all").check()
    tab.click("Delete selected")
    tab.shows("This deletes the 4 selected items.")
    tab.fill("Type " + table, table)
    page.keyboard.press("Enter")
    tab.shows("Deleted 4 items.")

    tab.click("Empty the table")
    tab.fill("Type " + table, table)
    page.keyboard.press("Enter")
    tab.shows("Deleted 56 items.")
    tab.click("Upload a file")
    wrong = {"name": "a.csv", "mimeType": "text/csv", "buffer": b"pk,sk\na,x\n,1"}
    page.locator("[type=file]").set_input_files(wrong)
    tab.click("Upload")
    tab.shows('Line 2: In the column "sk"')
    tab.judge("items-upload")
    page.locator("[type=file]").set_input_files(file)
    tab.click("Upload")
    tab.shows("Wrote 60 items.")
    assert stored(connection, table) == before


def test_an_upload_asks_its_questions_and_forgets_the_answers_with_the_file(
    tab, create_table, connection
):
    put(connection, table := create_table("S", "N"), thing("a", sk=1200, town=50667))
    page, label = tab.page, tab.page.get_by_label
    page.goto(f"/tables/{table}/items/upload")
    content = ";PK;sk;town\n0;a;1.200;Köln\n1;a;800;Ulm\n;Summe;2.000;\n".encode("cp1252")
    file = {"name": "towns.csv", "mimeType": "text/csv", "buffer": content}
    page.locator("[type=file]").set_input_files(file)
    label("Replace items").check()
    tab.click("Upload")
    label("Leave out the totals").check()
    page.locator("[type=file]").set_input_files(file | {"name": "again.csv"})
    assert label("Leave out the totals").count() == 0

    tab.click("Upload")
    for each in ("Western European (Windows", "Rename", "Leave out what", "Leave out the", "1200"):
        label(each).check()
    tab.click("Upload with these choices")
    label("Change the types").check()
    tab.judge("items-upload-choices")
    tab.click("Upload with these choices")

    tab.shows("Wrote 2 items.")
    assert stored(connection, table) == [
        thing("a", sk=1200, town="Köln"),
        thing("a", sk=800, town="Ulm"),
    ]


def test_an_edit_outlasts_a_server_that_is_away_and_another_s_change(
    start_stator, tmp_path, open_tab
):
    server = start_stator(port := f"--port={blackbox.free_port()}")
    console = ConsoleProcess(tmp_path / "console", server.url).start()
    connection = blackbox.Connection(server.url)
    try:
        table = json.loads(json.dumps(USERS).replace("UserID", "pk"))
        connection.call(
            "CreateTable", {"TableName": "Odd", "BillingMode": "PAY_PER_REQUEST"} | table
        )
        put(connection, "Odd", AWKWARD)
        tab = open_tab(console.url)
        tab.page.goto("/tables/Odd/items")
        tab.click(f"Edit {HOSTILE}")
        tab.click("DynamoDB JSON")
        tab.page.locator("[data-form=typed][aria-pressed=true]").wait_for()
        tab.click("Plain JSON")
        tab.shows("These keep their types")
        text_in(tab).fill(text := text_in(tab).input_value().replace("false", "true"))
        put(connection, "Odd", AWKWARD | {"empty": {"S": "no longer"}})
        connection.close()

        server.stop()
        tab.click("Save")
        tab.shows(re.compile("cannot be reached|did not answer"))
        assert text_in(tab).input_value() == text
        start_stator(port)
        tab.click("Save")
        tab.shows("Someone has changed this item")
        tab.judge("item-editor")
        tab.click("Replace it with mine")
        tab.shows("Saved ")
        assert stored(connection, "Odd") == [AWKWARD | {"flag": {"BOOL": True}}]
    finally:
        connection.close()
        console.stop()


@pytest.mark.thorough
def test_partiql_pages_and_remembers(tab, create_table, connection):
    put(connection, table := create_table(), *named(54, digits={"N": DIGITS}))
    tab.page.goto("/partiql")
    tab.fill("Statement", statement := f'SELECT * FROM "{table}" -- {HOSTILE}')
    tab.page.keyboard.press("Control+Enter")
    tab.click("Next")
    tab.shows("Page 2")
    assert tab.page.evaluate("document.activeElement.id") == "previous"
    tab.judge("partiql")

    tab.page.goto("/partiql")
    tab.click(statement)
    assert text_in(tab).input_value() == statement
    tab.click("Clear")
    tab.shows("The statements that you run are kept here")
