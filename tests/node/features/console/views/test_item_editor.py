"""The editor, by HTTP."""

import json

import pytest

from support.access.access_policies import allow
from support.console.console_items import (
    AWKWARD,
    HOSTILE,
    button_of,
    fields_of,
    put,
    signed_in,
    stored,
)

ONE, TWO = {"N": "1"}, {"N": "2"}
ITEM = {"pk": {"S": "a"}, "n": ONE}


class Editor:
    def __init__(self, visitor, table, *key):
        self.visitor, self.path = visitor, f"/tables/{table}/items"
        self.shown = visitor.get(f"{self.path}/{'edit' if key else 'new'}", key=key)
        self.fields = fields_of(self.shown)

    def save(self, text=None, **button):
        self.fields["text"] = text or self.fields["text"]
        return self.visitor.post(f"{self.path}/save", **self.fields, **button)

    def switch(self):
        other = "typed" if self.fields["form"] == "plain" else "plain"
        shown = json.loads(self.visitor.post(f"{self.path}/convert", **self.fields, to=other).html)
        self.fields |= {"text": shown["text"], "kept": shown["kept"], "form": other}
        return shown["note"]


class Value:
    """One attribute of the item `a`, opened in the grid."""

    def __init__(self, visitor, table, name):
        self.visitor, self.path, self.name = visitor, f"/tables/{table}/items/value", name
        self.opened = visitor.get(self.path, key='["a"]', name=json.dumps(name)).html

    def save(self, value, key="a", **more):
        text = json.dumps({"pk": {"S": key}, self.name: value})
        fields = {"name": json.dumps(self.name), "opened": self.opened, "text": text}
        return self.visitor.post(self.path, **fields, **more)


@pytest.fixture
def table(create_table, connection):
    put(connection, made := create_table(), ITEM)
    return made


def test_an_edit_changes_no_type_and_no_digit_however_often_it_switches(visitor, table, connection):
    put(connection, table, AWKWARD)
    for switches in range(3):
        editor = Editor(visitor, table, HOSTILE)
        for _ in range(switches):
            editor.switch()
        assert "Nothing was changed" in editor.save().html
        before, after = ("true", "false") if switches % 2 else ("false", "true")
        text = editor.fields["text"].replace(f'"flag": {before}', f'"flag": {after}')

        saved = editor.save(text.replace(f'"BOOL": {before}', f'"BOOL": {after}'))

        assert "Write units: 1." in saved.html
        assert stored(connection, table)[0] == AWKWARD | {"flag": {"BOOL": after == "true"}}
    assert "These keep their types: " in editor.shown.text
    assert "<img src=x" not in editor.shown.html


def test_a_renamed_set_is_not_saved_as_a_list_unasked(visitor, table, connection):
    put(connection, table, {"pk": {"S": "a"}, "tags": {"SS": ["x"]}})
    editor = Editor(visitor, table, "a")

    refused = editor.save('{"pk": "a",\n"labels": ["x"]}')

    assert refused.status == 400 and 'data-line="2"' in refused.html
    assert "The string set tags is gone, and labels would be a list" in editor.switch()
    assert editor.save().location
    assert stored(connection, table) == [{"pk": {"S": "a"}, "labels": {"L": [{"S": "x"}]}}]


def test_creating_asks_before_it_replaces(visitor, table, connection):
    editor = Editor(visitor, table)

    asked = editor.save('{"pk": "a", "m": 2}')

    assert "An item with this key exists" in asked.text and stored(connection, table) == [ITEM]
    assert editor.save(**button_of(asked, "Replace it with mine")).location
    assert stored(connection, table) == [{"pk": {"S": "a"}, "m": TWO}]


def test_another_s_change_is_shown_and_replaced_only_as_it_was_shown(visitor, table, connection):
    editor = Editor(visitor, table, "a")
    put(connection, table, ITEM | {HOSTILE: ONE})

    asked = editor.save('{"pk": "a", "n": 2}')
    put(connection, table, ITEM | {"later": ONE})
    again = editor.save(**button_of(asked, "Replace it with mine"))

    assert "Someone has changed this item" in asked.text and HOSTILE in asked.text
    assert "later" in again.text and stored(connection, table) == [ITEM | {"later": ONE}]
    assert editor.save(**button_of(again, "Replace it with mine")).location
    assert stored(connection, table) == [ITEM | {"n": TWO}]


