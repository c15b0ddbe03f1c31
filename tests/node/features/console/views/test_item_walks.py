"""The pages of items in Chromium."""

import json
import re
from contextlib import closing
from pathlib import Path

import pytest

from support import blackbox
from support.access.access_policies import allow, document
from support.backups.item_files import thing
from support.console.console import PHONE, ConsoleProcess
from support.console.console_items import (
    AWKWARD,
    DIGITS,
    HOSTILE,
    key_of_new_user,
    named,
    put,
    stored,
)
from support.service_clients import client_of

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


def column(tab, at):
    return tab.page.locator(f".rows > table > tbody > tr > td:nth-child({at})").all_inner_texts()


@pytest.mark.thorough
def test_a_page_is_sorted_edited_in_place_filtered_and_saved(tab, create_table, connection):
    sizes = {"a": "10", "b": DIGITS, "c": "9", "d": DIGITS.replace(".8", ".7")}
    items = [{"pk": {"S": pk}, "n": {"N": n}, "sizes": {"NS": [n]}} for pk, n in sizes.items()]
    put(connection, table := create_table(), *items, {"pk": {"S": "e"}})
    page, press = tab.page, tab.page.keyboard.press
    page.goto(f"/tables/{table}/items")
    tab.click("n")
    assert column(tab, 2) == list("cadbe")
    tab.click("n")
    assert column(tab, 2) == list("bdace")

    page.get_by_role("gridcell", name="10", exact=True).click()
    tab.fill("Value", "1,5")
    press("Enter")
    tab.shows(re.compile('^"1,5" is no number'))
    put(connection, table, items[0] | {"n": {"N": "11"}})
    page.keyboard.type("8")
    press("Enter")
    tab.shows("Someone has changed this item")
    tab.judge("items-value")
    tab.click("Replace it with mine")
    tab.shows("Saved n of a.")
    page.wait_for_load_state()
    assert column(tab, 2) == list("bdcae")
    for key in ("ArrowUp", "ArrowRight", "Enter"):
        press(key)
    tab.click("Add element")
    page.keyboard.type(DIGITS)
    press("Enter")
    tab.shows("Saved sizes of c.")
    assert stored(connection, table)[2]["sizes"] == {"NS": ["9", DIGITS]}

    page.set_viewport_size(PHONE)
    tab.click("Add filter")
    offered = page.locator("#attributes option").evaluate_all("all => all.map(it => it.value)")
    assert offered == ["n", "pk", "sizes"]
    page.keyboard.type("sizes")
    assert page.locator("#filters [name=type]").input_value() == "NS"
    tab.fill("Condition", "contains")
    tab.fill("Value", DIGITS)
    tab.click("Save query")
    page.keyboard.type(HOSTILE)
    press("Enter")
    page.goto(f"/tables/{table}/items")
    tab.click(HOSTILE)
    tab.shows("2 items")
    tab.click("This request as code")
    assert column(tab, 2) == list("bc")
    tab.judge("items-saved")
    tab.click(f"Remove the saved query {HOSTILE}")
    assert page.get_by_role("link", name=HOSTILE).count() == 0


@pytest.mark.thorough
def test_a_reader_sorts_and_saves_a_query_and_is_told_why_no_edit_is_saved(
    tab, url, create_table, connection
):
    put(connection, table := create_table(), *(items := named(3)))
    reading = allow([f"dynamodb:{each}" for each in ("DescribeTable", "GetItem", "Query")])
    key, secret = key_of_new_user(url, f"{table}-reader", reading, allow("dynamodb:Scan"))
    page = tab.page
    page.goto(f"/sign-in?next=/tables/{table}/items")
    tab.fill("Access key id", key)
    tab.fill("Secret access key", secret)
    tab.click("Sign in")
    tab.click("n")
    tab.click("n")
    assert column(tab, 2) == ["0002", "0001", "0000"]
    tab.click("Save query")
    page.keyboard.type("mine")
    page.keyboard.press("Enter")

    page.get_by_role("gridcell", name="2", exact=True).click()
    tab.fill("Value", "7")
    page.keyboard.press("Enter")
    tab.shows("not authorized to perform: dynamodb:UpdateItem")
    page.goto(f"/tables/{table}/items")
    tab.click("Edit 0001")
    tab.click("Form")
    (number := page.get_by_role("group", name="n", exact=True).get_by_role("textbox").last).fill(
        "7"
    )
    tab.click("Save")
    tab.shows("not authorized to perform: dynamodb:UpdateItem")
    assert number.input_value() == "7" and stored(connection, table) == items

    with closing(client_of("iam", url, "query")) as iam:
        iam.put_user_policy(
            UserName=f"{table}-reader", PolicyName="own", PolicyDocument=document(reading)
        )
    page.goto(f"/tables/{table}/items")
    tab.click("mine")
    tab.shows("not authorized to perform: dynamodb:Scan")


