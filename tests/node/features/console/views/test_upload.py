"""Uploads, by HTTP."""

import gzip
import html
import re

import pytest

from support.access.access_policies import allow, only_keys
from support.backups.item_files import thing
from support.console.console_items import AWKWARD, named, outcome, put, signed_in, stored, upload
from support.table_bodies import attributes, index

LENA = thing("lena", zip="01067", age=34, note="") | {
    "on": {"BOOL": True},
    "tags": {"SS": ["new", "vip"]},
    "home": {"M": {"town": {"S": "Jena"}}},
}
WITHOUT_TYPES = (
    'pk,zip,age,note,on,tags,home\nlena,01067,35,,true,"[""new"",""vip""]","{""town"":""Jena""}"'
)


def choice(shown, label):
    """The field that is sent when the option is chosen whose label begins so."""
    option = rf'name="([^"]*)" value="([^"]*)"[^>]*>\s*<span>{re.escape(label)}'
    found = re.search(option, shown.html)
    assert shown.status == 400 and found, shown.text
    return {found[1]: html.unescape(found[2])}


@pytest.mark.parametrize("file_format", ["json", "plain", "csv"])
def test_a_download_uploads_unchanged(visitor, create_table, connection, file_format):
    source, target = create_table(), create_table()
    put(connection, source, AWKWARD, LENA, *named(30))
    before = stored(connection, source)
    file = visitor.get(f"/tables/{source}/items/download", format=file_format).html

    assert outcome(upload(visitor, target, file))["notice"].startswith("Wrote 32 items.")
    assert outcome(upload(visitor, source, file, replace="on"))["notice"].startswith("Wrote 32")
    assert stored(connection, target) == stored(connection, source) == before


def test_an_upload_replaces_only_if_asked(visitor, create_table, connection):
    put(connection, table := create_table(), *named(1))
    file = gzip.compress("pk\tn\r\n0000\t7\r\n0001\t1\r\n".encode("utf-16"))

    told = outcome(upload(visitor, table, file, numbers="n"))

    assert told["notice"].startswith("Wrote 1 item. Skipped 1 that the table has already.")
    assert stored(connection, table) == named(2)
    outcome(upload(visitor, table, file, numbers="n", replace="on"))
    assert stored(connection, table)[0]["n"] == {"N": "7"}


def test_types_change_only_as_the_user_has_seen_it(visitor, create_table, connection):
    put(connection, table := create_table(), LENA)

    refused = upload(visitor, table, WITHOUT_TYPES, replace="on")
    agreed = choice(refused, "Change the types")
    put(connection, table, later := LENA | {"zip": {"N": "1067"}})
    again = upload(visitor, table, WITHOUT_TYPES, replace="on", **agreed)

    assert "age number string 1 lena" in refused.text and "tags string set string" in refused.text
    assert "zip number string" in again.text and stored(connection, table) == [later]
    outcome(upload(visitor, table, WITHOUT_TYPES, replace="on", **choice(again, "Change the")))
    assert stored(connection, table)[0]["age"] == {"S": "35"}


def test_the_stored_types_are_kept_if_the_user_chooses_that(visitor, create_table, connection):
    put(connection, table := create_table(), LENA)
    keep = choice(upload(visitor, table, WITHOUT_TYPES, replace="on"), "Keep the stored types")

    outcome(upload(visitor, table, WITHOUT_TYPES, replace="on", **keep))
    refused = upload(
        visitor, table, odd := WITHOUT_TYPES.replace("35", "old"), replace="on", **keep
    )

    assert stored(connection, table) == [LENA | {"age": {"N": "35"}}]
    assert "cannot keep their stored types" in refused.text and "tags" not in refused.text
    outcome(upload(visitor, table, odd, replace="on", **choice(refused, "Change these types")))
    assert stored(connection, table) == [LENA | {"age": {"S": "old"}}]