def test_a_deleted_item_comes_back_only_if_asked(visitor, table, connection):
    editor = Editor(visitor, table, "a")
    connection.call("DeleteItem", {"TableName": table, "Key": {"pk": ITEM["pk"]}})

    asked = editor.save('{"pk": "a", "n": 2}')

    assert "Someone has deleted this item" in asked.text and stored(connection, table) == []
    assert visitor.get(f"{editor.path}/edit", key="a").status == 404
    assert editor.save(**button_of(asked, "Create it again")).location
    assert stored(connection, table) == [ITEM | {"n": TWO}]


def test_a_changed_key_is_a_copy_or_a_move(visitor, table, connection):
    editor = Editor(visitor, table, "a")
    asked = editor.save('{"pk": "b", "n": 1}')
    copy, move = button_of(asked, "Save as a copy"), button_of(asked, "Move the item")

    assert editor.save(**copy).location
    assert "Another item has the key b" in editor.save(**move).text
    assert "Moved a to c" in editor.save('{"pk": "c", "n": 1}', **move).html
    assert stored(connection, table) == [ITEM | {"pk": {"S": each}} for each in "bc"]


def test_an_item_of_the_greatest_size_is_edited(visitor, table, connection):
    put(connection, table, {"pk": {"S": "a"}, "t": {"S": "x" * 409_596}})
    editor = Editor(visitor, table, "a")

    assert editor.save(editor.fields["text"].replace("x", "y")).location
    assert "at most 400 KB" in editor.save(editor.fields["text"].replace("y", "yy", 1)).text


def test_a_refusal_and_a_broken_form_are_explained(console, url, table):
    user = signed_in(console.url, url, table, allow(["dynamodb:DescribeTable", "dynamodb:GetItem"]))
    editor = Editor(user, table, "a")

    refused = editor.save('{"pk": "a"}')

    assert refused.status == 403 and "dynamodb:UpdateItem" in refused.text
    for odd in ("[", "[]", "{}", '{"pk": 1}'):
        assert "This form does not fit the table" in editor.save(over=odd).text


def test_a_value_is_saved_and_removed_beside_another_s_change(visitor, table, connection):
    value = Value(visitor, table, "n")
    put(connection, table, other := AWKWARD | ITEM)

    assert "Saved n of a" in value.save(AWKWARD["deep"]).html
    assert stored(connection, table) == [other | {"n": AWKWARD["deep"]}]
    assert "Removed n of a" in Value(visitor, table, "n").save(ONE, removing="true").html
    assert stored(connection, table) == [AWKWARD | {"pk": ITEM["pk"]}]


@pytest.mark.parametrize("name", ["n", HOSTILE], ids=["changed", "added"])
def test_a_value_that_another_has_written_is_replaced_only_if_asked(
    visitor, table, connection, name
):
    value = Value(visitor, table, name)
    put(connection, table, theirs := ITEM | {name: {"S": "theirs"}, "more": ONE})

    asked = value.save(TWO)

    assert "theirs" in asked.text and stored(connection, table) == [theirs]
    assert value.save(TWO, **button_of(asked, "Replace it with mine")).location
    assert stored(connection, table) == [theirs | {name: TWO}]


def test_a_value_changes_no_key_and_brings_no_item_back(visitor, table, connection):
    value = Value(visitor, table, "new")
    connection.call("DeleteItem", {"TableName": table, "Key": {"pk": ITEM["pk"]}})

    assert "Someone has deleted a" in value.save(ONE).text
    assert "does not fit the table" in value.save(ONE, key="b").text
    assert stored(connection, table) == []
    put(connection, table, ITEM)
    assert "that is no key" in Value(visitor, table, "pk").opened
