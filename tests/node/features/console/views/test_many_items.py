"""Deleting and emptying, by HTTP."""

import json

import pytest

from support.console.console_items import (
    AWKWARD,
    HOSTILE,
    deleting_form_of,
    keys_of,
    named,
    outcome,
    put,
    stored,
)
from support.table_bodies import attributes


def test_only_the_selected_items_are_deleted(visitor, create_table, connection):
    put(connection, table := create_table(), AWKWARD, *named(2))
    path, keys = f"/tables/{table}/items", [json.dumps([each]) for each in (HOSTILE, "0001")]
    form = deleting_form_of(visitor.get(path, size=25))

    assert visitor.post(f"{path}/delete", **form, key=keys, confirm="yes").status == 400
    assert visitor.post(f"{path}/delete", **form, key="[1]", confirm=table).status == 400
    assert visitor.post(f"{path}/delete", key=keys, confirm=table).status == 400
    told = outcome(visitor.post(f"{path}/delete", **form, key=keys, confirm=table))

    notice = "Deleted 2 items. Write units: 2. Read units: 2."
    assert told == {"location": f"{path}?size=25", "notice": notice}
    assert stored(connection, table) == named(1)


def test_the_grid_deletes_no_item_that_has_changed(visitor, create_table, connection):
    put(connection, table := create_table(), *(items := named(4)))
    path, keys = f"/tables/{table}/items", [json.dumps([each["pk"]["S"]]) for each in items]
    form = deleting_form_of(visitor.get(path))
    changed = [items[0] | {"n": {"N": "9"}}, items[1] | {"added": {"NULL": True}}]
    put(connection, table, *changed)
    connection.call("DeleteItem", {"TableName": table, "Key": {"pk": items[2]["pk"]}})

    told = outcome(visitor.post(f"{path}/delete", **form, key=keys, confirm=table))

    assert "they have changed since the page was loaded: 0000, 0001." in told["problem"]
    assert told["progress"].startswith("Deleted 1 item. Someone else had deleted 1.")
    assert stored(connection, table) == changed


def test_the_editor_deletes_no_item_that_has_changed(visitor, create_table, connection):
    put(connection, table := create_table(), AWKWARD)
    path = f"/tables/{table}/items"
    opened = deleting_form_of(visitor.get(f"{path}/edit", key=HOSTILE))
    put(connection, table, changed := AWKWARD | {"added": {"S": ""}})

    told = outcome(visitor.post(f"{path}/delete", **opened, confirm=table))

    assert "This item stays, because it has changed" in told["problem"]
    assert "<img" not in told["problem"] and stored(connection, table) == [changed]
    again = deleting_form_of(visitor.get(f"{path}/edit", key=HOSTILE))
    assert outcome(visitor.post(f"{path}/delete", **again, confirm=table))["location"]
    assert stored(connection, table) == []


@pytest.mark.parametrize("search", [{"columns": "n, late"}, {"index": "part"}])
def test_a_search_for_some_attributes_is_judged_by_those(visitor, create_table, connection, search):
    keys = [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "n", "KeyType": "RANGE"}]
    projection = {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["late"]}
    table = create_table(
        "S",
        "S",
        AttributeDefinitions=attributes(pk="S", sk="S", n="N"),
        LocalSecondaryIndexes=[{"IndexName": "part", "KeySchema": keys, "Projection": projection}],
    )
    put(connection, table, *(items := named(2, sk={"S": "a"}, unseen={"S": "b"})))
    shown = visitor.get(path := f"/tables/{table}/items", **search)
    put(connection, table, changed := items[0] | {"late": {"N": "1"}})

    selected = [json.dumps(key) for key in keys_of(shown)]
    visitor.post(f"{path}/delete", **deleting_form_of(shown), key=selected, confirm=table)

    assert "attributes that this search does not show" in shown.text
    assert stored(connection, table) == [changed]


def test_a_table_is_downloaded_and_emptied_page_by_page(visitor, create_table, connection):
    put(connection, table := create_table("S", "N"), *named(1100, sk={"N": "1"}))
    path = f"/tables/{table}/items/empty"

    downloaded = visitor.get(path.replace("empty", "download"), format="csv")
    assert len(downloaded.html.splitlines()) == 1101
    assert f"Type {table} to confirm" in visitor.post(path, confirm="").text
    shown = visitor.post(path, confirm=table)

    assert json.loads(shown.html.splitlines()[0])["progress"] == "Deleted 0 items."
    assert outcome(shown)["notice"].startswith("Deleted 1,100 items.")
    assert stored(connection, table) == []