@pytest.mark.parametrize("file_format", ["json", "plain", "csv"])
@pytest.mark.parametrize("search", [{"index": "keys"}, {"index": "some"}, {"columns": "zip"}])
def test_a_download_of_parts_of_items_removes_the_rest_only_as_the_user_has_seen_it(
    visitor, create_table, connection, search, file_format
):
    keys = index("keys", "zip", Projection={"ProjectionType": "KEYS_ONLY"})
    some = {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["on"]}
    table = create_table(
        AttributeDefinitions=attributes(pk="S", zip="S"),
        GlobalSecondaryIndexes=[keys, index("some", "zip", Projection=some)],
    )
    put(connection, table, LENA)
    file = visitor.get(f"/tables/{table}/items/download", format=file_format, **search).html

    asked = upload(visitor, table, file, replace="on")
    put(connection, table, later := LENA | {"new": {"N": "1"}})
    again = upload(visitor, table, file, replace="on", **choice(asked, "Remove these"))

    assert "only some attributes" in visitor.get(f"/tables/{table}/items", **search).text
    assert "age number 1 lena" in asked.text and "new number 1 lena" in again.text
    assert stored(connection, table) == [later]
    outcome(upload(visitor, table, file, replace="on", **choice(again, "Remove these")))
    assert "age" not in stored(connection, table)[0]


@pytest.mark.long
def test_a_person_agrees_to_removals_and_then_to_types(tab, create_table, connection):
    put(connection, table := create_table(), LENA)
    tab.page.goto(f"/tables/{table}/items/upload")
    file = {"name": "ages.csv", "mimeType": "text/csv", "buffer": b"pk,age\nlena,35"}
    tab.page.get_by_label("File").set_input_files(file)
    tab.page.get_by_label("Replace items").check()

    tab.click("Upload")
    tab.page.get_by_label("Remove these attributes").check()
    tab.judge("upload-removals")
    tab.click("Upload with these choices")
    tab.page.get_by_label("Keep the stored types").check()
    assert stored(connection, table) == [LENA]
    tab.click("Upload with these choices")

    tab.shows("Wrote 1 item")
    assert stored(connection, table) == [thing("lena", age=35)]


def test_who_may_not_read_agrees_to_replace_without_comparing(
    console, url, create_table, connection
):
    put(connection, table := create_table(), LENA)
    actions = ["dynamodb:DescribeTable", "dynamodb:BatchWriteItem"]
    user = signed_in(console.url, url, table, allow(actions))

    agreed = choice(upload(user, table, "pk\nlena", replace="on"), "Replace the items without")

    assert stored(connection, table) == [LENA]
    outcome(upload(user, table, "pk\nlena", replace="on", **agreed))
    assert stored(connection, table) == [thing("lena")]


def test_an_ambiguous_file_is_written_once_its_questions_are_answered(
    visitor, create_table, connection
):
    table = create_table()
    file = "pk;n;town\na;12.500;Köln\nb;800;Ulm\nTotal;13.300;\n".encode("cp1252")

    assert "Line 2: The byte 0xF6 is not UTF-8" in upload(visitor, table, file).text
    named = {"answer-encoding": "cp1252"}
    asked = upload(visitor, table, file, numbers="n", **named)
    answers = named | choice(asked, "12500")
    half = upload(visitor, table, file, numbers="n", **answers)

    assert "Say how items is meant" in asked.text and "Line 4: The row " in asked.text
    assert half.html.count(" checked>") == 1 and stored(connection, table) == []
    outcome(upload(visitor, table, file, numbers="n", **answers, **choice(half, "Leave out")))
    assert stored(connection, table) == [
        thing("a", n=12500, town="Köln"),
        thing("b", n=800, town="Ulm"),
    ]


def test_the_text_of_a_file_stays_text_in_a_question(visitor, create_table):
    asked = upload(visitor, create_table(), '{"<img src=x>": [], "b\\"><img": []}')

    assert "<img src=x>, with 0 items" in asked.text and "<img" not in asked.html


def test_a_file_with_a_mistake_writes_nothing(visitor, create_table, connection):
    table = create_table()

    shown = upload(visitor, table, '{"pk": "a"}\n{"pk": 1}\n{"pk": "b", "<b>": 1, "<b>": 2}')

    assert shown.status == 400 and stored(connection, table) == []
    assert 'Line 2: The key "pk" must be a string' in shown.text
    assert 'Line 3: "<b>" is there twice' in shown.text
    assert "Correct <code>items</code>, and choose it again" in shown.html
    assert upload(visitor, table, " \n").text == "The file has no items."
    assert visitor.post(f"/tables/{table}/items/upload").text == "Choose a file."


def test_a_refusal_midway_says_how_far_it_came(console, url, create_table):
    table = create_table()
    user = signed_in(console.url, url, table, allow(Condition=only_keys("a")))

    told = outcome(upload(user, table, "pk\na\nb"))

    assert told["progress"] == "Wrote 1 item. The rest was not done."
    assert "Why was this refused?" in told["problem"]