def test_a_form_changes_only_what_is_edited(tab, create_table, connection):
    odd = {"pk": {"S": "a"}, "__proto__": {"M": {"a\nb": {"SS": ["\r\\", "x\n"]}}}}
    put(connection, table := create_table(), item := AWKWARD | odd, *named(1))
    page, keyboard = tab.page, tab.page.keyboard
    page.goto(f"/tables/{table}/items")
    tab.click("Edit a")
    tab.click("Form")
    page.locator("#fields").wait_for()
    of_map = page.get_by_role("group", name="__proto__").get_by_role("combobox").first
    for passed in ("SS", "NS", "M"):  # as the arrow keys do
        of_map.select_option(passed)
    tab.click("Save")
    tab.shows("Nothing was changed in a.")

    tab.click("Edit a")  # The browser remembers the view.
    page.get_by_role("group", name="flag").get_by_role("combobox").last.select_option("true")
    page.get_by_role("group", name="empty").get_by_label("Remove").click()
    tab.click("Add attribute")
    for key in ("n", "Tab", "Tab", "x", "Control+Enter"):  # `n` is a number in the other item.
        keyboard.press(key)
    tab.shows(re.compile('^"x" is no number'))
    keyboard.type(DIGITS)
    tab.judge("item-form")
    tab.click("Plain JSON")
    tab.shows("These keep their types")
    tab.click("Form")
    page.locator("#fields").wait_for()
    tab.click("Save")

    tab.shows("Saved a.")
    del item["empty"]
    assert stored(connection, table)[1] == item | {"flag": {"BOOL": True}, "n": {"N": DIGITS}}


def test_an_upload_asks_its_questions_and_forgets_the_answers_with_the_file(
    tab, create_table, connection
):
    put(connection, table := create_table("S", "N"), thing("a", sk=1200, town=50667))
    page, label = tab.page, tab.page.get_by_label
    page.goto(f"/tables/{table}/items/upload")
    content = ";PK;sk;town\n0;a;1.200;Köln\n1;a;800;Ulm\n;Total;2.000;\n".encode("cp1252")
    file = {"name": "towns.csv", "mimeType": "text/csv", "buffer": content}
    page.locator("[type=file]").set_input_files(file)
    label("Replace items").check()
    label("Encoding").fill("cp1252")
    tab.click("Upload")
    label("Leave out the totals").check()
    page.locator("[type=file]").set_input_files(file | {"name": "again.csv"})
    assert label("Leave out the totals").count() == 0

    tab.click("Upload")
    for each in ("Rename", "Leave out what", "Leave out the", "1200"):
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
    tab.click("n")
    assert column(tab, 3) == sorted(column(tab, 3), key=int)
    tab.click("Save query")
    tab.fill("Save as", "All")
    tab.click("Save")
    tab.judge("partiql")

    tab.page.goto("/partiql")
    tab.click(statement)
    assert text_in(tab).input_value() == statement
    text_in(tab).fill("")
    with tab.page.expect_navigation():
        tab.click("All")
    assert text_in(tab).input_value() == statement
    tab.click("Clear")
    tab.shows("The statements that you run are kept here")
